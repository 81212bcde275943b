"""Which commit of a system brought a failure that a replay file shows, even if it shows only sometimes."""
