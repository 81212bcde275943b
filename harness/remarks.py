"""The classes of remarks, the extra sentences that are printed below a verdict.

Whether a remark is shown depends only on its class, never on its text. The module is in the lowest package,
since the readers of histories make remarks too.
"""


class Aside(str):
    """A remark that only `--verbose` and the pages show, because it is minor or a row says the same."""

    __slots__ = ()


class Caveat(str):
    """A remark that says what was not tested or not checked. It is always shown below a VALID verdict."""

    __slots__ = ()


class Alarm(Caveat):
    """A remark on what may be a bug, or may hide one. Searches and campaigns repeat it in their verdicts."""

    __slots__ = ()


REMARK_KINDS: dict[str, type[str]] = {"asides": Aside, "caveats": Caveat, "alarms": Alarm}
"""The classes of remarks, by the key under which a verdict's JSON lists the indices of such remarks."""
