"""The built-in adapters on a running system. `ADAPTERS` in `running/system.py` lists them."""
