"""Which of the user's files go to remote hosts, and what the hosts have to install."""

import os
import re
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from splitbrain.agent.archive import build_archive, modules_in
from splitbrain.agent.digests import digest_of_file
from splitbrain.agent.servers.builds import is_installed
from splitbrain.backends.events import ServerProgram
from splitbrain.backends.hosts.bundle import ON_HOST, Bundle, placed
from splitbrain.backends.hosts.host_copies import remark_on_private_files
from splitbrain.backends.hosts.packages import FIREWALL, Lack, Requirement, package_names, refuse_lacking
from splitbrain.backends.hosts.project_modules import project_modules
from splitbrain.backends.hosts.ssh import default_folder
from splitbrain.backends.hosts.supplies import MAX_UPLOAD_BYTES, supplies_of_nodes
from splitbrain.campaign.plan_reader import read_plan
from splitbrain.errors import UsageError
from splitbrain.judging.remarks.programs import remarks_on_programs
from splitbrain.plugins import registry
from splitbrain.servers.built_programs import BuiltPrograms
from splitbrain.servers.launch import Deployment, describe
from splitbrain.servers.shipping import supplies_of_servers
from splitbrain.systems import Program, Service, System


def uploaded(folder):
    supplies = supplies_of_nodes(System, {"server": type("Own", (Service,), {"source": folder})}, {})
    return names_in(supplies.bundle, folder)


def names_in(bundle, folder):
    return {str(file.relative_to(folder)) for file in bundle.files}


def test_hidden_files_environments_and_stored_runs_stay_here(tmp_path):
    program = {"server.py", "pages/größe 1.html", "store/__init__.py"}
    for name in (*program, ".env", ".git/config", "env/pyvenv.cfg", "env/bin/pip", "store/own/1/test.json"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    (tmp_path / "store/own/latest").symlink_to("1")
    (tmp_path / "pages/cycle").symlink_to("..")
    (tmp_path / "dangling").symlink_to("nowhere")
    assert uploaded(tmp_path) == program


def test_a_folder_that_is_too_large_is_refused(tmp_path):
    with (tmp_path / "film").open("wb") as file:
        file.truncate(MAX_UPLOAD_BYTES + 1)
    with pytest.raises(UsageError, match="a folder of its own"):
        uploaded(tmp_path)


def test_the_script_of_a_command_is_uploaded_but_not_its_interpreter(tmp_path):
    script = Path(tmp_path, "node.py")
    script.touch()
    node = type("Own", (Program,), {"command": (sys.executable, "-u", str(script), "x" * 5000)})
    assert supplies_of_nodes(System, {"server": node}, {}).bundle.files == {script}


@pytest.fixture
def project(tmp_path):
    """A repository whose adapter is in `tests`. The files in `bin` pass for binaries."""
    top = tmp_path / "my db"
    others = (
        "run.sh",
        "lib/a.jar",
        "lib/b.jar",
        "conf/a b.ini",
        "secret.key",
        "venv/pyvenv.cfg",
        "venv/bin/tool",
    )
    for name in (".git/HEAD", "tests/adapter.py", "bin/db", "next/bin/db", *others):
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(f"\x7fELF {name}" if "bin/" in name else name)
        (top / name).chmod(0o755 if "bin/" in name or name == "run.sh" else 0o644)
    return top


@pytest.mark.parametrize(
    ("text", "files"),
    [
        ("{moved}/tests/../bin/db", {"bin/db"}),
        ("--config={moved}/conf/a b.ini", {"conf/a b.ini"}),
        ("include file://{moved}/conf;", {"conf/a b.ini"}),
        ("{moved}/lib/*:{moved}/bin/db", {"lib/a.jar", "lib/b.jar", "bin/db"}),
        ("cd '{moved}' && ./run.sh", {"run.sh"}),
        ("{top}/only-on-hosts {top}-2/bin/db /srv{top}/bin/db {top}/venv/bin/tool", set()),
        ("/etc/passwd", set()),
    ],
)
def test_what_a_command_names_is_uploaded_and_nothing_else(project, text, files):
    bundle = Bundle([project], [project / "tests/adapter.py"])
    moved = bundle.add_word(text.format(moved=project, top=project))
    assert placed(moved, "/there") == text.format(moved=f"/there{project}", top=project)
    assert names_in(bundle, project) == files


def test_links_within_the_project_stay_links_and_others_become_copies(project, tmp_path):
    (project / "conf/current").symlink_to(project / "next")
    (tmp_path / "outside").touch()
    (project / "conf/outside").symlink_to(tmp_path / "outside")
    bundle = Bundle([project])
    bundle.add(project / "conf")
    assert bundle.regular_files() == [
        project / name for name in ("conf/a b.ini", "conf/outside", "next/bin/db")
    ]
    assert bundle.links == {project / "conf/current": "../next"}


def test_a_hidden_file_goes_only_if_it_is_named_and_is_told_otherwise(project):
    for name in (".env", "conf/.token", "conf/.named", "conf/.gitignore"):
        (project / name).touch(0o755)
    bundle = Bundle([project], [project / "tests/adapter.py"])
    bundle.add_text(f"cd '{project}'; cat '{project}/conf' '{project}/conf/.named'")
    assert names_in(bundle, project) == {"run.sh", "conf/a b.ini", "conf/.named"}
    assert bundle.left_out() == [project / ".env", project / "conf/.token"]


def test_only_paths_outside_a_mounted_project_are_rewritten():
    assert placed(f"{ON_HOST}/db/a:{ON_HOST}/db-2/b", "/there", ["/db"]) == "/db/a:/there/db-2/b"


def adapter(project, start, attributes="", settings=None):
    """Return an adapter that builds, and the launches of its one node."""
    file = project / "tests/adapter.py"
    file.write_text(
        "from splitbrain.servers import Servers\nclass Db(Servers):\n    port, build_command = 1, 'make'\n"
        f"    def start(self, node): return [{str(start)!r}]\n    {attributes}\n"
    )
    system = registry.find("systems", f"{file}:Db").value
    nodes = [("n1", "server", "127.0.0.1", "/n1")]
    return system, describe(system, Deployment("", "register", settings or {}, 1.0, nodes))


def test_a_bare_name_is_uploaded_if_the_path_finds_it_in_the_project(project, monkeypatch):
    system, launches = adapter(project, "db", "def ship(self, db, order): pass")
    assert supplies_of_servers(system, launches).requirements["n1"] == [Requirement(("db",))]
    monkeypatch.setenv("PATH", str(project / "bin"), prepend=os.pathsep)
    supplies = supplies_of_servers(system, launches)
    assert (names_in(supplies.bundle, project), supplies.requirements["n1"]) == ({"bin/db"}, [])
    assert placed(supplies.launches["n1"]["path"], "/there") == [f"/there{project}/bin"]


def test_both_versions_of_an_upgrade_are_uploaded_with_what_is_listed(project):
    builds = {"server.program": str(project / "bin/db"), "server.upgrade_to": str(project / "next")}
    supplies = supplies_of_servers(*adapter(project, "db", "ship = ('../lib/a.*',)", builds))
    assert names_in(supplies.bundle, project) == {"bin/db", "next/bin/db", "lib/a.jar"}
    assert placed(supplies.launches["n1"]["upgraded"]["build"], "/there") == {
        "program": f"/there{project}/next"
    }


def test_a_misspelt_file_in_ship_is_refused(project):
    with pytest.raises(UsageError, match="lists 'bim', which doesn't exist"):
        supplies_of_servers(*adapter(project, "db", "ship = ('bim',)"))


def test_a_server_without_a_package_is_ours_unless_that_is_a_script(project):
    attributes = "packages = {'cat': 'cat from its makers', 'ldd': 'ldd from its makers'}"
    binary, script = supplies_of_servers(*adapter(project, "cat", attributes)).requirements["n1"]
    assert binary.substitute.samefile(shutil.which("cat"))
    assert (script.substitute, "is a script" in script.source) == (None, True)


@pytest.mark.parametrize(
    "source", ["mongodb from conda-forge", "-o Debug=1", "a; reboot", "libc6-", "./a.deb"]
)
def test_only_names_of_packages_reach_a_package_manager(source):
    assert package_names(source) == []


def test_one_message_has_all_hosts_and_the_command_of_each():
    both = [Requirement(("etcd",), "etcd-server"), FIREWALL]
    debian = Lack(both, "apt-get", is_root=False)
    lacks = {"h1": debian, "h2": debian, "h3": Lack(both, "dnf", is_root=True)}
    _, first, second = str(refuse_lacking(lacks)).splitlines()
    assert "h1, h2 lack etcd, nft. Add --install" in first
    assert "sudo apt-get install etcd-server nftables`" in first
    assert "`dnf install etcd nftables`" in second
    assert ("not verified" in first, "not verified" in second) == (False, True)
    assert "cut" in refuse_lacking({"h1": debian._replace(requirements=[FIREWALL])}).lacks


@pytest.mark.parametrize(
    ("path", "is_current", "objection"),
    [
        ("/usr/local/bin/db", True, ""),
        ("/usr/local/bin/db", False, "although the adapter builds"),
        ("/usr/bin/db", False, "although the adapter builds"),
        ("{top}/bin/db", True, ""),
        ("{top}/bin/db", False, "differs from that file"),
        ("/srv/a.jar", False, "although the adapter builds"),
        ("/opt/renamed", False, "is not what `make` has built"),
        ("/opt/listed", False, ""),
        ("/opt/jdk/bin/java", False, ""),
        ("/usr/sbin/a-helper", False, ""),
    ],
)
def test_behind_a_script_only_the_program_that_was_built_may_run(project, path, is_current, objection):
    script = str(project / "run.sh")
    built = BuiltPrograms(
        *adapter(project, script, "packages = {'listed': 'x'}"), is_remote=True, uploads=True
    )
    executed = {
        script: "1",
        path.format(top=project): digest_of_file(project / "bin/db") if is_current else "2",
    }
    found = built.objection([ServerProgram("n1", script, executed=executed, uploaded=(script,))])
    assert objection in found
    assert bool(objection) == bool(found)


@pytest.mark.costly
def test_a_build_of_which_nothing_reaches_the_hosts_is_objected_to(project):
    built = BuiltPrograms(*adapter(project, "python3"), is_remote=True, uploads=False)
    assert "ran nothing from it" in built.objection(
        [ServerProgram("n1", "python3", executed={"/bin/python3": "1"})]
    )


def test_nodes_that_differ_and_half_an_upgrade_are_remarked_on():
    def ran(node, digest, stage="old"):
        return ServerProgram(node, "java", stage=stage, digest="0", executed={"java": "0", "db.jar": digest})

    roles = dict.fromkeys(("n1", "n2"), "server")
    different, half = remarks_on_programs([ran("n1", "a"), ran("n2", "b"), ran("n1", "c", "new")], roles)
    assert "db.jar (sha256 a) on n1; db.jar (sha256 b) on n2" in different
    assert "reached 1 of 2 nodes: n2 never" in half
    whole = [ran(node, stage, stage) for node in roles for stage in ("old", "new")]
    assert not list(remarks_on_programs(whole, roles))


def test_the_hosts_of_a_campaign_imply_ssh(tmp_path):
    (tmp_path / "night.toml").write_text('runs = 1\n[[tests]]\nsystem = "kv"\nhosts = "h1"\n')
    assert {test.on for test in read_plan(tmp_path / "night.toml")[1]} == {"ssh"}


def test_each_login_has_a_short_and_plain_folder_of_its_own():
    users = ("admin", "CORP\\jo", "CORP/jo", "sa_" + "1" * 21, "sa_" + "1" * 20)
    names = {Path(default_folder(user)).name for user in users}
    assert len(names) == len(users)
    assert all(re.fullmatch(r"splitbrain-of-\w{1,12}", name) for name in names)


def test_a_needed_file_may_lie_where_any_distribution_has_it(tmp_path):
    (tmp_path / "lib64").mkdir()
    assert not is_installed(f"{tmp_path}/lib*/engine.so", "")
    (tmp_path / "lib64/engine.so").touch()
    assert is_installed(f"{tmp_path}/lib*/engine.so", "")


@pytest.mark.parametrize(
    ("script", "text"),
    [
        ("bin/serve.py", "import json, redis, beside\nfrom engine.table import rows"),
        ("src/engine/serve.py", "import engine.table"),
        ("bin/serve", "#!/usr/bin/python3\nimport engine"),
        ("bin/serve", "#!/bin/sh\nexec python3 -u -m engine.serve"),
        ("bin/serve.sh", "python3 -m engine.serve"),
    ],
)
def test_the_projects_packages_that_a_script_imports_are_found(tmp_path, script, text):
    files = {"src/engine/__init__.py": "import wire", "wire.py": "", "redis.py": "", "bin/beside.py": ""}
    for name, source in (files | {script: text}).items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(source)
    bundle = Bundle([tmp_path], [tmp_path / "redis.py"])
    bundle.add(tmp_path / script)
    assert project_modules(bundle) == {"engine": tmp_path / "src/engine", "wire": tmp_path / "wire.py"}


@pytest.mark.parametrize(("file", "is_uploaded"), [("settings.toml", True), ("table.py", False)])
def test_a_folder_beside_a_script_stands_for_a_package_only_if_it_has_code(tmp_path, file, is_uploaded):
    for name in ("src/engine/__init__.py", f"deploy/engine/{file}", "deploy/serve.py"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).touch()
    (tmp_path / "deploy/serve.py").write_text("import engine")
    bundle = Bundle([tmp_path], [])
    bundle.add(tmp_path / "deploy/serve.py")
    assert ("engine" in project_modules(bundle)) is is_uploaded


@pytest.mark.parametrize(
    ("importer", "namesake", "name"),
    [
        ("shelf/tasks.py", "shelf/unheard_of.py", "unheard_of"),
        ("shelf/tasks.py", "shelf/lib/unheard_of.py", "unheard_of"),
        ("shelf/jobs/mail.py", "shelf/unheard_of/__init__.py", "unheard_of"),
        ("shelf/tasks.py", "lib/unheard_of.py", "unheard_of"),
        ("shelf/tasks.py", "click.py", "click"),
    ],
)
def test_a_module_that_is_only_named_like_a_library_does_not_stand_for_it(tmp_path, importer, namesake, name):
    for file in ("shelf/__init__.py", "lib/__init__.py", importer, namesake):
        (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / file).touch()
    (tmp_path / importer).write_text(f"import {name}")
    bundle = Bundle([tmp_path], [])
    bundle.add(tmp_path / "shelf")
    assert project_modules(bundle) == {}


@pytest.fixture
def with_private_files(tmp_path):
    subprocess.run(["git", "init", "-q", tmp_path], check=True)
    (tmp_path / ".gitignore").write_text("*.tfstate\n*_pb2.py\nbuild\n")
    names = ("adapter.py", "app/main.py", "app/api_pb2.py", "app/a.tfstate", "app/deploy_key", "build/db")
    for name in (*names, "build/db.conf"):
        (tmp_path / name).parent.mkdir(exist_ok=True)
        (tmp_path / name).write_text("\x7fELF" if name == "build/db" else "")
        (tmp_path / name).chmod(0o600 if name == "app/deploy_key" else 0o644)
    return Bundle([tmp_path], [tmp_path / "adapter.py"])


@pytest.mark.needs("git")
def test_private_files_stay_here_but_what_was_compiled_goes(with_private_files, tmp_path):
    bundle = with_private_files
    bundle.add_text(f"{tmp_path}/app {tmp_path}/build")
    assert names_in(bundle, tmp_path) == {"app/main.py", "build/db"}
    assert re.search(r"api_pb2.py \(Git ignores it\).* List in `ship`", remark_on_private_files(bundle))


@pytest.mark.needs("git")
def test_a_private_file_that_a_command_names_has_to_be_listed(with_private_files, tmp_path):
    bundle = with_private_files
    bundle.add_listed(tmp_path)  # the whole project is not enough
    with pytest.raises(
        UsageError, match=r"deploy_key, which is not uploaded .* list it in the adapter's `ship`"
    ):
        bundle.add_word(f"--key={tmp_path}/app/deploy_key")
    bundle.add_listed(tmp_path / "app/deploy_key")
    bundle.add_listed(tmp_path / "build")
    assert {"app/deploy_key", "build/db.conf"} < names_in(bundle, tmp_path)


@pytest.mark.needs("git")
def test_the_agents_archive_lacks_the_private_modules_of_a_system(with_private_files, tmp_path):
    left_out = with_private_files.leave_out_private(modules_in(tmp_path / "app"))
    with zipfile.ZipFile(build_archive(tmp_path / "agent.pyz", tmp_path / "app", (), left_out)) as archive:
        modules = [name for name in archive.namelist() if re.match(r"extensions/app/.+", name)]
    assert modules == ["extensions/app/main.py"]
    assert "api_pb2.py" in remark_on_private_files(with_private_files)
