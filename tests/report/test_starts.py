"""Which start commands a bug report shows."""

from splitbrain.report.issue.starts import distinct_parts


def shown(*commands):
    starts = {
        f"n{number}": {"command": [], "address": f"127.0.0.{number}", "shown_files": {}, "prepared": []}
        | {"shown": command}
        for number, command in enumerate(commands, start=1)
    }
    return [(part.node, part.alike, part.has_address) for part in distinct_parts(list(starts), starts)]


def test_a_command_is_left_out_only_if_it_differs_by_no_more_than_its_address():
    assert shown("create 127.0.0.1", "join 127.0.0.2 127.0.0.1", "join 127.0.0.3 127.0.0.1") == [
        ("n1", [], False),
        ("n2", ["n3"], True),
    ]
    assert shown("serve --id 1", "serve --id 2") == [("n1", [], False), ("n2", [], False)]


def test_a_shared_address_is_not_said_to_be_each_nodes_own():
    assert shown("serve --seed 127.0.0.1", "serve --seed 127.0.0.1") == [("n1", ["n2"], False)]
