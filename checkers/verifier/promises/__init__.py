"""Independent re-checks of promises: one module per promise, each written from its definition."""
