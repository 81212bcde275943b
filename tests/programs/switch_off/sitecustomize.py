"""Replaces one function of splitbrain in each process of a command. `test_excuses.py` says which."""

import os
from operator import attrgetter
from pkgutil import resolve_name

module, _, name = os.environ["SWITCHED_OFF"].partition(":")
function = attrgetter(name)(resolve_name(f"splitbrain.{module}"))
# Other modules have imported the function by now, so its code is replaced, and not its name.
function.__code__ = eval(f"lambda *given, **named: {os.environ['RETURNS']}").__code__
