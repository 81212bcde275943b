"""Plans and servers are read as campaign files are: in a code fence, and with numbers in quotes."""

import pytest

from splitbrain.errors import UsageError
from splitbrain.faults.kinds.network import Slow
from splitbrain.faults.plan import read_plan
from splitbrain.servers.described.form import read_description

PLAN = """{"seed": <1>, "duration": <20.5>, "faults": [
  {"id": "7", "fault": "slow", "at": <1>, "for": <2>, "parameters": {"delay": <0.25>}}]}"""
SERVER = """name = "7"
start = "serve ${port}"
port = <7000>
nodes = <3>
other_sizes = [<1>, <5>]
[read]
get = "http://${address}/${key}"
value = "(.*)"
absent = { status = <404> }
[write]
put = "http://${address}/${key}"
body = "${value}"
ok = { status = <200> }
"""


def saved(path, text, quote, fence):
    text = text.replace("<", quote).replace(">", quote)
    path.write_text(f"```{path.suffix[1:]}\n{text}\n```\n" if fence else text)
    return path


@pytest.mark.parametrize(("quote", "fence"), [('"', False), ("", True), ('"', True)])
def test_a_plan_may_be_pasted(tmp_path, quote, fence):
    plan = read_plan(saved(tmp_path / "plan.json", PLAN, quote, fence))
    [fault] = plan.faults
    assert (plan.seed, plan.duration, fault.id, fault.at, fault.lasts) == (1, 20.5, "7", 1, 2)
    assert Slow().with_parameters(fault).delay == 0.25


@pytest.mark.parametrize(("quote", "fence"), [('"', False), ("", True), ('"', True)])
def test_a_server_may_be_pasted(tmp_path, quote, fence):
    server, calls = read_description(saved(tmp_path / "server.toml", SERVER, quote, fence))
    assert (server.name, server.port, server.nodes, server.other_sizes) == ("7", 7000, 3, (1, 5))
    assert calls == read_description(saved(tmp_path / "plain.toml", SERVER, "", fence=False))[1]


@pytest.mark.parametrize("seed", ['"one"', '"1.5"', '"inf"'])
def test_a_text_that_is_no_such_number_is_refused_with_its_field(tmp_path, seed):
    with pytest.raises(UsageError, match="`seed` must be"):
        read_plan(saved(tmp_path / "plan.json", PLAN.replace("<1>", seed, 1), "", fence=False))
