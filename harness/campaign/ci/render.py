"""Writes the text of a job from the templates in `templates/`.

GitHub's expressions use braces, so the templates use `[[ value ]]`, `[% statement %]` and `[# comment #]`.
"""

from __future__ import annotations

import json
import re
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from ...errors import UsageError
from . import jobs

if TYPE_CHECKING:
    from collections.abc import Callable

TEMPLATES = Path(__file__).with_name("templates")


def render(template: str, job: jobs.Job, file: str) -> str:
    """Return the text of a job, which will be saved as `file`. Templates can use the constants of `jobs.py`.

    Raises:
        UsageError: a user's argument would break a line.
    """
    import jinja2

    environment = jinja2.Environment(  # noqa: S701  YAML is no HTML, and has its own quoting
        loader=jinja2.FileSystemLoader(TEMPLATES),
        variable_start_string="[[",
        variable_end_string="]]",
        block_start_string="[%",
        block_end_string="%]",
        comment_start_string="[#",
        comment_end_string="#]",
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
        undefined=jinja2.StrictUndefined,
        finalize=_within_a_line,
    )
    environment.filters["yaml"] = _as_yaml
    constants = {name: value for name, value in vars(jobs).items() if name.isupper()}
    return environment.get_template(template).render(constants, job=job, file=file, quote=jobs.quote)


def _within_a_line(value: object) -> object:
    if isinstance(value, str) and not value.isprintable():
        raise UsageError(f"A job can't have a line break or a control character: {value.strip()!r}.")
    return value


def _as_yaml(command: str) -> str:
    """Return a command as a value in YAML, with quotes only where it needs them."""
    is_plain = (
        command[:1].isalpha() and " " in command.replace("=", " ") and not re.search(r": | #|[: ]$", command)
    )
    return command if is_plain else json.dumps(command, ensure_ascii=False)


github = partial(render, "github.yml.j2")
gitlab = partial(render, "gitlab.yml.j2")
container = partial(render, "Containerfile.j2")

SERVICES: dict[str, tuple[Callable[[jobs.Job, str], str], str]] = {
    "github": (github, ".github/workflows/{}.yml"),
    "gitlab": (gitlab, ".gitlab-ci.yml"),
    "container": (container, "Containerfile"),
}
"""The function that writes each file, and where its service looks for it; {} is the job's name."""
