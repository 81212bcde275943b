"""What counts as a secret, and that masking one keeps texts, logs and histories usable."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from splitbrain.checkers.decide import check_history
from splitbrain.errors import UsageError
from splitbrain.histories import build_history
from splitbrain.plugins import registry
from splitbrain.runner.run_secrets import add_secrets_of_nodes
from splitbrain.store.masking import mask_json, mask_log
from splitbrain.support.kept_secrets import FOLDER, concealed, concealed_words, keep, known_secrets, revealed
from splitbrain.support.user_secrets import Secrets


def secrets_in(**variables):
    secrets = Secrets()
    secrets.add_variables(variables)
    return secrets


@pytest.mark.parametrize(
    "name", ["PGPASSWORD", "DB_PASS", "GITHUB_TOKEN", "AWS_SECRET_ACCESS_KEY", "MYSQL_PWD"]
)
def test_a_secret_is_masked_however_it_is_escaped(name):
    secrets = secrets_in(**{name: 'a/b"c<d-123'})
    for form in ('a/b"c<d-123', "a%2Fb%22c%3Cd-123", 'a/b\\"c<d-123', "a/b&#34;c&lt;d-123"):
        assert secrets.mask(f"got {form}.").startswith(f"got [secret {name}")


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("POSTGRES_PASSWORD", "postgres"),
        ("PASSWORD_FILE", "secrets.txt"),
        ("SSH_KEY", "/etc/ssh/splitbrain_key"),
        ("PASSENGER_APP_ENV", "production"),
        ("PWD", "somewhere-1"),
    ],
)
def test_a_well_known_password_a_path_and_a_look_alike_are_no_secrets(name, value):
    assert secrets_in(**{name: value}).mask(value) == value


def test_passwords_of_urls_and_private_keys_need_not_be_known():
    key = "-----BEGIN EC PRIVATE KEY-----\n" + "Zm9v" * 20 + "\n-----END EC PRIVATE KEY-----"
    masked = Secrets().mask(f"redis://:hunter2@db and http://db:80/a@b {key}")
    assert masked.startswith("redis://:[secret password]@db and http://db:80/a@b")
    assert "Zm9v" not in masked


def test_a_weak_secret_spares_numbers_names_and_longer_words():
    secrets = secrets_in(A_TOKEN="100000", A_PASSWORD="timeout")
    document = {
        "time": 100000,
        "timeout": "timeout",
        "path": "/a/timeout",
        "password": "timeout",
        "log": "is 100000",
    }
    masked = json.loads(mask_json(json.dumps(document), secrets))
    assert masked == document | {"password": "[secret A_PASSWORD]", "log": "is [secret A_TOKEN]"}


def test_a_log_keeps_its_offsets(tmp_path):
    (log := tmp_path / "node.log").write_bytes(b"\xff key hunter-2\nnext\n")
    mask_log(log, secrets_in(KEY="hunter-2"))
    assert log.read_bytes() == b"\xff key ********\nnext\n"


VALUES = [
    "secret-1",
    "secret-2",
    "secret-12",
    "hunter",
    "a secret-1",
    "x://u:one111@h",
    "x://u:two222@h",
    "b",
]


@pytest.mark.costly
@given(st.lists(st.tuples(st.sampled_from(["read", "write"]), st.sampled_from(VALUES)), max_size=5))
def test_masking_never_changes_the_verdict_on_a_history(operations):
    secrets = secrets_in(A_KEY="secret-1", B_KEY="secret-2", C_KEY="hunter")
    secrets.add("A_KEY", "secret-12")
    events = [
        {"process": 0, "type": kind, "f": f, "value": None if (f, kind) == ("read", "invoke") else value}
        for f, value in operations
        for kind in ("invoke", "ok")
    ]
    masked = mask_json(json.dumps(events), secrets, has_data=True)
    assert "secret-" not in masked
    model = registry.find("models", "register").make()
    before, after = (check_history(build_history(each), model) for each in (events, json.loads(masked)))
    assert before.valid == after.valid


def test_a_setting_comes_back_on_this_machine_and_is_asked_for_elsewhere(tmp_path, monkeypatch):
    settings = {"password": "pw", "db": "x://u:hunter-2@h", "args": ["--token", "abc-123"], "key": "k1000"}
    stored = concealed(settings)
    assert not any(secret in json.dumps(stored) for secret in ('"pw"', "hunter-2", "abc-123"))
    assert stored == concealed(settings) == concealed(stored)
    assert revealed(stored) == settings
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    with pytest.raises(UsageError, match="set SPLITBRAIN_SECRET_PASSWORD and SPLITBRAIN_SECRET_TOKEN to"):
        revealed(stored)
    monkeypatch.setenv("SPLITBRAIN_SECRET_PASSWORD", "other")
    assert revealed(stored["password"]) == "other"


def test_a_stored_run_can_not_name_one_of_our_variables(monkeypatch):
    monkeypatch.setenv("AWS_SECRET_ACCESS_KEY", "hunter-2")
    with pytest.raises(UsageError):
        revealed("[secret AWS_SECRET_ACCESS_KEY]")


def test_switches_and_numbers_are_typed_as_they_are():
    words = ("fencing_token=true", "pass=2", "bypass=always-on", "partition_key=user-1234")
    assert concealed_words(words) == words


def test_the_projects_folder_is_no_secret_whatever_names_it(tmp_path, monkeypatch):
    (project := tmp_path / "shop-2027").mkdir()
    monkeypatch.chdir(project)
    monkeypatch.setenv("PROJECT_KEY", project.name)
    keep(FOLDER, str(project))
    assert known_secrets().mask(f"{project}/db.py") == f"{project}/db.py"


def test_the_secrets_of_a_compose_service_are_known(tmp_path):
    (tmp_path / "db.txt").write_text("s3cret!\n")
    mounts = [
        {"type": "bind", "source": str(tmp_path / "db.txt"), "target": "/run/secrets/db"},
        {"type": "text", "text": "hunter-2", "target": "/run/secrets/mail"},
    ]
    secrets = Secrets()
    add_secrets_of_nodes(
        secrets, {"web": {"environment": {"A_KEY": "abc-123"}, "container": {"mounts": mounts}}}
    )
    assert secrets.mask("s3cret! hunter-2 abc-123") == "[secret db.txt] [secret mail] [secret A_KEY]"


@pytest.mark.parametrize(
    "line",
    [
        'settings = {password = "hunter-2"}',
        "settings={nodes=3,password='hunter-2'}",
        'tests = [{settings = {password = ["another-1", "hunter-2"]}}]',
        'settings.password = "hunter-2"',
        'words = ["--password", "hunter-2"]',
    ],
)
def test_a_secret_is_found_however_a_campaign_file_assigns_it(line):
    secrets = Secrets()
    secrets.add_assigned(line)
    assert "hunter-2" in secrets.placeholders
