"""`splitbrain.check`: the Python API behind the `check` subcommand."""

from __future__ import annotations

import os
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, TypeAlias, Unpack

from ..analysis.loading import HistorySource, path_of
from ..analysis.options import CheckKeywords, CheckOptions
from ..analysis.options import remember as remember_options
from ..analysis.pipeline import check_source
from ..errors import UsageError

if TYPE_CHECKING:
    from splitbrain.checkers.models import Model

    from ..verdict import Verdict

Target: TypeAlias = "str | os.PathLike[str] | None"


def check(
    source: HistorySource,
    model: str | type[Model] | Model | None = None,
    *,
    certificate: Target = None,
    witness: Target = None,
    dot: Target = None,
    junit: Target = None,
    follow: bool = False,
    remember: bool = False,
    **options: Unpack[CheckKeywords],
) -> Verdict:
    """Check a history or a run, and return the verdict that `splitbrain check` prints.

    Args:
        source: a file in any format that the command reads, a Jepsen store, the directory of a run, a
            `History`, or the entries of one as dictionaries.
        model: a name from `splitbrain models`, a subclass of `Model`, or an instance. By default it is
            guessed from the operations.
        certificate: where to write the proof of the verdict.
        witness: where to write the history and its violations as a page.
        dot: where to write the conflicting operations as a graph.
        junit: where to write the verdict as JUnit XML.
        follow: check a file while it is being written, until a violation or an interrupt.
        remember: save the reading options beside the file, as the default for its folder.
        **options: the command's other flags: `consistency`, `assume`, `timeout`, `max_memory`, `format`,
            `keyed`, `order`, `numbers`, `null`, `nil_reads`, `failed_cas`, `method` and `sensitivity`.
            `reading` takes a path, `map` and `rename` dictionaries, and `ignore` a list. `initial` is the
            initial value of every key, or "any" for whatever was read first; `initials` is a dictionary of
            single keys. `properties` lists further properties of a run, and `verbose` gives the witness and
            the remarks more time.

    Raises:
        HistoryError: the source is not a history.
        UsageError: an option is wrong, or the history does not fit the model.
    """
    asked = CheckOptions.of(model, **options)
    path = path_of(source)
    targets = {"certificate": certificate, "witness": witness, "dot": dot, "junit": junit}
    if (follow or remember) and path is None:
        raise UsageError(f"`{'follow' if follow else 'remember'}` needs the path of a file.")
    if remember and path is not None:
        remember_options(path, asked)
    if any(target is not None for target in targets.values()):
        if follow:
            raise UsageError("`follow` can't be combined with options that write files.")
        return _check_and_write(source, asked, targets)
    if follow and path is not None:
        from ..analysis.following import follow as follow_file

        return follow_file(path, asked, check_source)
    return check_source(source, asked)


def _check_and_write(source: HistorySource, options: CheckOptions, targets: dict[str, Target]) -> Verdict:
    from ..report.output_files import Files, write_files

    for name, target in targets.items():
        if not isinstance(target, str | os.PathLike | None):
            raise UsageError(f"`{name}` must be the path of the file to write, not {target!r}.")
    files = Files(**{name: Path(target) for name, target in targets.items() if target is not None})
    path = path_of(source) or Path("<memory>")
    files.refuse_mistakes([path])
    shows_witness = any((files.certificate, files.witness, files.dot))
    verdict = files.named_in(check_source(source, replace(options, verbose=options.verbose or shows_witness)))
    write_files(files, verdict, path)
    return verdict
