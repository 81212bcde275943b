#!/usr/bin/env python3
"""The same counter, which now takes a peer's counts even if its own are newer."""

import asyncio

import counter

asyncio.run(counter.main(merge=lambda mine, theirs: theirs))
