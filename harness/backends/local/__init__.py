"""The local backend: one process per node under a supervisor, and a proxy on every directed link."""
