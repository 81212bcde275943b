"""`splitbrain init`: write a starter for testing one's own server, or a copy of a reference system."""

from __future__ import annotations

import json
import keyword
import os
import re
import shlex
from contextlib import suppress
from importlib.resources import files
from pathlib import Path
from string import Template
from typing import TYPE_CHECKING

import click

from ..errors import UsageError
from ..support.files import replace_file
from .options import completing, emit

if TYPE_CHECKING:
    from collections.abc import Mapping

COMPOSE_FILES = ("compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml")
SUITES = {
    "tests/e2e/**/*.py": "pytest tests/e2e",
    "tests/integration/**/*.py": "pytest tests/integration",
    "e2e/**/*.py": "pytest e2e",
    "playwright.config.*": "npx playwright test",
    "cypress.config.*": "npx cypress run",
    "tests/**/test_*.py": "pytest tests",
    "package.json": "npm test",
    "go.mod": "go test -count=1 ./...",
}
"""Files that point to a test suite, with its command. End-to-end suites come first."""
PLACEHOLDER = "mydb"
"""The name that the starters' own text uses."""


@click.command()
@click.argument("file", type=click.Path(path_type=Path), required=False)
@click.option(
    "--copy",
    "system",
    metavar="SYSTEM",
    shell_complete=completing("systems"),
    help="Copy this reference system, such as raft, into the folder FILE [default: mySYSTEM].",
)
def init(file: Path | None, system: str | None = None) -> None:
    """Write a starter for testing your own server: FILE ends with .py or .toml [default: mydb.py].

    A small server is written beside it, so the starter runs as it is. No file is overwritten.
    Without FILE, a folder with a compose file gets test commands for that project instead.
    """
    if system is not None:
        _init_copy(system, file or Path(f"my{system.replace('-', '_')}"))
        return
    project = next((Path(name) for name in COMPOSE_FILES if Path(name).is_file()), None)
    if file is None and project is not None:
        _init_project(project)
        return
    file = file or Path(f"{PLACEHOLDER}.py")
    if file.suffix not in (".py", ".toml"):
        name = file.stem or PLACEHOLDER
        raise UsageError(
            f"Name the file to write: {name}.py to describe your system in Python, or {name}.toml to "
            f"describe it without code. To copy our Raft into the folder {name} instead, add --copy raft."
        )
    if not re.fullmatch(r"[A-Za-z][A-Za-z0-9_-]*", file.stem):
        raise UsageError(
            f"The name of {file} must begin with a letter, and have only letters, digits, - and _."
        )
    name = _class_name(file.stem)
    adapter = _starter(f"adapter{file.suffix}")
    adapter = re.sub(f"(?i){PLACEHOLDER}", lambda found: file.stem if found[0].islower() else name, adapter)
    server = file.with_name(f"{file.stem}_server.py")
    written = {file: adapter, server: _starter("server.py")}
    with suppress(OSError):
        if server.read_bytes() == written[server].encode():
            del written[server]  # written earlier, with the other kind of starter
    _write(written)
    place = str(file) if file.is_absolute() else f"./{file}"
    reference = f"{place}:{name}" if file.suffix == ".py" else place
    emit(f"Wrote {' and '.join(map(str, written))}. Try it:\n\n    splitbrain run {shlex.quote(reference)}")


def _init_copy(system: str, folder: Path) -> None:
    from .copying import copy_of

    if not re.fullmatch(r"[A-Za-z]\w*", folder.name, re.ASCII) or keyword.iskeyword(folder.name):
        raise UsageError(
            f"The copy is a Python package, so the name of {folder} must begin with a letter, have only "
            "letters, digits and _, and be no keyword."
        )
    texts, reference = copy_of(system, folder)
    _write(texts)
    emit(
        f"Wrote {len(texts)} files to {folder}. Run the copy, and search it for bugs:\n\n"
        f"    splitbrain run {shlex.quote(reference)} --on sim\n"
        f"    splitbrain explore {shlex.quote(reference)}"
    )


def _init_project(project: Path) -> None:
    """Write a test template, and a second compose file that mounts it into a copy of a service."""
    from ..servers.compose.load import published_ports
    from ..servers.compose.project import read_project

    services = read_project([project.absolute()])["services"]
    needed = {name for service in services.values() for name in service.get("depends_on", ())}
    front = next(name for name in services if name not in needed)
    keys = services[front]
    # Its image is likely to have a client. Build arguments are left out, since they may be secrets.
    build = {key: keys["build"][key] for key in ("dockerfile", "target") if key in keys.get("build", ())}
    if "build" in keys:
        build["context"] = os.path.relpath(keys["build"]["context"])
    source = f"build: {json.dumps(build)}" if build else f"image: {json.dumps(keys['image'])}"
    overlay = Path("compose.splitbrain.yaml")
    folder = Path("splitbrain-tests")
    texts = {
        overlay: "compose.yaml",
        **{folder / name: name for name in ("parallel_driver_use", "finally_check")},
    }
    fields = {"source": source, "service": front, "networks": json.dumps(list(keys.get("networks", ())))}
    _write({path: Template(_starter(name)).safe_substitute(fields) for path, name in texts.items()})
    if ports := published_ports({"services": {front: keys}}) or published_ports({"services": services}):
        load = shlex.quote(_likely_load(min(ports)))
        emit(f"To test the project with what it has, try:\n\n    splitbrain run {project} --load {load}\n")
    emit(
        f"Wrote {overlay}, and starters of test commands in {folder}. Once you have filled them in:\n\n"
        f"    splitbrain run {project},{overlay}"
    )


def _likely_load(port: int) -> str:
    for pattern, command in SUITES.items():
        if any(Path().glob(pattern)):
            return command
    return f"curl -fsS http://127.0.0.1:{port}/"


def _write(texts: Mapping[Path, str]) -> None:
    for path in filter(os.path.lexists, texts):
        raise UsageError(f"{path} exists already; remove it, or choose another name.")
    for path, text in texts.items():
        replace_file(path, text)
        if not path.suffix:  # a test command
            path.chmod(0o755)


def _class_name(stem: str) -> str:
    name = "".join(part.capitalize() for part in re.split("[_-]", stem))
    # The starter imports these names itself.
    return f"My{name}" if keyword.iskeyword(name) or name in ("ServerNode", "Path", "Servers") else name


def _starter(name: str) -> str:
    return (files("splitbrain.servers") / "starters" / f"{name}.in").read_text(encoding="utf-8")
