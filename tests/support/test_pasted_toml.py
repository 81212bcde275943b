"""What was pasted around TOML goes, and its strings stay as they are."""

import pytest

from splitbrain.support.pasted_toml import without_paste_marks


@pytest.mark.parametrize("string", ['"a\\"\xa0b"', "'a\xa0b'", '"""\n```\n\xa0"""', "'''\n```\n\xa0'''"])
def test_a_string_keeps_its_no_break_spaces_and_fences(string):
    assert without_paste_marks(f"```\nx\xa0= {string}\n") == f"   \nx = {string}\n"


@pytest.mark.parametrize("opening", ['"', "'", '"""', "'''"])
def test_a_string_without_an_end_is_not_scanned_again(opening):
    """Scanning it again from each of its quotes would take quadratic time."""
    text = f"x = {opening}a\xa0b"
    assert without_paste_marks(text) == text
