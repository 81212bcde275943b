"""What `run --at` and `splitbrain sql` both know of an SQL server: how to connect, and its hazards."""
