"""The index of the built-in models says what their classes say."""

from importlib import import_module
from importlib.metadata import distribution
from pkgutil import iter_modules

from splitbrain.checkers import models
from splitbrain.checkers.models.base import Model, WorkloadModel
from splitbrain.checkers.models.catalog import ALL, GUESSED, NOT_SEQUENTIAL, SEQUENTIAL


def defined():
    for found in iter_modules(models.__path__, f"{models.__name__}."):
        for name, value in vars(import_module(found.name)).items():
            is_model = isinstance(value, type) and issubclass(value, Model) and value.__module__ == found.name
            if is_model and vars(value).get("name") and not name.startswith("_"):
                yield value


def test_each_model_is_listed_with_its_name_and_functions():
    listed = {entry.load(): (entry.name, entry.functions) for entry in ALL}
    assert listed == {model: (model.name, model.functions) for model in defined()}
    assert tuple(entry for entry in ALL if issubclass(entry.load(), WorkloadModel)) == NOT_SEQUENTIAL


def test_each_model_is_registered():
    points = distribution("splitbrain").entry_points.select(group="splitbrain.models")
    assert {point.name: point.load() for point in points} == {entry.name: entry.load() for entry in ALL}


def test_sequential_models_are_in_the_order_of_their_preference():
    preferences = [entry.load().preference for entry in SEQUENTIAL]
    assert preferences == sorted(preferences, reverse=True)
    assert len(GUESSED) == sum(preference >= 0 for preference in preferences)
