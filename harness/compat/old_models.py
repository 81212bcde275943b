"""The groups of model classes that `checkers.models.catalog` has replaced."""

from splitbrain.checkers.models import catalog

GUESSED = tuple(entry.load() for entry in catalog.GUESSED)
JEPSEN_TESTS = tuple(entry.load() for entry in catalog.JEPSEN_TESTS)
WEAKER = tuple(entry.load() for entry in catalog.WEAKER)
