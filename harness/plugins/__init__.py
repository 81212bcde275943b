"""User code: finding it by name, loading its files, deciding whether to trust it, and its git revision."""
