"""Lets classes that kept their name also take the arguments, and have the members, of earlier releases.

The import hook calls each function with its module (`moved.AMENDED`). The classes themselves, and so their
types and their documentation, know only today's form.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import contextmanager
from functools import wraps
from importlib import import_module
from operator import attrgetter
from typing import Any

from .forwarding import deprecated, on_subclass

EVIDENCE = {"bites": "took_effect", "heals": "has_ended"}
"""The old and the new names of two fields of `Injection`."""

DISCIPLINES = {
    "Counter": "counter",
    "Mutex": "mutex",
    "ReentrantLock": "",
    "FencedLock": "",
    "FifoQueue": "fifo-queue",
    "Queue": "queue",
    "Stack": "stack",
    "PriorityQueue": "priority-queue",
    "Set": "set",
    "GrowSet": "grow-set",
}
"""The `discipline` of the built-in models that did not inherit it."""

VERSIONS = 13
"""The position of `versions` among the arguments of `History`, which was that of `functions`."""


def _parameters(cls: type, method: str) -> int:
    """Count the required arguments, other than `self`, of a method that the class itself defines."""
    function = vars(cls).get(method)
    code = getattr(function, "__code__", None)
    return 0 if code is None else code.co_argcount - 1 - len(getattr(function, "__defaults__", None) or ())


def _also_takes(cls: Any, method: str, is_old: Any, old_form: Any, instead: str) -> None:
    """Let a constructor take the old arguments, which `old_form` turns into those of today.

    The class keeps the signature of today. `tests/releases` finds the other as its `_old_form`.
    """
    build = getattr(cls, method)

    @wraps(build)
    def build_either(first: Any, /, *arguments: Any, **named: Any) -> Any:
        if not is_old(arguments, named):
            return build(first, *arguments, **named)
        deprecated(f"This form of {cls.__name__}(...)", instead)
        arguments, named = old_form(*arguments, **named)
        return build(first, *arguments, **named)

    setattr(cls, method, build_either)
    cls._old_form = staticmethod(old_form)


def _begins_with_nodes(arguments: Any, named: Any) -> bool:
    """Return whether a call has the names of nodes where a `Cluster` belongs."""
    return type(arguments[0]) in (tuple, list) if arguments else "nodes" in named and "cluster" not in named


def _cluster(nodes: Any, roles: Any) -> Any:
    member = import_module("splitbrain.systems.contract").Member
    members = tuple(member(each, "server", "", {}) for each in nodes)
    return import_module("splitbrain.faults.targets").Cluster(members, tuple(roles))


def history(module: Any) -> None:
    """Accept `History(...)` without `versions`. That argument is a mapping, and `functions` never is."""

    def is_old(arguments: Any, _named: Any) -> bool:
        return len(arguments) > VERSIONS and not isinstance(arguments[VERSIONS], Mapping)

    def old_form(*arguments: Any, **named: Any) -> Any:
        return (*arguments[:VERSIONS], {}, *arguments[VERSIONS:]), named

    _also_takes(module.History, "__init__", is_old, old_form, "keywords from `functions` on")


def nemesis(module: Any) -> None:
    """Give `Nemesis` the members that became orders, or went to its `status` or to its callers."""

    def old(name: str, instead: str, member: Any) -> Any:
        def warning(*arguments: Any, **named: Any) -> Any:
            deprecated(f"Nemesis.{name}", instead)
            return member(*arguments, **named)

        return warning

    def idle_time() -> Any:
        return import_module("splitbrain.idle.waits")

    methods = {
        "add": ("deliver(AddFault(entry), now)", lambda self, entry: self.deliver(module.AddFault(entry), 0)),
        "end_all": ("deliver(EndAll(), now)", lambda self, now: self.deliver(module.EndAll(), now)),
        "lull": ("idle.waits.lull_of", lambda self, kinds: idle_time().lull_of(self.status, kinds)),
        "only_ending_until": (
            "idle.waits.only_ending_until",
            lambda self: idle_time().only_ending_until(self.status),
        ),
    }
    properties: dict[str, tuple[str, Any]] = {
        name: (f"status.{name}", attrgetter(f"status.{name}"))
        for name in ("active", "is_done", "records", "settled")
    }
    properties["only_waits_for_triggers"] = (
        "status.is_idle and not status.is_done",
        lambda self: self.status.is_idle and not self.status.is_done,
    )
    properties["entries"] = (
        "status.occurrences",
        lambda self: tuple(each.entry for each in self.status.occurrences.values()),
    )
    for name, (instead, member) in methods.items():
        setattr(module.Nemesis, name, old(name, instead, member))
    for name, (instead, member) in properties.items():
        setattr(module.Nemesis, name, property(old(name, instead, member)))


def models(module: Any) -> None:
    """Support `Model.discipline`, which named a model's data type and thereby its fast algorithm."""

    def name(cls: Any) -> None:
        if cls.__module__.startswith("splitbrain.") and cls.__name__ in DISCIPLINES:
            cls.discipline = DISCIPLINES[cls.__name__]
        elif cls.discipline != super(cls, cls).discipline and "fast" not in vars(cls):
            deprecated("Model.discipline", "Model.fast and Model.explained_by", stacklevel=5)
            cls.fast = cls.explained_by = ""  # the general search is right for any rules

    module.Model.discipline = ""
    on_subclass(module.Model, name)


def contract(module: Any) -> None:
    """Support `Node(name, peers, settings)`, and records that are values instead of text."""
    node, member = module.BaseNode, module.Member
    build = node.__init__

    def build_either(self: Any, *arguments: Any, **named: Any) -> None:
        if len(arguments) + len(named) == 3:
            build_old(self, *arguments, **named)
        else:
            build(self, *arguments, **named)

    def build_old(self: Any, name: str, peers: Any, settings: Any) -> None:
        members = [member(each, "server", "", settings) for each in (name, *peers)]
        build(self, members[0], members)

    def adapt(cls: Any) -> None:
        if _parameters(cls, "__init__") != 3 or cls.__module__.startswith("splitbrain."):
            return
        deprecated("Node.__init__(name, peers, settings)", "Node.__init__(me, members)", stacklevel=5)
        own = cls.__init__

        @wraps(own)
        def translated(self: Any, *arguments: Any, **named: Any) -> None:
            if arguments and isinstance(arguments[0], member):
                build(self, *arguments)
                arguments = (self.name, self.peers, self.settings)
            own(self, *arguments, **named)

        cls.__init__ = translated

    node.__init__ = build_either
    on_subclass(node, adapt)
    _old_records(module)


def _old_records(module: Any) -> None:
    def persist(cls: Any, *arguments: Any, **named: Any) -> Any:
        if len(arguments) == 3:
            return tuple.__new__(cls, arguments)
        return (
            persist_by_name(cls, *arguments, **named)
            if "type" in named
            else persist_old(cls, *arguments, **named)
        )

    def persist_old(cls: Any, id: int, record: Any) -> Any:  # noqa: A002  the name of the field
        kind = record.get("type") if isinstance(record, dict) else None
        return tuple.__new__(cls, (id, kind if isinstance(kind, str) else "record", json.dumps(record)))

    def replace(cls: Any, id: int, records: Any) -> Any:  # noqa: A002  as above
        texts = all(isinstance(each, str) for each in records)
        return tuple.__new__(cls, (id, records if texts else [json.dumps(each) for each in records]))

    persist_by_name = module.Persist.__new__
    module.Persist.__new__ = persist
    module.Replace.__new__ = replace


def client(module: Any) -> None:
    """Default `SessionClient` to key-value requests, which it always used to send."""
    build = module.SessionClient.__init__

    def build_either(  # noqa: PLR0917  as the class
        self: Any, name: str, nodes: Any, preferred: str, settings: Any, requests: Any = None
    ) -> None:
        requests = requests or import_module("splitbrain.systems.key_value").KeyValueRequests()
        build(self, name, nodes, preferred, settings, requests)

    module.SessionClient.__init__ = build_either


def reference_system(module: Any) -> None:
    """Honour `node` and similar attributes in subclasses, or the built-in node would be tested instead."""
    old_systems = import_module(f"{__package__}.old_systems")
    system = vars(module).get("RaftSystem") or module.KvSystem
    old_systems.add_old_attributes(system)
    on_subclass(system, old_systems.take_old_attributes)


def faults(module: Any) -> None:
    """Support faults that count lost nodes, check their own parameters and name their backends."""
    draw = module.Draw.__new__
    build = module.Injection.__init__
    check_usable = module.check_usable
    # Unlike the tuple itself, an instance of a subclass can have a further attribute.
    counted = type("Draw", (module.Draw,), {"__reduce__": lambda each: (module.Draw, (*each, each.lost))})

    def draw_either(cls: Any, target: Any, parameters: Any, lost: int = 0) -> Any:
        if not lost:
            return draw(cls, target, parameters)
        drawn = draw(counted, target, parameters)
        drawn.lost = lost  # informational: a fault's cost now follows from its actions
        return drawn

    def old_room(nodes: Any, roles: Any, spare: int, turn: int, clock_bound: float = 0.0) -> Any:
        return (_cluster(nodes, roles), "", tuple(nodes), spare, turn, clock_bound, spare >= len(nodes)), {}

    def build_either(self: Any, *arguments: Any, **named: Any) -> None:
        old_order = ("nodes", "lost", "begin", "end", "bites", "heals")
        # A call has the old order if it names the action that followed its positional arguments there.
        names_next = len(arguments) in (2, 3) and old_order[len(arguments)] in named
        if names_next or (len(arguments) > 3 and isinstance(arguments[3], tuple | list)):
            named |= dict(zip(old_order, arguments, strict=False))
            arguments = ()
        build(self, *arguments, **{EVIDENCE.get(name, name): value for name, value in named.items()})

    def check_backends(name: str, fault: Any, backend: str, *rest: Any, **named: Any) -> None:
        if fault.backends is not None and backend not in fault.backends:
            where = " or --on ".join(fault.backends)
            raise module.UsageError(f"The fault {name} is not available on {backend}; use --on {where}.")
        check_usable(name, fault, backend, *rest, **named)

    module.Draw.__new__ = draw_either
    module.Draw.lost = 0
    _also_takes(module.Room, "__new__", _begins_with_nodes, old_room, "Room(cluster, aim, nodes, ...)")
    module.Injection.__init__ = build_either
    for old, new in EVIDENCE.items():
        setattr(module.Injection, old, property(attrgetter(new)))
    module.Room.roles = property(attrgetter("cluster.leaders"))
    module.Fault.backends = None
    module.check_usable = check_backends
    _old_checks(module.Fault)


def _old_checks(fault: Any) -> None:
    check = fault.check

    def check_either(self: Any, entry: Any, *arguments: Any, **named: Any) -> None:
        if len(arguments) + len(named) == 2:
            import_module(f"{__package__}.old_names").only_parameters(entry, ())
        else:
            check(self, entry, *arguments, **named)

    def adapt(cls: Any) -> None:
        if _parameters(cls, "check") != 3:
            return
        deprecated("Fault.check(entry, nodes, roles)", "Fault.check(entry, cluster)", stacklevel=5)
        own = cls.check

        def translated(self: Any, entry: Any, *arguments: Any, **named: Any) -> None:
            if len(arguments) == 1 and not named:
                arguments = (arguments[0].nodes, arguments[0].leaders)
            own(self, entry, *arguments, **named)

        cls.check = translated
        cls.with_parameters = lambda self, _entry: self  # it reads them from the entry

    fault.check = check_either
    on_subclass(fault, adapt)


def targets(module: Any) -> None:
    """Support the old `ClusterView`, with one node per role and the `noter` of a trigger."""

    def roles(view: Any) -> dict[str, str | None]:
        return {kind: next(iter(view.leading.get(kind, ())), None) for kind in view.cluster.leaders}

    def old_view(  # noqa: PLR0917  as the class
        nodes: Any,
        roles: Any = None,
        down: Any = frozenset(),
        paused: Any = frozenset(),
        noter: str | None = None,
        hit: Any = frozenset(),
        clock_bound: float = 0.0,
    ) -> Any:
        leading = {kind: (node,) if node else () for kind, node in (roles or {}).items()}
        return (_cluster(nodes, leading), leading, down, paused, noter, hit, clock_bound), {}

    _also_takes(module.ClusterView, "__init__", _begins_with_nodes, old_view, "ClusterView(cluster, leading)")
    module.ClusterView.roles = property(roles)
    module.ClusterView.noter = property(attrgetter("triggered"))


def hazards(module: Any) -> None:
    """Support the methods that `Inspection` had before its questions returned answers."""

    def note(inspection: Any, hazard: str, answer: Any) -> None:
        if isinstance(answer, module.Present):
            inspection.found(hazard, answer.harm)

    @contextmanager
    def looking_for(inspection: Any, hazard: str, what: str) -> Any:
        try:
            yield
        except Exception as error:  # noqa: BLE001  of any client library
            unknown = module.Unknown(str(error))
            (inspection.rule_out if hazard in module.LASTING else inspection.look_for)(
                hazard, what, lambda: unknown
            )

    def check_connections(inspection: Any, free: int, limit: str) -> None:
        note(inspection, module.CONNECTIONS, inspection.lack_of_connections(free, limit))

    def check_room(inspection: Any, hazard: str, free: int, limit: str, harm: str) -> None:
        note(inspection, hazard, inspection.lack_of_room(free, limit, harm))

    module.LASTING = (module.PUBLICATION, module.OBJECT_LOCK)
    for method in (looking_for, check_connections, check_room):
        setattr(module.Inspection, method.__name__, method)
