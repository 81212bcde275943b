"""Repeats the plan of a run on real processes with the code of other revisions."""

from __future__ import annotations

import os
import shlex
import shutil
import tempfile
from contextlib import contextmanager
from dataclasses import dataclass
from functools import partial
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec.structs import replace

from ....backends.hosts.turns import wait_for_turn
from ....backends.netns.network import become_root
from ....errors import UsageError
from ....execute import execute_run
from ....plugins import registry
from ....plugins.allowed_code import allow, code_files, guard_of_stored_run, run_with_copy
from ....plugins.build_commands import build, build_command_of, mark_as_built
from ....plugins.loaded_code import one_version
from ....plugins.revisions import is_tracked
from ....plugins.source_files import roots_of
from ....runner.prepare import prepare_again
from ....runner.unfinished import with_what_was_recorded
from ....spec.find_code import find_code, with_references
from ....spec.record import RunRecord, read_record, stored_record, write_record
from ....store.directory import RunDirectory
from ....support.child import Child
from ....support.server_settings import PROGRAM, UPGRADE_TO
from .tree import Tree, file_of, other_revisions

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....spec.run_spec import RunSpec
    from ....store.stored_verdict import StoredVerdict


@dataclass
class RealRevisions:
    """A stored real run that can be repeated with any commit of its system, checked out in `tree`.

    `adapter` is the file that defines the system in the user's own checkout.
    """

    tree: Tree
    record: RunRecord
    adapter: Path
    build: tuple[str, Path] | None
    """The build command, and its folder in the tree."""
    _commit: str = ""

    def check_out(self, commit: str) -> None:
        """Check out and build a commit. Raises UsageError if it doesn't build."""
        if commit == self._commit:
            return
        self._commit = ""
        self.tree.check_out(commit)
        if self.adapter.suffix in (".py", ".toml") and not self.tree.place_of(self.adapter).exists():
            self._lend_adapter()
        if self.build is not None:
            build(*self.build)
        mark_as_built(self.tree.place_of(self.adapter))
        self._commit = commit

    def _lend_adapter(self) -> None:
        """Copy the adapter from the user's checkout into a revision that is too old to have it."""
        for file in (file for root in roots_of(self.adapter) for file in code_files(root)):
            if not (copy := self.tree.place_of(file)).exists():
                copy.parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(file, copy)

    def run(self) -> StoredVerdict:
        """Run the plan once with the revision that is checked out, and return the verdict."""
        wait_for_turn(self.record.spec.hosts)
        with tempfile.TemporaryDirectory(dir=self.tree.path.parent) as folder:
            described = RunDirectory(Path(folder))
            store = Path(folder, "store")
            write_record(described, self.record)
            # Not in a fork, which would have the code of other revisions already.
            run = partial(_run_described, described, self.tree.path, store)
            return with_what_was_recorded(Child(run, store, self.record.spec.longest_seconds).wait(), store)


def _run_described(described: RunDirectory, tree: Path, store: Path) -> StoredVerdict:
    with guard_of_stored_run(), one_version():
        allow(tree)
        record = read_record(described)
        prepared = prepare_again(record.spec, record.require)
        become_root(prepared.spec.on)
        _, run = execute_run(prepared, store)
    return run.read_verdict()


@contextmanager
def real_revisions(directory: RunDirectory, command: str | None) -> Iterator[RealRevisions]:
    """Yield an object that repeats a stored real run on other commits, in a temporary Git worktree.

    `command` replaces the adapter's build command.

    Raises:
        UsageError: it has no other revisions here, or there is no way to build them.
    """
    record = stored_record(directory)
    spec = find_code(record.spec, [replace(file, built=file.program) for file in record.code], directory.path)
    adapter = file_of(spec.system)
    if spec.endpoints or spec.is_of_compose_project:
        raise UsageError(
            f"{directory.path} ran on a running system or a compose project, where splitbrain "
            "can't install another revision. Find the failure with an adapter, and name that run."
        )
    if adapter is not None and run_with_copy(adapter):
        raise UsageError(
            f"No working copy of {adapter.name} was found; give this command in a checkout of its repository."
        )
    with other_revisions(spec) as (tree, _):
        assert adapter is not None
        declared = build_command_of(registry.find("systems", spec.system).value)
        how = (
            (command, tree.path) if command else declared and (declared[0], tree.place_of(declared[1].parent))
        )
        if how is None:
            _refuse_unbuilt(record, adapter, tree.top)
        moved = replace(record, spec=_in_tree(spec, tree), code=(), outcome=None)
        with _path_in(tree):
            yield RealRevisions(tree, moved, adapter, how)


@contextmanager
def _path_in(tree: Tree) -> Iterator[None]:
    """During the block, make PATH find the worktree's programs before those in the user's checkout."""
    path = os.environ.get("PATH", os.defpath)
    folders = [
        (str(tree.place_of(Path(folder).resolve())), folder)
        if Path(folder).resolve().is_relative_to(tree.top)
        else (folder,)
        for folder in path.split(os.pathsep)
    ]
    os.environ["PATH"] = os.pathsep.join(chain(*folders))
    try:
        yield
    finally:
        os.environ["PATH"] = path


def _in_tree(spec: RunSpec, tree: Tree) -> RunSpec:
    def moved(file: str) -> str:
        path = Path(file).resolve()
        # A workload or a fault that Git doesn't know is part of the test, and stays as it is.
        return str(tree.place_of(path) if path == file_of(spec.system) or is_tracked(path) else path)

    # In a test of an upgrade to the repository's program, the old version stays too.
    upgrade = Path(spec.settings.get(UPGRADE_TO, ""))
    built = UPGRADE_TO if upgrade.is_relative_to(tree.top) else PROGRAM
    settings = dict(spec.settings)
    if built in settings:
        settings[built] = str(tree.place_of(Path(settings[built])))
    return replace(with_references(spec, moved), settings=settings)


def _refuse_unbuilt(record: RunRecord, adapter: Path, top: Path) -> None:
    """Raise `UsageError` if the run has a program that a checkout lacks until it is built."""
    adapter_file = next((file for file in record.code if adapter.as_posix().endswith(f"/{file.path}")), None)
    base = adapter.parents[adapter_file.path.count("/")] if adapter_file else adapter.parent
    for file in (file for file in record.code if file.program and not is_tracked(base / file.path)):
        example = shlex.quote("make" if (top / "Makefile").is_file() else "COMMAND")
        raise UsageError(
            f"{file.path} is not in Git, so it has to be built for each revision. Add --build {example}, or "
            "name the build command in the adapter."
        )
