"""A request that comes back in a message or a record, and the handlers that requests reach."""

import pytest

from splitbrain.judging.rules.exits import crash
from splitbrain.systems import Node, Request
from splitbrain.systems.crash import describe_crash
from splitbrain.systems.system import system_of
from tests.systems.one_node import OneNode


class Keeper(Node):
    def setup(self):
        self.kept = []

    def serve_keep(self, request):
        self.persist("kept", request=request, entries=[request])

    def serve_final_read(self, request):
        self.answer(request, value=len(self.kept))

    def serve_other(self, request, value):
        self.persist("other", request=value)

    def wrote_kept(self, request: Request, entries):
        self.kept += [request, *entries]

    def wrote_other(self, request: str):
        self.kept.append(request)

    def on_back(self, src, asked):
        self.kept.append(asked)
        self.answer(asked, value=asked.client)


def keeper(**options):
    return OneNode(system_of(Keeper), **options)


def test_a_request_in_a_record_has_its_attributes_also_after_a_restart():
    node = keeper().hear("c1", "keep", msg_id=7)
    for life in (node, keeper(log=node.log)):
        request = life.node.kept[0]
        assert (request.client, request.msg_id, request.type) == ("c1", 7, "keep")


def test_a_request_in_a_message_needs_no_annotation():
    node = keeper().hear("c1", "keep", msg_id=7).hear("n1", "back", asked=["c1", 7, "keep"]).sync()
    assert node.replies == [("c1", 7, {"type": "keep_ok", "value": "c1"})]


def test_a_returned_request_equals_the_original_and_the_list_that_it_was_in_earlier_releases():
    returned, in_a_list = keeper().hear("c1", "keep", msg_id=7).node.kept
    original = Request("c1", 7, "keep")
    assert {original: "waits"}[returned] == "waits"
    assert (original != returned, returned != in_a_list) == (False, False)
    assert (returned[:2], str(returned)) == (["c1", 7], str(in_a_list))


def test_a_crash_on_a_request_inside_another_value_says_what_to_do():
    in_a_list = keeper().hear("c1", "keep", msg_id=7).node.kept[1]
    with pytest.raises(AttributeError) as raised:
        _ = in_a_list.client
    assert "Request(*request)" in crash("n1", describe_crash(raised.value), "", 0).summary
    assert crash("n1", "raised KeyError", "", 0).summary == "n1 exited unexpectedly: raised KeyError."


@pytest.mark.parametrize("value", [5, "c1/5", {"type": "write"}, []])
def test_a_record_may_keep_any_value_whatever_its_name_and_annotation(value):
    node = keeper().hear("c1", "other", msg_id=1, value=value)
    assert keeper(log=node.log).node.kept == [value]


@pytest.mark.parametrize("kind", ["final-read", "final_read"])
def test_a_hyphen_in_a_request_is_an_underscore_in_its_handler(kind):
    assert keeper().hear("c1", kind, msg_id=1).replies == [("c1", 1, {"type": f"{kind}_ok", "value": 0})]
