"""Code shared by `run --at` and `splitbrain sql`: connecting to SQL servers, and checking for risks."""
