"""Which values are known to be harmless, and how the others are masked."""

import pytest

from splitbrain.spec.harmless import Vocabulary
from splitbrain.spec.withholding import Withholding
from splitbrain.store.withheld import Withheld
from splitbrain.support.user_secrets import Secrets

SOURCE = b'words = ("read-committed", "http", "a", "b", "c", f"-Xmx{size}m", "vm.args", "tiger")'
VOCABULARY = Vocabulary([SOURCE], own=["10.0.0.1", "/runs/7/n1/home"])


def secrets_of(variables, shared=()):
    secrets = Secrets()
    secrets.add_variables(variables)
    Withholding(secrets, shared, stays_with_checkout=False).add_variables(variables, VOCABULARY)
    return secrets


@pytest.mark.parametrize(
    "value",
    [
        *("", "OFF", "8080", "0.25", "1048576", "30000000", "512mb", "-Xmx256m", "read-committed"),
        *("http://10.0.0.1:2379", "/runs/7/n1/home/vm.args", "/usr/bin:/bin"),
    ],
)
def test_a_harmless_value_is_passed_on(value):
    assert VOCABULARY.unknown_words(value) == []


@pytest.mark.parametrize(
    "value",
    [
        *("hunter", "a1b2c3", "739204", "1234 5678 9012", "10.0.0.17", "!#$%^*~", "commit"),
        *("/runs/7/n1/home/x9Yz", "/usr/x9Yz", "http://10.0.0.1/x9Yz"),
    ],
)
def test_any_other_is_withheld(value):
    assert VOCABULARY.unknown_words(value)


@pytest.mark.parametrize("level", ["info", "warning"])
def test_a_withheld_word_blanks_out_no_log_and_is_not_called_masked(level):
    secrets = secrets_of({"LEVEL": level})
    masked = secrets.mask(f"{level} started with LEVEL={level}")
    assert masked == f"{level} started with LEVEL=[secret LEVEL]"
    secrets.note_left(masked.encode())
    said = " ".join(Withheld().add(secrets).sentences())
    assert ("Masked" in said, "--share LEVEL" in said, "not taken out in all places" in said) == (
        False,
        True,
        True,
    )


def test_the_name_of_a_secret_overrules_the_source_and_the_user():
    assert secrets_of({"DB_PASSWORD": "tiger", "ZONE": "x9Yz"}, ["DB_PASSWORD", "ZONE"]).withheld == {
        ("DB_PASSWORD", "tiger")
    }


@pytest.mark.parametrize(
    "text",
    [
        *(
            "host=db password=x9Yz-77q user=a",
            "host=db password='x9Yz-77q'",
            "Server=db;Pwd={x9Yz-77q};Uid=a",
        ),
        *(
            "jdbc:mysql://db?user=a&password=x9Yz-77q",
            "app:x9Yz-77q@tcp(db)/a",
            "jdbc:oracle:thin:a/x9Yz-77q@db",
        ),
    ],
)
def test_a_password_in_a_connection_string_is_known_by_its_place(text):
    assert secrets_of({"DB": text}, ["DB"]).mask("refused x9Yz-77q") == "refused [secret DB]"
