"""Machines of one campaign must have the same code, whatever else ran on them."""

import pytest

from splitbrain.campaign.code import code_digest


@pytest.mark.slow
def test_the_digest_follows_the_source_and_not_what_pytest_has_cached(tmp_path):
    package = tmp_path / "mine"
    (package / "__pycache__").mkdir(parents=True)
    source = package / "__init__.py"
    source.write_text("A = 1\n")
    before = code_digest([source])
    (package / "__pycache__/__init__.cpython-311-pytest-9.2.0.pyc").write_bytes(b"cached")
    assert code_digest([source]) == before
    source.write_text("A = 2\n")
    assert code_digest([source]) != before
