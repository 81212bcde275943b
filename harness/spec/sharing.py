"""The one way by which runs leave the machine: as a bug report, a download, or the artifact of a CI job.

`mask_folder` takes the private files out of a folder of runs (`support/private_files.py`), and masks the
secrets in all others (`store/masking.py`), and the values that may be secrets (`withholding.py`). That
covers the runs of earlier releases too, and those whose controller was killed. A run's record is renewed for
what was masked, so it can still be judged and replayed. A file that had been changed before stays marked as
changed.
"""

from __future__ import annotations

import io
import json
import shutil
import tempfile
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Any
from zipfile import ZIP_DEFLATED, ZipFile

from ..errors import UsageError, writing
from ..plugins.allowed_code import CODE, digest
from ..store.directory import TRIED, RunDirectory
from ..store.masking import (
    holds_secret,
    is_data,
    is_log,
    mask_json_file,
    mask_log,
    mask_page,
    note_left,
    regular_files,
)
from ..store.withheld import WITHHELD, Withheld
from ..support.files import replace_file
from ..support.kept_secrets import concealed, known_secrets
from ..support.private_files import SECRET_FILE, private_files
from ..support.typed_json import from_json, to_json
from .given import FAILED_START, START, Given
from .harmless import Vocabulary, built_in_sources
from .record import RUN, describe, stored_record
from .record_digest import record_digest
from .run_code import SourceFile, folders_of, named_in_source, stored_code
from .shell import Shell
from .withholding import Withholding, withhold_in_document

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterator

    from ..support.user_secrets import Secrets

SHARED = ("*", "certificates/*", "nodes/*", "nodes/*/*")
DERIVED = ("*.html", "*.tar", "*.md", "plan.json", "simulated-*", "shrunk-*", "*.shrunk.*")
"""Files that are made from a run, or are too large to share."""
HOLDS_SECRET = "it holds a secret, and can't be masked"  # noqa: S105  a reason
NOT_RECORDED = "an earlier release did not record which values it may hold"


def copy_run(run: Path, target: Path) -> None:
    """Copy what the commands read of a run, which is not the nodes' data. The copy has yet to be masked."""
    records = (file for pattern in SHARED for file in run.glob(pattern) if not any(map(file.match, DERIVED)))
    code = (file for file in run.glob(f"{CODE}/**/*") if "__pycache__" not in file.relative_to(run).parts)
    for file in (*records, *code):
        path = file.relative_to(run)
        is_own = file.is_file() and file.resolve() == run.resolve() / path  # a link may lead to any file
        # A package needs its `__init__.py`, and a run that crashed at its start has an empty history.
        if is_own and (file.stat().st_size or path.parts[0] == CODE or file == RunDirectory(run).history):
            (target / path).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, target / path)


def zipped(run: Path, name: str, secrets: Secrets) -> bytes:
    """Return a zip file that has a masked copy of a run, in a folder of that name."""
    buffer = io.BytesIO()
    with tempfile.TemporaryDirectory() as folder:
        copy_run(run, Path(folder))
        mask_folder(Path(folder), secrets)
        with ZipFile(buffer, "w", ZIP_DEFLATED, strict_timestamps=False) as archive:
            for file in regular_files(Path(folder)):
                archive.write(file, f"{name}/{file.relative_to(folder)}")
    return buffer.getvalue()


def secrets_of(top: Path) -> Secrets:
    """Return the secrets that a run or a store may hold: this user's, and those that its own files name."""
    runs = _runs_in(top)
    code = {run: stored_code(run) for run in runs}
    secrets = known_secrets(folder for files in code.values() for folder in folders_of(files))
    for file in top.glob("campaigns/*/campaign.json"):
        secrets.add_assigned(str(_document(file).get("plan", "")))
    for folder in _failed_starts_in(top):
        secrets.add_assigned(json.dumps(_document(folder / TRIED).get("spec")))
    seen = set()
    for run in runs:
        secrets.add_assigned(json.dumps(_spec_of(run).get("settings")))
        for source in code[run]:
            if source.sha256 not in seen and (text := _text_of(run / CODE / source.path)) is not None:
                seen.add(source.sha256)
                secrets.add_passwords_of_urls(text)
                if SECRET_FILE.fullmatch(Path(source.path).name):
                    secrets.add_private_file(run / CODE / source.path)
    return secrets


def secrets_to_withhold(top: Path, shared: Collection[str] = (), *, keeps_committed: bool = False) -> Secrets:
    """Return the `secrets_of` a run or a store, with all values in it that are not known to be harmless.

    The other arguments are those of `Withholding`.
    """
    secrets = secrets_of(top)
    sources: dict[tuple[str, ...], list[bytes]] = {}
    given = []
    for run in _runs_in(top):
        spec = _spec_of(run)
        starts = list(map(_document, sorted(run.glob(f"nodes/*/{START}"))))
        shell = Shell.of(run)
        if spec.get("settings") or starts or shell != Shell():
            code = stored_code(run)
            if (version := tuple(file.sha256 for file in code)) not in sources:
                sources[version] = _public_source(run)
            given.append(Given(spec, starts, code, sources[version], shell))
    given += map(_given_at_failed_start, _failed_starts_in(top))
    withholding = Withholding(secrets, shared, keeps_committed=keeps_committed)
    withholding.add_given(given)
    if not (top / RUN).is_file():
        tested = [file.read_bytes() for file in top.glob("campaigns/*/sources/**/*.py")]
        known = [*tested, *built_in_sources([]), *(text for texts in sources.values() for text in texts)]
        withholding.add_journals(top, Vocabulary(known))
    return secrets


def _failed_starts_in(store: Path) -> list[Path]:
    return sorted(folder for folder in store.glob(f"*/{FAILED_START}*/") if not (folder / RUN).is_file())


def _given_at_failed_start(folder: Path) -> Given:
    """Read a failed start. It has no copy of the code, so the originals count if they are unchanged."""
    record = _document(folder / TRIED)
    code: tuple[SourceFile, ...] = ()
    with suppress(UsageError):
        code = from_json(tuple[SourceFile, ...], record.get("code", ()), TRIED)
    files = [Path(file.original) for file in code if _is_unchanged(file)]
    private = private_files(files, files[0], named=files) if files else {}
    public = [file.read_bytes() for file in files if file not in private]
    starts = list(map(_document, sorted(folder.glob(f"*/{START}"))))
    return Given(
        record.get("spec") or {}, starts, code, [*public, *built_in_sources(public)], Shell.of(folder)
    )


def _is_unchanged(file: SourceFile) -> bool:
    with suppress(OSError):
        return _is_here(file.original) and digest(Path(file.original)) == file.sha256
    return False


def _public_source(run: Path) -> list[bytes]:
    private = _private_code(run)
    code = [
        file.read_bytes()
        for file in regular_files(run / CODE)
        if file not in private and file.suffix != ".pyc"
    ]
    return [*code, *built_in_sources(code)]


def mask_folder(top: Path, secrets: Secrets, edit: Callable[[Path], None] = lambda _file: None) -> Withheld:
    """Make a run or a store fit to be passed on, in place. Return all that it lacks by then.

    `edit` may change each file further.

    Raises:
        UsageError: a file can't be changed.
    """
    runs = set(_runs_in(top))
    files: dict[Path, list[Path]] = {top: [], **{run: [] for run in runs}}
    for file in regular_files(top):
        files[next((folder for folder in file.parents if folder in runs), top)].append(file)
    whole = Withheld()
    with writing(top):
        for folder, own in files.items():
            withheld = _mask_files(folder, own, secrets, edit, is_run=folder in runs)
            prefix = folder.relative_to(top)
            whole.left_out |= {(prefix / name).as_posix(): why for name, why in withheld.left_out.items()}
            whole.masked |= withheld.masked
            whole.values |= withheld.values
            whole.left |= withheld.left
    return whole


def mask_records(run: Path) -> None:
    """Mask a run in place, except for its copy of the code. That is for a machine which has the same code.

    Raises:
        UsageError: a file can't be changed.
    """
    files = [file for file in regular_files(run) if not file.is_relative_to(run / CODE)]
    with writing(run):
        _mask_files(run, files, secrets_of(run), lambda _file: None, is_run=(run / RUN).is_file())


def _mask_files(
    folder: Path, files: list[Path], secrets: Secrets, edit: Callable[[Path], None], *, is_run: bool
) -> Withheld:
    withheld = Withheld.of(folder)
    before = _document(folder / RUN) if is_run else {}
    is_intact = is_run and _is_intact(folder)
    intact = set(_intact_files(folder, before)) if is_intact else set()
    private = _private_code(folder) if is_run else _of_unrecorded_starts(folder)
    secrets.masked.clear()
    secrets.left.clear()
    if is_intact and (settings := before["spec"].get("settings")) and concealed(settings) != settings:
        spec = before["spec"] | {"settings": concealed(settings)}
        RunDirectory(folder).write(RUN, before | {"spec": spec})
    for file in files:
        path = file.relative_to(folder)
        if file in private or (file.name != WITHHELD and not _mask_file(file, path, secrets, withheld)):
            file.unlink()
            withheld.left_out[path.as_posix()] = private.get(file, HOLDS_SECRET)
        else:
            edit(file)
            if file.name != WITHHELD:
                note_left(file, secrets)
    withheld.add(secrets)
    if is_intact:
        _renew_record(folder, before, intact, withheld)
    if is_run:
        withheld.save(folder)
    return withheld


def _mask_file(file: Path, path: Path, secrets: Secrets, withheld: Withheld) -> bool:
    """Mask a file, whose `path` is that in its run or store. Return False if it has to be left out."""
    is_code = path.parts[0] == CODE
    if secrets.withheld and file.suffix == ".json" and not (is_code or is_data(path) or is_log(path)):
        withhold_in_document(file, secrets)
    if file.suffix != ".html" and not holds_secret(file, secrets, at_cuts=True):
        return True
    if is_log(path):
        mask_log(file, secrets)
    elif is_data(path) or (text := _text_of(file)) is None:
        return not (
            secrets.find(file.read_bytes(), is_strict=True, is_code=True)
            if is_code
            else holds_secret(file, secrets)
        )
    elif file.suffix in (".json", ".jsonl") and not is_code:
        mask_json_file(file, secrets)
    elif (masked := secrets.mask_code(text) if is_code else mask_page(text, secrets)) != text:
        replace_file(file, masked)
        withheld.masked_code |= {path.as_posix()} if is_code else set()
    return True


def _private_code(run: Path) -> dict[Path, str]:
    """Return a run's copies of private files. It keeps those that it imports, and old runs kept all."""
    code = stored_code(run)
    # The original tells more than the copy, if this is the machine that it is on.
    copies = {file: run / CODE / file.path for file in code if (run / CODE / file.path).is_file()}
    asked = {Path(file.original) if _is_here(file.original) else copy: copy for file, copy in copies.items()}
    system = str(_spec_of(run).get("system", "")).rpartition(":")[0]
    sources = [path for path, file in zip(asked, copies, strict=False) if not file.program] or list(asked)
    if not sources:
        return {}
    example = next((path for path in sources if system.endswith(path.name)), sources[0])
    reasons = private_files(asked, example, named=named_in_source(asked, example))
    return {asked[path]: why for path, why in reasons.items() if path != example}


def _of_unrecorded_starts(store: Path) -> dict[Path, str]:
    folders = (folder for folder in _failed_starts_in(store) if not (folder / TRIED).is_file())
    return {file: NOT_RECORDED for folder in folders for file in regular_files(folder)}


def _is_here(path: str) -> bool:
    with suppress(OSError):
        return Path(path).is_file()
    return False


def _intact_files(run: Path, record: dict[str, Any]) -> Iterator[str]:
    """Yield the files of a run that are as its record describes them."""
    for name, recorded in (record.get("outcome") or {}).get("files", {}).items():
        if (run / name).is_file() and to_json(describe(run / name)) == recorded:
            yield name
    for source in record.get("code", ()):
        if (copy := run / CODE / source["path"]).is_file() and digest(copy) == source["sha256"]:
            yield f"{CODE}/{source['path']}"


def _renew_record(run: Path, before: dict[str, Any], intact: set[str], withheld: Withheld) -> None:
    record = _document(run / RUN)
    files = (record.get("outcome") or {}).get("files", {})
    files |= {name: to_json(describe(run / name)) for name in intact & files.keys() if (run / name).exists()}
    if "code" in record:
        record["code"] = [
            each for each in record["code"] if f"{CODE}/{each['path']}" not in withheld.left_out
        ]
        for source in record["code"]:
            if f"{CODE}/{source['path']}" in intact:
                source["sha256"] = digest(run / CODE / source["path"])
    if record != before:
        RunDirectory(run).write(RUN, record | {"digest": record_digest(record)})


def _runs_in(top: Path) -> list[Path]:
    """List the runs of a store, or a run itself, with those that `shrink` has left inside."""
    places = (top.glob("/".join([*["*"] * depth, RUN])) for depth in range(5))
    real = top.resolve()
    found = (file.parent for files in places for file in files)
    return [run for run in found if run.resolve() == real / run.relative_to(top)]


def _is_intact(run: Path) -> bool:
    """Return whether a run has a `run.json` that is well formed and was not edited."""
    with suppress(UsageError):
        return bool(stored_record(RunDirectory(run)).digest)
    return False


def _spec_of(run: Path) -> dict[str, Any]:
    spec = _document(run / RUN).get("spec")
    return spec if isinstance(spec, dict) else {}


def _document(file: Path) -> dict[str, Any]:
    with suppress(UsageError, OSError, ValueError):
        if isinstance(document := json.loads(file.read_bytes()), dict):
            return document
    return {}


def _text_of(file: Path) -> str | None:
    with suppress(OSError, ValueError):
        content = file.read_bytes()
        return None if b"\0" in content else content.decode()
    return None
