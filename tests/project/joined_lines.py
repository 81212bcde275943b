"""Refuses lines that join two thoughts. `make lint` runs it, since ruff has no such rule.

It refuses `a, b = f(), g()` and `for x in xs if c else ()`. These assignments are one thought, and stay:

    old, self.new = self.new, []    a swap: one value reads what another part of the line assigns
    first, last = xs[0], xs[-1]     a pair: two parts of one object
    READ, WRITE, CAS = 0, 1, 2      constants that are numbered together
"""

import ast
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
FOLDERS = (
    "harness",
    "checkers",
    "histories",
    "systems",
    "tests",
    "benchmarks",
    "kernel_build",
    "docs/generate",
)
EMPTY = ("()", "[]", "{}")


def place_of(target):
    """Return the text of what an assignment changes. Two items of one container may be the same."""
    while isinstance(target, ast.Subscript):
        target = target.value
    return ast.unparse(target)


def is_swap(targets, values):
    for number, target in enumerate(targets):
        places = {place_of(part) for part in getattr(target, "elts", [target])}
        others = [*values[:number], *values[number + 1 :]]
        if any(ast.unparse(part) in places for value in others for part in ast.walk(value)):
            return True
    return False


def has_call(values):
    return any(isinstance(part, ast.Call) for value in values for part in ast.walk(value))


def is_pair(values):
    if len(values) != 2 or has_call(values):
        return False
    are_parts = all(isinstance(value, ast.Attribute | ast.Subscript) for value in values)
    if not are_parts:
        return False
    owners = {ast.unparse(value.value) for value in values}
    return len(owners) == 1 and owners != {"self"}


def are_constants(targets, values):
    return all(isinstance(target, ast.Name) and target.id.isupper() for target in targets) and not has_call(
        values
    )


def is_joined_assignment(node):
    match node:
        case ast.Assign(targets=[ast.Tuple(elts=targets)], value=ast.Tuple(elts=values)):
            if any(isinstance(part, ast.Starred) for part in (*targets, *values)):
                return False
            return not (is_swap(targets, values) or is_pair(values) or are_constants(targets, values))
    return False


def hides_a_condition(node):
    match node:
        case ast.For(iter=ast.IfExp() as choice) | ast.comprehension(iter=ast.IfExp() as choice):
            return ast.unparse(choice.body) in EMPTY or ast.unparse(choice.orelse) in EMPTY
    return False


def find_joined_lines(source):
    """Yield the number of each line that joins two thoughts, and what to do about it."""
    for node in ast.walk(ast.parse(source)):
        if is_joined_assignment(node):
            yield node.lineno, "give each assignment a line of its own"
        elif hides_a_condition(node):
            yield node.iter.lineno, "test the condition before the loop"


def main():
    complaints = [
        f"{path.relative_to(TOP)}:{line}: {advice}"
        for folder in FOLDERS
        for path in sorted((TOP / folder).rglob("*.py"))
        for line, advice in sorted(find_joined_lines(path.read_text(encoding="utf-8")))
    ]
    sys.exit("\n".join(complaints) or None)


if __name__ == "__main__":
    main()
