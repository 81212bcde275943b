"""When a simulated run's failure became inevitable: the same beginning, with other luck from there on."""
