"""What is left of a secret in a shortened text is masked, and what only resembles it is not."""

import ast
import json
import re
from base64 import b64encode
from binascii import hexlify
from pathlib import Path
from random import Random
from string import ascii_letters, digits

import pytest

from splitbrain.checkers.values import show
from splitbrain.report.text import shorten, wrap
from splitbrain.store.findings.crashes import cause_of
from splitbrain.support.finding_ids import signature_digest
from splitbrain.support.user_secrets import Secrets
from splitbrain.systems.shortening import beginning_of, end_of


def withholding(value, words):
    secrets = Secrets()
    secrets.withhold("value", value, [value], words, is_secret=False)
    return secrets


@pytest.mark.parametrize("length", [40, 320, 2000])
def test_no_part_outlasts_any_way_of_shortening(length):
    value = "".join(Random(length).choices(ascii_letters + digits, k=length))
    secrets = withholding(value, [value])
    line = f"refused {value}"
    texts = [f"{line[:16]}.", f"{line[:-1]}, twice", f"output: {line[-8:]}", shorten(line[:-3], 36) + "."]
    for text in [*texts, *map(json.dumps, texts)]:
        masked = secrets.mask(text)
        assert [value[at : at + 8] for at in range(length - 7) if value[at : at + 8] in masked] == []


def test_half_of_a_passphrase_is_masked():
    words = "velvet walrus hums nine kumquats daily"
    assert withholding(words, words.split()).mask(f"not {words[:28]}.") == "not [secret value]."
    assert withholding(words, words.split()).mask("refused velvet walrus") == "refused [secret value]"


@pytest.mark.parametrize(
    ("value", "word", "text"),
    [
        ("/home/somebody/a-long-project/Xk39aa", "Xk39aa", "in /home/somebody/a-long-project/ today"),
        ("read-write-splitting", "read-write-splitting", '"workload": "read-write"'),
        ("2027-01-10T09-54-db", "2027-01-10T09-54-db", '"started": "2027-01-10T09:54:19"'),
    ],
)
def test_a_harmless_part_stays(value, word, text):
    assert withholding(value, [word]).mask(text) == text


SECRETS = ["QXJZ7KVW9PMY3BGT5DNC8HFL2RQZXJ4WKV6MPY", "QUIVVY WUZZ JYX KVYZZ MYP", "Q@JZ!WX9", "QJ7W9K"]
"""They have no character of the texts around them, so any that is left shows."""


def left_of(secret, text):
    secrets = Secrets()
    secrets.add("token", secret)
    return set(re.sub(r"\\u2026|\[secret .*?]", "", secrets.mask(text))) & set(secret) - {" "}


@pytest.mark.parametrize("secret", SECRETS)
def test_not_one_character_outlasts_a_cut_of_ours_wherever_it_falls(secret):
    line = f"refused -p{secret}, as before"
    for most in range(2, len(line)):
        cut = [beginning_of(line, most), end_of(line, most), shorten(line, most)]
        twice = [end_of(cut[0], size) for size in range(2, most)]
        for text in [*cut, *twice, *map(json.dumps, [*cut, *twice])]:
            assert not left_of(secret, text), text
    for padding in range(60):
        assert not left_of(secret, show("." * padding + secret + "." * 200).partition(" (")[0])


@pytest.mark.parametrize("encode", [b64encode, hexlify])
def test_nor_does_any_part_of_an_encoded_secret(encode):
    secrets = Secrets()
    secrets.add("token", secret := SECRETS[0] + "R")
    encoded = encode(secret.encode()).decode()
    for most in range(1, len(encoded)):
        assert secrets.mask(beginning_of(f"({encoded}", most + 1)) == "(…"
        assert secrets.mask(end_of(f"{encoded})", most + 1)) == "…)"


@pytest.mark.parametrize("secret", SECRETS)
def test_a_secret_that_a_report_has_wrapped_is_masked(secret):
    for width in range(12, 60):
        assert not left_of(secret, "\n".join(wrap(f"it was refused {secret} again", width, "  ")))


@pytest.mark.parametrize("secret", ["QXJZ+KV9W/PMYBG+T5DNC", "Q@JZ!WX9"])
def test_the_signature_of_a_crash_keeps_no_part(secret):
    shape = cause_of("exit code 1", f"error: refused {secret} again").shape
    assert secret[:4] in shape
    assert not left_of(secret, shape)


def test_a_crash_with_a_long_message_keeps_the_id_that_it_had_without_the_mark():
    shape = cause_of("exit code 1", "error: " + "refused. " * 100).shape
    assert shape.endswith("…")
    unmarked = shape.removesuffix("…").removesuffix(".")
    assert signature_digest(shape, without_faults=False) == signature_digest(unmarked, without_faults=False)


def test_a_match_by_chance_leaves_no_placeholder_and_breaks_no_escape():
    secrets = Secrets()
    secrets.add("token", "e9Xk39aaQ1")
    assert secrets.mask("refused by the se…") == "refused by the s…"
    assert secrets.mask(json.dumps("café…")) == json.dumps("café…")
    assert secrets.mask("SELECT the … FROM") == "SELECT the … FROM"


CUTS_OF_NO_PRINTED_TEXT = {
    "harness/analysis/shown_reading.py",  # the user's own file, which is checked where it lies
    "harness/backends/hosts/bundle.py",  # these three search a text, and keep none of it
    "harness/judging/signatures.py",
    "harness/plugins/local_files.py",
    "harness/store/findings/configuration.py",  # the name of a test
    "harness/report/web/export.py",  # the name of a page
    "harness/support/user_secrets.py",
    "harness/report/narrative/values.py",  # these two mark their cuts themselves
    "checkers/verifier/models/steps.py",
}


def test_no_text_is_shortened_without_the_mark():
    top = Path(__file__).parents[2]
    limit = re.compile(r"^(?!.*(DIGEST|HASH)).*CHAR(ACTER)?S")
    cutting = {
        file.relative_to(top).as_posix()
        for folder in ("harness", "systems", "checkers")
        for file in (top / folder).rglob("*.py")
        if "CHAR" in (source := file.read_text(encoding="utf-8"))
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.Slice) and limit.match(ast.unparse(node))
    }
    assert cutting == CUTS_OF_NO_PRINTED_TEXT
