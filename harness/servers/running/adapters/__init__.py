"""Versions of the built-in adapters for a system that is already running, tested with `--at`.

`ADAPTERS` in `running/system.py` lists them.
"""
