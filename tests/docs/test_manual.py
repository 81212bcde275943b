"""The manual as a whole: its links, and that its commands and tables match the code."""

import ast
import re
from pathlib import Path

import click
import pytest

from splitbrain.cli import command as cli
from splitbrain.judging.measurements import REQUIRABLE
from splitbrain.plugins import registry
from splitbrain.servers.faults.upgrade import Upgrade
from splitbrain.systems import System
from splitbrain.verdict import GATES, KINDS

ROOT = Path(__file__).parents[2]
PAGES = {
    path.relative_to(ROOT).as_posix(): path.read_text(encoding="utf-8")
    for path in (ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md")))
}
COMMAND = re.compile(r"(?:^ {4}|^|`|\$ |run: )splitbrain ([a-z]+)((?: [^`#|;\n]*)?)", re.MULTILINE)

OTHER_WORDS = re.compile(r"\b(promises?|gates?|narratives?|trace events?)\b", re.IGNORECASE)
"""What the glossary calls a property, a sanity check, a story and a note."""
RELEASED_NAMES = re.compile(r"`[^`]*`|\]\([^)]*\)|--[\w-]+|\S*\w[-./]\w\S*|^gates that failed$")


def first_column(page, heading):
    """Return what the first column of the table below a heading names."""
    table = PAGES[page].partition(heading)[2].partition("---|\n")[2].partition("\n\n")[0]
    return {
        name.strip("`* ").split()[0] for row in table.split("\n") for name in row.split("|")[1].split(",")
    }


def anchors(text):
    headings = re.findall(r"^#+ (.*)$", text, re.MULTILINE)
    return {re.sub(r"[^\w -]", "", each).lower().replace(" ", "-") for each in headings}


def messages(path):
    """Yield the strings of several words in a source file. Docstrings count where they may be help."""
    nodes = list(ast.walk(ast.parse(path.read_bytes())))
    docstrings = {node.value for node in nodes if isinstance(node, ast.Expr) and "cli" not in path.parts}
    for node in nodes:
        if isinstance(node, ast.Constant) and " " in str(node.value) and node not in docstrings:
            yield str(node.value)


def test_pages_and_messages_use_the_words_of_the_glossary():
    texts = [
        (name, re.sub(r"(?ms)^```.*?^```|^ {4}[^\n]*|^promises$", "", text)) for name, text in PAGES.items()
    ]
    for package in ("harness", "checkers", "histories", "systems"):
        for path in (ROOT / package).rglob("*.py"):
            if "compat" not in path.parts and OTHER_WORDS.search(path.read_text(encoding="utf-8")):
                texts += [(path.relative_to(ROOT).as_posix(), text) for text in messages(path)]
    paxos = re.compile(r"(?ms)^## paxos$.*?^## ")
    found = [
        (name, word)
        for name, text in texts
        if "paxos" not in name  # a promise is one of its messages
        for word in OTHER_WORDS.findall(RELEASED_NAMES.sub("", paxos.sub("", text)))
    ]
    assert found == []


@pytest.mark.parametrize("page", [*PAGES, "CHANGELOG.md"])
def test_links_lead_somewhere(page):
    source = ROOT / page
    for file, anchor in re.findall(r"\]\((?!https?:)([^)#]*)#?([^)]*)\)", source.read_text(encoding="utf-8")):
        target = source.parent / file if file else source
        assert target.exists(), file
        assert not anchor or anchor in anchors(target.read_text(encoding="utf-8")), f"{file}#{anchor}"


@pytest.mark.parametrize("page", PAGES)
def test_commands_have_the_options_that_pages_give_them(page):
    context = click.Context(cli)
    for name, rest in COMMAND.findall(PAGES[page]):
        found = cli.get_command(context, name)
        if found is None:  # a sentence that begins with the project's name
            assert " --" not in rest, f"splitbrain {name}{rest}"
            continue
        commands = [found, *getattr(found, "commands", {}).values()]
        known = {"--help", *(option for each in commands for one in each.params for option in one.opts)}
        assert set(re.findall(r" (--[a-z-]+)", rest.partition(" -- ")[0])) <= known, (
            f"splitbrain {name}{rest}"
        )


def test_the_page_on_run_has_every_bound():
    assert first_column("docs/run.md", "## Bounds on performance") == set(REQUIRABLE)


def test_the_page_on_faults_has_every_fault():
    assert first_column("docs/faults.md", "# Faults") == {*registry.names("faults"), Upgrade.name, "stop"}


def test_the_glossary_has_every_kind_of_violation():
    assert first_column("docs/words.md", "## Kinds of violation") == set(KINDS)


def test_the_page_on_verdicts_has_every_sanity_check():
    assert first_column("docs/verdicts.md", "## Sanity checks") == set(GATES)


def test_the_page_on_extending_has_every_attribute_of_a_system():
    assert first_column("docs/extending.md", "## The attributes of a system") == set(System.__annotations__)


def test_the_run_in_the_readme_is_one_that_is_tested_on_the_real_server():
    shown = re.search(r"picture of \S+ after (splitbrain run [^;]*);", PAGES["README.md"])[1]
    assert shown.replace("$CLONE/", "") in PAGES["docs/bugs/valkey.md"]  # its plans run in test_databases.py
