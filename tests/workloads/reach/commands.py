"""Projects whose commands pass or fail. What a command can find is up to its author."""

from .stores import AbortedError, Store, under

OPTIONS = {"nodes": ["n1"], "patience": 25.0}
COMMANDS = [["n1", "main/parallel_driver_use"], ["n1", "main/finally_check"]]
BY_WORKLOAD = {
    "health": OPTIONS,
    "load": OPTIONS | {"check": True},
    "test-commands": OPTIONS | {"commands": COMMANDS},
}


@under("health", "load", "test-commands")
class Project(Store):
    defaults = {"rate": 10, "workload_options": BY_WORKLOAD}

    def passes(self, _command, node):
        return node

    def fails(self, _command, _node):
        raise AbortedError

    health = load = check = run = passes

    def __getattr__(self, name):
        if name == "finally":  # a keyword
            return self.check
        raise AttributeError(name)


@under("health", "load", "test-commands", has="a service that stays unhealthy")
class StaysUnhealthy(Project):
    health = Project.fails


@under("load", "test-commands", has="a failing check")
class FailsItsCheck(Project):
    check = Project.fails


@under("test-commands", has="a failing driver")
class FailsItsDriver(Project):
    run = Project.fails
