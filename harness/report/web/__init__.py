"""The web pages of a store, served over HTTP or exported as files.

Pages are single files that load nothing. Charts are drawn in the browser from embedded columns, so they
follow the filters. `serve` answers only for runs in the index and, on loopback, only to loopback names.
"""
