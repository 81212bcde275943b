"""A history in the forms in which people have them, without any option."""

import json

import pytest

from splitbrain.main import main
from tests.cli.files_of_others import FORMS, recorded


@pytest.fixture
def check(tmp_path, capsys):
    """Return a function that checks a file's content and returns the verdict."""

    def run(content):
        path = tmp_path / "history"
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        main(["check", "--json", str(path)])
        return json.loads(capsys.readouterr().out.splitlines()[-1])

    return run


@pytest.mark.parametrize("write", FORMS.values(), ids=FORMS)
@pytest.mark.slow
def test_whoever_wrote_the_file_its_system_gets_the_right_verdict(write, check):
    for seed in range(3):
        for broken in (False, True):
            verdict = check(write(recorded(seed, broken=broken)))
            assert verdict["valid"] is not broken, verdict["reason"]
            assert (verdict["model"], verdict["operations"]) in (("cas-register", 120), ("kv", 120))
