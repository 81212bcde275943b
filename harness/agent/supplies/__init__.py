"""Equips a remote host before its nodes start. `backends/hosts/supplier.py` is the controller's side.

depot.py      the orders, and their answers
bundle.py     the uploaded files: kept by their digests, and laid out anew for each run
packages.py   installs what the host lacks, if the user has asked for that
fit.py        why an uploaded program can't run here
"""
