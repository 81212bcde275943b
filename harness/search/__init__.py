"""The search for failures: generates cases from seeds, simulates them, and tallies the results."""
