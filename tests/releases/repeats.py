"""Finds the answers of releases that repeat a later release's command on identical files.

    python -m tests.releases.repeats

writes them to `repeats.json`, as `make release` does. Unpacking all samples takes too long for each
collection of the tests. Only the files that a command names are compared, so the night still asks these too.
"""

import json
import tarfile
from fnmatch import filter as matching
from hashlib import sha256
from pathlib import Path

from tests.releases.records import recorded

HERE = Path(__file__).parent
FILE = HERE / "repeats.json"


def _digests(release):
    with tarfile.open(HERE / release / "samples.tar.xz") as samples:
        files = (member for member in samples if member.isfile())
        return {
            file.name.removeprefix("./"): sha256(samples.extractfile(file).read()).digest() for file in files
        }


def _files_named(command, digests):
    words = [
        part.removeprefix("./").partition(":")[0] for word in command.split() for part in word.split(",")
    ]
    if command.startswith("run ") and "--store" in words:  # it only writes there
        del words[words.index("--store") + 1]
    patterns = [pattern for word in words[1:] for pattern in (word, f"{word}/*")]
    patterns += [word.replace("latest", "2*") + "/*" for word in words if word.endswith("latest")]
    return frozenset(digests[name] for pattern in patterns for name in matching(digests, pattern))


def find_repeats():
    """Return, for each release, the numbers of its answers that another release has too, on the same files.

    The answer has to be the same as well, or else the two would promise different things.
    """
    seen = set()
    repeats = {}
    for release in sorted((file.parent.name for file in HERE.glob("*/answers.json")), reverse=True):
        digests = _digests(release)
        repeats[release] = []
        for number, (command, answer) in enumerate(recorded(release, "answers").items()):
            case = command, _files_named(command, digests), json.dumps(answer, sort_keys=True)
            if case in seen:
                repeats[release].append(number)
            seen.add(case)
    return repeats


def write_repeats():
    lines = ",\n".join(f'"{release}": {numbers}' for release, numbers in find_repeats().items())
    FILE.write_text(f"{{\n{lines}\n}}\n", encoding="utf-8")


if __name__ == "__main__":
    write_repeats()
