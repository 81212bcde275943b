"""Describes what the installed splitbrain offers: subcommands, flags, registered names and Python names.

`add.py` runs this file with a release's interpreter to record its interface, and the tests call the same
functions on today's code. So it may use only what every release has.
"""

import ast
import importlib
import inspect
import json
import pkgutil
import re
import sys
from enum import EnumType
from importlib.metadata import distribution
from pathlib import Path
from types import MethodType

import click

POSITIONAL = (inspect.Parameter.POSITIONAL_ONLY, inspect.Parameter.POSITIONAL_OR_KEYWORD)
VARIADIC = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD)
IMPORT = re.compile(r"^\s*(from splitbrain[\w.]* import (?:\([^)]*\)|.*))", re.MULTILINE)
MENTION = re.compile(r"`(splitbrain(?:\.\w+)+)")


def commands(command=None, words="splitbrain"):
    """Return the flags of each subcommand, with the values that a flag takes if there are only a few."""
    command = command or importlib.import_module("splitbrain.cli").command
    found = {
        words: {
            flag: sorted(map(str, getattr(parameter.type, "choices", ())))
            for parameter in command.params
            if isinstance(parameter, click.Option)
            for flag in (*parameter.opts, *parameter.secondary_opts)
        }
    }
    if isinstance(command, click.Group):
        context = click.Context(command)
        for name in command.list_commands(context):
            found |= commands(command.get_command(context, name), f"{words} {name}")
    return found


def registered():
    """Return the names of systems, workloads and so on, each with the class that it stands for."""
    found = {}
    for point in distribution("splitbrain").entry_points:
        if point.group.startswith("splitbrain."):
            found.setdefault(point.group.removeprefix("splitbrain."), {})[point.name] = point.value
    return found


def exported():
    """Yield "module:name" for each entry of an `__all__`."""
    root = importlib.import_module("splitbrain")
    packages = [each.name for each in pkgutil.walk_packages(root.__path__, "splitbrain.") if each.ispkg]
    for package in ("splitbrain", *packages):
        for name in getattr(importlib.import_module(package), "__all__", ()):
            yield f"{package}:{name}"


def documented(source):
    """Yield "module:name" for what the README, the pages and the examples import or mention."""
    for file in (source / "README.md", *source.glob("docs/**/*.md"), *source.glob("docs/**/*.py")):
        if file.parent.name == "generate":  # it writes the manual, and is no example
            continue
        text = file.read_text(encoding="utf-8")
        for statement in IMPORT.findall(text):
            [parsed] = ast.parse(statement).body
            yield from (f"{parsed.module}:{each.name}" for each in parsed.names)
        for dotted in MENTION.findall(text):
            name = ":".join(dotted.rsplit(".", 1))
            try:
                find(name)
            except (ImportError, AttributeError):
                continue  # a file or an entry point group
            yield name


def find(name):
    """Do what `from module import name` does for "module:name"."""
    module, _, attribute = name.partition(":")
    return getattr(__import__(module, fromlist=[attribute]), attribute)


def describe(value):
    """Return how a value is called and, of a class, its public attributes and how its methods are called."""
    if not callable(value) or not getattr(value, "__module__", "").startswith("splitbrain"):
        return {}
    # From Python 3.12 on, the signature of an enum no longer shows all calls that it takes.
    called = MethodType(EnumType.__call__, value) if isinstance(value, EnumType) else value
    described = {"": parameters(called)}
    if inspect.isclass(value):
        ours = [base for base in value.__mro__ if base.__module__.startswith("splitbrain")]
        names = {name for base in ours for name in (*vars(base), *vars(base).get("__annotations__", ()))}
        for name in sorted(name for name in names if not name.startswith("_")):
            member = getattr(value, name, None)
            described[name] = parameters(member) if inspect.isroutine(member) else None
    return described


def parameters(function):
    """Return a signature in short: "a, b=, *, c=, **rest". None if there is none to be had."""
    try:
        found = inspect.signature(function).parameters.values()
    except (TypeError, ValueError):
        return None
    words = []
    for each in found:
        if each.kind is each.KEYWORD_ONLY and not any(word.startswith("*") for word in words):
            words.append("*")
        stars = {each.VAR_POSITIONAL: "*", each.VAR_KEYWORD: "**"}.get(each.kind, "")
        words.append(f"{stars}{each.name}{'' if each.default is each.empty else '='}")
    return ", ".join(words)


def accepts(now, then):
    """Tell whether each call that fitted the signature `then` fits the signature `now`."""
    if then is None or now is None:
        return then is None
    old = _signature(then)
    new = _signature(now)
    given = [each for each in old.parameters.values() if each.kind not in VARIADIC]
    by_place = [each.name for each in given if each.kind in POSITIONAL]
    by_name = {each.name: each.name for each in given if each.name not in by_place}
    try:
        new.bind(**{each.name: None for each in given if each.default is each.empty})
        new.bind(**{each.name: None for each in given})
        bound = new.bind(*by_place, **by_name).arguments
    except TypeError:
        return False
    return all(bound.get(name) == name for name in by_place if name in new.parameters)


def _signature(text):
    return inspect.signature(eval(f"lambda {text.replace('=', '=None')}: None"))


if __name__ == "__main__":
    names = sorted({*exported(), *documented(Path(sys.argv[1]))})
    json.dump(
        {
            "version": importlib.import_module("splitbrain").__version__,
            "commands": commands(),
            "registered": registered(),
            "python": {name: describe(find(name)) for name in names},
        },
        sys.stdout,
    )
