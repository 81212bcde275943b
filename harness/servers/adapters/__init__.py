"""Adapters for well-known servers, registered under the entry point group `splitbrain.servers`.

The heading of each module lists some runs with their usual verdicts. The manual's catalog shows them, and
`tests/cli/test_databases.py` tries them on the real servers.
"""
