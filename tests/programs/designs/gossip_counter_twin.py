#!/usr/bin/env python3
"""Runs the twin of the gossiping counter as a Maelstrom node."""

from gossip_counter import Bad

Bad().run()
