#!/usr/bin/env python3
"""The lockstep store, which now answers before its record is synced."""

import lockstep_store

lockstep_store.main(waits=False)
