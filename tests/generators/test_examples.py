"""The examples in the package's docstring run, and show every generator."""

import doctest
import re

from splitbrain import generators as gen


def test_every_example_does_what_it_says():
    examples = doctest.DocTestParser().get_doctest(gen.__doc__, {}, gen.__name__, gen.__file__, 0)
    assert len(examples.examples) > 20
    report = []
    result = doctest.DocTestRunner(verbose=False).run(examples, out=report.append)
    assert result.failed == 0, "".join(report)


def test_the_examples_show_every_way_to_compose_generators():
    shown = set(re.findall(r"gen\.(\w+)\(", gen.__doc__))
    combinators = {name for name in gen.__all__ if name.islower()} - {"lift"}
    assert combinators <= shown
