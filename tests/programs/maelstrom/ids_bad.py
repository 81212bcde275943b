#!/usr/bin/env python3
"""The same IDs, from a node that doesn't count its starts."""

import ids

ids.main(start=1)
