"""The kinds of remark below a verdict. Its kind decides when a remark is shown, and its words never do.

The module is in the lowest package, since the readers of histories make remarks too.
"""


class Aside(str):
    """A remark that may explain an unknown verdict. With any other, only `--verbose` shows it."""

    __slots__ = ()


class Caveat(str):
    """A remark on something that was not tested or not checked. A pass shows each of them."""

    __slots__ = ()


class Alarm(Caveat):
    """A remark on what may be a bug, or may hide one. Searches and campaigns repeat it in their verdicts."""

    __slots__ = ()
