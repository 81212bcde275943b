"""Write a fault of your own. docs/examples/reconfigure.py is a complete example.

A fault is a subclass of `Fault`, and its parameters are the fields of a dataclass. It does nothing to the
cluster itself. Its method `begin` returns `in_steps(...)`, with steps that call your adapter, run a command,
cut nodes off, or kill them. splitbrain takes the steps, so it can always undo them, even after an error. To
choose each action and its evidence yourself, return an `Injection`, as docs/examples/freeze_leader.py does.

If your fault only changes what happens to messages, subclass `LinkFault` instead. Return something like
`LinkPolicy(delay=0.3, loss=0.1)` from its method `policy`.

To use your fault, give its file and class in place of a fault's name, as in `--faults kill,./mine.py:Mine`.

For maintainers: this package also has fault plans, and the nemesis that executes them. Jepsen mixes faults
into the operation generator. Here the plan is separate data, so that it can be shrunk and replayed. Faults
don't declare which nodes they make unavailable: `judging/rules/healthy_spans.py` derives that from their
actions.
"""

from ..backends.base import CLIENTS, Call, ClearLinks, Kill, LinkPolicy, MayExit, Pause, SetLinks
from .base import Draw, Fault, Injection
from .evidence import Evidence, links_alive, links_silent
from .kinds.network import LinkFault
from .steps import Cut, Run, in_steps
from .targets import leader

__all__ = [
    "CLIENTS",
    "Call",
    "ClearLinks",
    "Cut",
    "Draw",
    "Evidence",
    "Fault",
    "Injection",
    "Kill",
    "LinkFault",
    "LinkPolicy",
    "MayExit",
    "Pause",
    "Run",
    "SetLinks",
    "in_steps",
    "leader",
    "links_alive",
    "links_silent",
]
