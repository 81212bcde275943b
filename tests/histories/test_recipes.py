"""Each command of recipes.md gives what that file says on its sample."""

import re
import shlex
from pathlib import Path

import pytest

from splitbrain.main import main

PAGE = Path(__file__).with_name("recipes.md").read_text()
SAMPLES = dict(re.findall(r"```text file=(\S+)\n(.*?)```", PAGE, re.DOTALL))
COMMANDS = re.findall(r"^\$ splitbrain (.*)\n(.*)$", PAGE, re.MULTILINE)


def test_functions_are_read_by_their_usual_names_if_a_data_type_has_all_of_them(tmp_path, capsys):
    path = tmp_path / "history.csv"
    path.write_text("client,op,value,start,end\n1,Set,5,0,1\n1,GET,5,2,3\n")
    assert main(["check", str(path)]) == 0
    assert "Set as write, GET as read" in " ".join(capsys.readouterr().out.split())
    path.write_text("client,op,value,start,end\n1,Set,5,0,1\n1,hit,5,2,3\n")
    assert main(["check", str(path)]) == 64
    assert "The operation at line 3 is called hit" in capsys.readouterr().err


@pytest.mark.costly
def test_each_recipe_gives_what_the_page_says(tmp_path, monkeypatch, capsys):
    """In their order, since some use what others wrote."""
    for name, text in SAMPLES.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "160")
    assert len(COMMANDS) >= len(SAMPLES) > 5
    for command, answer in COMMANDS:
        main(shlex.split(command))
        out, err = capsys.readouterr()
        assert " ".join(out.split()).startswith(" ".join(answer.split())), f"{command}: {out}{err}"
