#!/usr/bin/env python3
"""A broadcast node that keeps its peers in a set, and tells only one of them."""

import gossip

gossip.main(fan_out=1)
