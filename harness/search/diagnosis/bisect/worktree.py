"""Checks commits out into a folder of our own, with their submodules.

These are the only Git commands of splitbrain that overwrite or delete files. Each is told its repository and
its folder, so that no variable, no setting such as `core.worktree`, and no missing `.git` can direct it to
the user's checkout. Submodules are read from the user's copies of them, and nothing is fetched.
"""

from __future__ import annotations

import shutil
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING

from ....errors import UsageError
from ....plugins.revisions import git

if TYPE_CHECKING:
    from collections.abc import Iterator

NO_HOOKS = ("-c", "core.hooksPath=/dev/null", "-c", "core.fsmonitor=")
SUBMODULE_MODE = "160000"


@dataclass(frozen=True)
class Worktree:
    """A folder `path` of our own, into which commits of the user's checkout `top` are checked out.

    `git_dir` holds the folder's HEAD and index.
    """

    top: Path
    path: Path
    git_dir: Path

    def check_out(self, commit: str) -> None:
        """Check out a commit with its submodules, and remove all other files.

        Raise `UsageError` if a submodule's commit is not available.
        """
        self._git("checkout", "--quiet", "--force", "--no-recurse-submodules", "--detach", commit)
        self._git("clean", "--quiet", "--force", "--force", "-d", "-x")
        for entry in self._git("ls-files", "--stage", "-z").split("\0"):
            fields, _, folder = entry.partition("\t")
            # A sparse checkout may leave the folder out.
            if fields.startswith(SUBMODULE_MODE) and (self.path / folder).is_dir():
                self._check_out_submodule(folder, fields.split()[1])

    def _git(self, *words: str) -> str:
        return git(self.path, f"--git-dir={self.git_dir}", f"--work-tree={self.path}", *NO_HOOKS, *words)

    def _check_out_submodule(self, folder: str, commit: str) -> None:
        source = self._repository_of_submodule(folder)
        if source is None:  # it is empty in the user's checkout too
            return
        submodule = Worktree(self.top / folder, self.path / folder, self.path / folder / ".git")
        shutil.rmtree(submodule.path)
        git(self.path, "init", "--quiet", "--template=", str(submodule.path))
        (submodule.git_dir / "objects/info/alternates").write_bytes(bytes(source / "objects") + b"\n")
        with suppress(FileNotFoundError):
            shutil.copy(source / "shallow", submodule.git_dir)
        try:
            git(submodule.path, "cat-file", "-e", commit)
        except UsageError:
            deepen = " --unshallow" if (source / "shallow").exists() else ""
            raise UsageError(
                f"The submodule {submodule.top} lacks the commit {commit[:12]}, which another revision "
                f"needs. Run `git fetch{deepen}` in it."
            ) from None
        submodule.check_out(commit)

    def _repository_of_submodule(self, folder: str) -> Path | None:
        """Return the Git directory of a submodule in the user's checkout, or None if there is none.

        If the submodule was moved or removed since, Git still keeps that directory under the submodule's
        name.
        """
        if (self.top / folder / ".git").exists():
            return self.top / folder / git(self.top / folder, "rev-parse", "--git-common-dir")
        with suppress(UsageError):
            for setting in self._git("config", "--file=.gitmodules", "--null", "--list").split("\0"):
                if setting.endswith(ending := f".path\n{folder}"):
                    name = setting.removeprefix("submodule.").removesuffix(ending)
                    kept = self.top / git(self.top, "rev-parse", "--git-path", f"modules/{name}")
                    return kept if kept.is_dir() else None
        return None


@contextmanager
def linked_worktree(top: Path, path: Path) -> Iterator[Worktree]:
    """Yield a worktree in the new folder `path`, with the HEAD of `top`."""
    head = git(top, "rev-parse", "HEAD")
    git(top, *NO_HOOKS, "worktree", "add", "--quiet", "--no-checkout", "--detach", str(path), head)
    worktree = Worktree(top, path, Path(git(path, "rev-parse", "--absolute-git-dir")))
    try:
        worktree.check_out(head)
        yield worktree
    finally:
        shutil.rmtree(path, ignore_errors=True)  # Git refuses to remove one whose `.git` a build has deleted
        git(top, "worktree", "remove", "--force", "--force", str(path))
