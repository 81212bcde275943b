"""General linearizability searches, which work for any model."""
