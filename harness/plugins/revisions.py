"""The Git revision of a class's source, so that a failure can be traced to a change."""

from __future__ import annotations

import re
import subprocess
from contextlib import suppress
from functools import cache
from pathlib import Path

from ..errors import UsageError
from ..support.checkouts import checkout_of, without_repository_variables
from .allowed_code import run_with_copy
from .loaded_code import forget_on_reload
from .source_files import is_ours, source_of

_TRUSTED: set[Path] = set()
"""The checkouts that Git may read although they belong to another user, as in a CI job's container."""


def revision_of(value: type) -> str:
    """Return the commit of a class's file, with `-dirty` if its tree was changed since; "" outside of Git."""
    return _revision(file_of(value))[0]


def why_no_revision(value: type) -> str:
    """Return a sentence if a class's file lies in a checkout whose commit Git could not tell, or else ""."""
    return (
        ""
        if is_ours(value) and not isinstance(getattr(value, "path", None), Path)
        else _revision(file_of(value))[1]
    )


def checkout_of_class(value: type) -> Path | None:
    """Return the Git checkout that a class is in, or None, as for an installed class or a run's copy."""
    file = file_of(value)
    top = checkout_of(file)
    if top is None or run_with_copy(file) or not {"site-packages", "dist-packages"}.isdisjoint(file.parts):
        return None
    trust_checkout_of(file)
    # Some people keep the dotfiles of their home in Git.
    return top if revision_of(value) or not (is_ours(value) or top == Path.home()) else None


def file_of(value: type) -> Path:
    """Return the file of a class, or of the program that it stands for."""
    # The class of an executable is ours, and says nothing about the program that it runs.
    program = getattr(value, "path", None) if is_ours(value) else None
    return (program if isinstance(program, Path) else Path(source_of(value))).resolve()


def trust_checkout_of(file: Path) -> None:
    """Let Git read the checkout around a file whose code we run, if file and checkout have the same owner.

    Git refuses another user's checkout, because its configuration can run commands. But the file can run
    commands too, and we already trust it.
    """
    with suppress(OSError):
        if (top := checkout_of(file)) and (top / ".git").stat().st_uid == file.stat().st_uid:
            _TRUSTED.add(top)


def is_tracked(file: Path) -> bool:
    """Return whether a file or folder is under version control. It need not exist."""
    top = checkout_of(file)
    return top is not None and bool(_git(top, "--literal-pathspecs", "ls-files", "--", str(file)))


def commits_since(before: str, value: type) -> list[str] | None:
    """Return the commits in a class's checkout since `before`, newest first, or None if Git can't tell."""
    if not re.fullmatch(r"[0-9a-f]+", commit := before.removesuffix("-dirty")):
        return None
    listed = _git(
        file_of(value).parent, "log", "--abbrev=12", "--format=%h %s (%an)", f"{commit}..HEAD", "--"
    )
    return None if listed is None else listed.splitlines()


def commit_of(name: str, folder: Path) -> str | None:
    """Return the commit that a name such as HEAD refers to, in the repository around a folder."""
    return _git(folder, "rev-parse", "--verify", "--short=12", "--end-of-options", f"{name}^{{commit}}")


@cache
def is_part_of(commit: str, revision: str, folder: Path) -> bool | None:
    """Return whether a revision contains a commit, or None if the folder's repository can't decide."""
    revision = revision.removesuffix("-dirty")
    if (
        _git(folder, "cat-file", "-e", f"{commit}^{{commit}}") is None
        or _git(folder, "cat-file", "-e", revision) is None
    ):
        return None
    return _git(folder, "merge-base", "--is-ancestor", commit, revision) is not None


def lacks(revision: str, commit: str, folder: Path) -> bool:
    """Return whether Git proves that `revision` does not contain the changes of `commit`.

    It is not enough that the commit itself is missing, because a squash, a rebase or a cherry-pick puts the
    same changes into another commit. So the revision must also have changed none of the files that the
    commit's branch changed since they diverged, or both must have been merged into HEAD. With uncommitted
    changes, the answer is always False.
    """
    if not revision or "-dirty" in revision + commit or is_part_of(commit, revision, folder) is not False:
        return False
    if _is_untouched(revision, commit, folder):
        return True
    head = commit_of("HEAD", folder) or ""
    return bool(head and is_part_of(commit, head, folder) and is_part_of(revision, head, folder))


@cache
def _is_untouched(revision: str, commit: str, folder: Path) -> bool:
    """Return whether a revision is an ancestor of a commit, or its side changed none of the same files."""
    if is_part_of(revision, commit, folder):
        return True
    theirs = _git(
        folder, "diff", "--name-only", "--no-renames", "--no-relative", f"{revision}...{commit}", "--"
    )
    ours = _git(folder, "log", "--name-only", "--no-renames", "--format=", f"{commit}..{revision}", "--")
    return (
        bool(theirs) and ours is not None and set((theirs or "").splitlines()).isdisjoint(ours.splitlines())
    )


def advice_if_shallow(folder: Path) -> str:
    """Return how to get the older commits if a folder lies in a shallow clone, or else ""."""
    if _git(folder, "rev-parse", "--is-shallow-repository") != "true":
        return ""
    return "This clone is shallow: run `git fetch --unshallow --tags` to get its older commits."


@cache
def _revision(file: Path) -> tuple[str, str]:
    """Return the Git revision of a file, and a sentence on the error if Git failed. Either may be ""."""
    if not file.is_file() or checkout_of(file) is None:
        return "", ""
    trust_checkout_of(file)
    try:
        # A file that is merely installed below a repository is not tracked by it.
        if not git(file.parent, "--literal-pathspecs", "ls-files", "--", file.name):
            return "", ""
        commit = git(file.parent, "rev-parse", "--short=12", "HEAD")
        changes = git(file.parent, "--no-optional-locks", "status", "--porcelain", "--untracked-files=no")
    except UsageError as error:
        return "", f"The commit of {file.name} can't be recorded: {error}"
    return commit + "-dirty" * bool(changes), ""


forget_on_reload(_revision.cache_clear)


def git(folder: Path, *words: str, seconds: float = 600.0) -> str:
    """Run Git in a folder and return its output.

    Raises:
        UsageError: Git fails, with its message, or is not installed.
    """
    trusted = [word for top in sorted(_TRUSTED) for word in ("-c", f"safe.directory={top}")]
    try:
        done = subprocess.run(  # noqa: S603  words of our own
            ["git", *trusted, "-C", str(folder), *words],  # noqa: S607  wherever it is installed
            env=without_repository_variables(),
            capture_output=True,
            encoding="utf-8",
            errors="replace",
            check=False,
            timeout=seconds,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        raise UsageError(f"git can't be run: {error}.") from error
    if done.returncode:
        lines = done.stderr.strip().splitlines() or ["it gave no reason"]
        reason = next((line for line in lines if line.startswith("fatal: ")), lines[-1])
        raise UsageError(f"git failed: {reason.removeprefix('fatal: ').removesuffix('.')}.")
    return done.stdout.strip()


def _git(folder: Path, *words: str) -> str | None:
    """Return Git's output, or None if it fails or is not installed."""
    try:
        return git(folder, *words, seconds=10)
    except UsageError:
        return None
