"""Writes the parts of the manual that come from the product. `docs/update.py` is its command.

outputs.py    runs the commands that a page shows, and takes its pictures
commands.py   docs/reference/commands/, from `--help`
api.py        docs/reference/api/, from docstrings
catalog.py    docs/reference/catalog/, from what is registered
markdown.py   what the last three share
"""
