"""Faults, fault plans, and the nemesis that executes them."""

from ..backends.base import CLIENTS, ClearLinks, LinkPolicy, SetLinks
from .base import Draw, Fault, Injection
from .evidence import Evidence, links_alive, links_silent
from .kinds.network import LinkFault
from .targets import leader

__all__ = [
    "CLIENTS",
    "ClearLinks",
    "Draw",
    "Evidence",
    "Fault",
    "Injection",
    "LinkFault",
    "LinkPolicy",
    "SetLinks",
    "leader",
    "links_alive",
    "links_silent",
]
