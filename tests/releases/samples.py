"""What releases stored, cut down to the samples that together have every stored file, field and version.

`samples/COMMIT.tar.xz` has those of a release that add something to the earlier ones. A sample is a run, the
rest of a store, or a single file.
"""

import json
import re
import tarfile
import tomllib
import zlib
from pathlib import Path
from typing import NamedTuple

TOP = Path(__file__).parents[2]
ARCHIVES = Path(__file__).with_name("samples")
FILES = {
    "replay": ("replays/*.json", "shrunk/*.json"),
    "plan": ("plans/*/*.json", "safety.json"),
    "certificate": ("certificates/*.json",),
    "adapter": ("adapters/*.toml",),
    "campaign": ("night.toml", "guided.toml", "bounded.toml"),
    "commands": ("faults.toml",),
    "reading": ("reading.toml",),
    "marks": ("splitbrain-findings.toml",),
    "state": ("state",),
}
HISTORIES = {"stale": "register-stale-read", "crashed": "register-crashed-write-seen"}
"""The history of each certificate that is not named after it."""
TELLING_VALUES = ("version", "kind", "fault", "checker", "on", "valid")
"""Each value of these fields is read by other code, so each needs a sample."""
DEPTH = 5
EARLIER_NAMES = re.compile(r"\b(?:promises|kept_words|Promise|Word|Said)\b|servers import .*?\bNode\b")


class Sample(NamedTuple):
    kind: str
    path: Path
    files: list[Path]


def releases():
    """Return the commits in the changelog's table of versions, the oldest first."""
    changelog = (TOP / "CHANGELOG.md").read_text(encoding="utf-8")
    return re.findall(r"(?m)^\|.*\| ([0-9a-f]{7}) \|", changelog)[::-1]


RELEASES = [each for each in releases() if (ARCHIVES / f"{each}.tar.xz").exists()]


def unpacked(release, folder):
    """Unpack the samples of a release; return the folder."""
    with tarfile.open(ARCHIVES / f"{release}.tar.xz") as archive:
        archive.extraction_filter = getattr(tarfile, "tar_filter", None)  # Python 3.12 warns without one
        archive.extractall(folder)
    return folder


def samples_in(folder):
    runs = sorted({each.parent for name in ("run.json", "test.json") for each in folder.rglob(name)})
    found = [Sample("run", run, _files(run)) for run in runs]
    in_runs = {file for sample in found for file in sample.files}
    journals = ("*/campaigns", "*/explored.jsonl", "*/findings.toml")
    stores = sorted({each.parent for pattern in journals for each in folder.glob(pattern)})
    found += [
        Sample("store", each, [file for file in _files(each) if file not in in_runs]) for each in stores
    ]
    for kind, patterns in FILES.items():
        paths = sorted(path for pattern in patterns for path in folder.glob(pattern))
        found += [Sample(kind, path, _files(path)) for path in paths]
    return found


def history_of(certificate):
    return certificate.parents[1] / f"histories/{HISTORIES.get(certificate.stem, certificate.stem)}.jsonl"


def _files(path):
    """Return the files of a sample, without Python's caches, the data of its nodes, and pages."""
    files = sorted(path.rglob("*")) if path.is_dir() else [path]
    left_out = re.compile(r"__pycache__|/nodes/[^/]+/(data|home)/|\.html$")
    return [each for each in files if each.is_file() and not left_out.search(each.as_posix())]


def fields_of(sample):
    """Return what a sample shows: its kinds of file, their fields, and the old names in its code."""
    found = set()
    for file in sample.files:
        name = f"{sample.kind} {_kind_of_file(sample, file)}"
        found.add(name)
        if file.suffix == ".py":
            names = EARLIER_NAMES.findall(file.read_text(encoding="utf-8"))
            found |= {f"{name} {each.split()[-1]}" for each in names}
        for document in _documents(file):
            found |= {f"{name} {field}" for field in _fields(document)}
            if file.name == "run.json" and (document.get("outcome") or {}).get("trace"):
                spec = document["spec"]  # what a seed gives is stored data too
                found.add(f"trace {spec['system']} {bool(spec.get('bugs'))} {spec.get('mix')}")
    return found


def _kind_of_file(sample, file):
    if file == sample.path:
        return ""
    place = file.relative_to(sample.path)
    is_named_by_user = "code" in place.parts or "sources" in place.parts or re.search(r"\d", file.name)
    return f"{place.parts[0]}/*{file.suffix}" if is_named_by_user else file.name


def _documents(file):
    if file.suffix == ".toml":
        return [tomllib.loads(file.read_text(encoding="utf-8"))]
    if file.suffix == ".jsonl":
        return [json.loads(line) for line in file.read_bytes().splitlines()]
    return [json.loads(file.read_bytes())] if file.suffix == ".json" else []


def _fields(value, path=()):
    if isinstance(value, list):
        return {field for each in value for field in _fields(each, path)}
    if not isinstance(value, dict) or len(path) == DEPTH:
        is_telling = path and path[-1] in TELLING_VALUES and len(path) <= 3 and "value" not in path
        return {".".join(path) + (f"={value}" if is_telling else "")}
    # Other keys are data: the names of nodes, files, keys or findings.
    named = [(key if re.fullmatch(r"[a-z_-]+", key) else "*", each) for key, each in value.items()]
    return {".".join(path)}.union(*(_fields(each, (*path, key)) for key, each in named))


def new_samples(folder, known):
    """Choose few and small samples that have all fields of a folder which `known` lacks, and add those."""
    candidates = [(sample, fields_of(sample)) for sample in samples_in(folder)]
    sizes = {sample.path: _packed_size(sample) for sample, _ in candidates}

    def gain(candidate):
        sample, fields = candidate
        return len(fields - known) / sizes[sample.path]

    chosen = []
    while candidates and gain(best := max(candidates, key=gain)):
        chosen.append(best[0])
        known.update(best[1])
    return chosen


def _packed_size(sample):
    return len(zlib.compress(b"".join(file.read_bytes() for file in sample.files), 1))


def pack(samples, folder, archive):
    """Write samples into an archive, with the histories and the code that they name."""
    files = {file for sample in samples for file in sample.files}
    files |= {history_of(sample.path) for sample in samples if sample.kind == "certificate"}
    for file in [each for each in files if each.name in ("run.json", "test.json") or each.suffix == ".toml"]:
        for named in re.findall(r"\b(?:examples|adapters|project)/[\w.]+", file.read_text(encoding="utf-8")):
            files.update(_files(folder / named))
    if any(sample.kind == "adapter" for sample in samples):
        files.update(_files(folder / "adapters"))
    with tarfile.open(archive, "w:xz", preset=9) as packed:
        for file in sorted(files):
            packed.add(file, file.relative_to(folder), filter=_anonymous)


def _anonymous(entry):
    entry.uid = entry.gid = 0
    entry.uname = entry.gname = ""
    return entry
