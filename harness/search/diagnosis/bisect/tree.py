"""A temporary Git worktree in which a case runs against other revisions.

The user's files are not touched. Files that a case references, and their imports from the same repository,
are loaded from the worktree. A module that still comes from the user's own checkout would be the same in all
revisions, so it is refused.
"""

from __future__ import annotations

import importlib.util
import os
import sys
import tempfile
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from ....errors import UsageError
from ....plugins import registry
from ....plugins.allowed_code import admit
from ....plugins.revisions import advice_if_shallow, git, trust_checkout_of
from ....plugins.source_files import package_of, source_of
from ....spec.find_code import with_references
from ....support.checkouts import checkout_of
from .suspects import Commit, Suspects
from .worktree import Worktree, linked_worktree

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....spec.resolve import Resolved
    from ....spec.run_spec import RunSpec

MAX_COMMITS = 3_000
"""Maximum number of commits in a bisection."""


@dataclass(frozen=True)
class Tree(Worktree):
    """A temporary Git worktree in which any revision of the repository at `top` can be checked out.

    It is plain data, so it can be passed to other processes.
    """

    imports: tuple[str, ...]
    """Where its code imports from: `sys.path`, with what belongs to the repository moved into the tree."""

    def place_of(self, path: Path) -> Path:
        """Return where a path of the repository is in the tree. Any other path stays as it is."""
        return self.path / path.relative_to(self.top) if path.is_relative_to(self.top) else path

    def original(self, case: RunSpec) -> RunSpec:
        """Return `case` with its file references moved from the worktree back to the user's checkout."""
        return with_references(case, lambda file: str(_moved(Path(file), self.path, self.top)))

    def use(self) -> None:
        """Make this process import the repository's modules from the worktree, not the user's checkout."""
        sys.path[:] = self.imports
        # Checkouts follow each other within a second, and cached bytecode has timestamps in seconds.
        sys.dont_write_bytecode = True

    def check(self, resolved: Resolved) -> None:
        """Check that a system was loaded from the tree, with all that it imports from the repository.

        Raises:
            UsageError: something is imported from the user's own files.
        """
        files = {
            getattr(module, "__file__", None)
            for name, module in [*sys.modules.items()]
            if name.partition(".")[0] != "splitbrain"
        }
        for file in filter(None, {source_of(resolved.system), *files}):
            path = Path(file).resolve()
            if _moved(path, self.top, self.path) != path:
                raise UsageError(
                    f"{path} would be imported from the working tree in every revision: import it "
                    "relatively, or put its folder on PYTHONPATH."
                )


@contextmanager
def other_revisions(case: RunSpec) -> Iterator[tuple[Tree, RunSpec]]:
    """Yield a worktree of the repository of a case's system, and the case with references into it.

    Raises:
        UsageError: the system is part of splitbrain or of no repository, or its code is not allowed.
    """
    top = repository_of(case)
    with tempfile.TemporaryDirectory(prefix="splitbrain-bisect-") as folder:
        path = Path(folder).resolve() / top.name
        with linked_worktree(top, path) as worktree:
            imports = (str(_moved(Path(entry).resolve(), top, path)) for entry in sys.path)
            moved = with_references(case, lambda file: str(_moved(Path(file).resolve(), top, path)))
            yield Tree(top, path, worktree.git_dir, tuple(imports)), moved


def _moved(path: Path, top: Path, tree: Path) -> Path:
    """Return the path below `tree` that corresponds to `path` below `top`, or `path` if there is none."""
    there = tree / path.relative_to(top) if path.is_relative_to(top) else path
    return there if there.exists() else path


def repository_of(case: RunSpec) -> Path:
    """Return the root of the repository of a case's system, without loading the system.

    Raises:
        UsageError: the system is part of splitbrain or of no repository, or its code is not allowed.
    """
    file = file_of(case.system)
    if file is None or file.is_relative_to(Path(__file__).parents[3]):
        raise UsageError(
            f"The system {case.system} is part of splitbrain itself, so there are no commits of yours to "
            "search. `bisect` finds the commit that broke a system whose code is in your own git repository."
        )
    if not file.exists():
        raise UsageError(f"The system can't be loaded: the file {file} does not exist.")
    admit(file, package_of(file)[0])
    trust_checkout_of(file)
    try:
        return Path(git(file.parent, "rev-parse", "--show-toplevel")).resolve()
    except UsageError as error:
        if checkout_of(file) is not None:
            raise
        raise UsageError(f"{file} is not in a Git repository, so it has no other revisions.") from error


def file_of(system: str) -> Path | None:
    """Return the file in which a system lies, without loading it; None if there is none."""
    place, colon, _ = (registry.registered_as("systems", system) or system).rpartition(":")
    if colon and (place.endswith(".py") or "/" in place):
        return Path(place).resolve()
    if not colon and "/" in system:  # an executable
        return Path(system).resolve()
    top = place.partition(".")[0]
    if top == "splitbrain":
        return None
    found = importlib.util.find_spec(top) if top else None
    return Path(os.path.realpath(found.origin)) if found is not None and found.origin else None


def commit_of(top: Path, revision: str) -> str:
    """Return the full hash of a revision's commit, or raise `UsageError`."""
    try:
        return git(top, "rev-parse", "--verify", "--quiet", "--end-of-options", f"{revision}^{{commit}}")
    except UsageError as error:
        raise _lacking_commits(top, f"There is no revision {revision!r} in {top}.") from error


def _lacking_commits(top: Path, sentence: str) -> UsageError:
    return UsageError(f"{sentence} {advice_if_shallow(top)}".rstrip())


def release_before(top: Path, bad: str) -> str:
    """Return the newest tag before a revision, or else the first commit."""
    commit = commit_of(top, bad)
    with suppress(UsageError):
        return git(top, "describe", "--tags", "--abbrev=0", f"{commit}^")
    return git(top, "rev-list", "--first-parent", "--max-parents=0", "--abbrev-commit", commit)


def commits_between(top: Path, good: str, bad: str) -> Suspects:
    """Return the commits that `bad` contains and `good` doesn't, all under suspicion.

    Raises:
        UsageError: one of them doesn't exist, `bad` doesn't contain `good`, or there are none or too many.
    """
    first = commit_of(top, good)
    last = commit_of(top, bad)
    if first == last:
        raise _lacking_commits(top, f"There are no commits between {good} and {bad}: they are the same.")
    if git(top, "rev-list", "--max-count=1", f"{last}..{first}"):
        raise _lacking_commits(
            top, f"{bad} doesn't contain {good}. Name a good revision that came before it."
        )
    lines = git(top, "rev-list", "--topo-order", "--reverse", "--parents", f"{first}..{last}").splitlines()
    # A commit whose parents were cut off would be blamed for what they did.
    if any(" " not in line for line in lines) and advice_if_shallow(top):
        raise _lacking_commits(top, f"Some commits between {good} and {bad} are missing.")
    if len(lines) > MAX_COMMITS:
        raise UsageError(
            f"There are {len(lines):,} commits between {good} and {bad}, but the limit is {MAX_COMMITS:,}. "
            "Name a newer good revision."
        )
    return Suspects(
        first, [Commit(commit_id, tuple(parents)) for commit_id, *parents in map(str.split, lines)]
    )
