"""From a seed to a case: operations, faults, latencies."""
