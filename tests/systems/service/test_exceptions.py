"""An exception that a simulated program survives is a remark, and how it is stopped is not even that."""

import pytest

SERVICE = """
from splitbrain.systems import Service

class Store(Service):
    nodes = 1
    workloads = ("read-write",)

    def main(self):
        import program
        self.data = {}
        return program.main()

    def handle(self, operation):
        if operation["type"] == "write":
            self.data[operation["key"]] = operation["value"]
        return {"value": self.data.get(operation["key"])}
"""
CLEANS_UP = """
import asyncio
async def main():
    try:
        await asyncio.Event().wait()
    finally:
        print("goodbye")
"""
KEEPS_ALIVE = """
import asyncio, socket
async def main():
    connection = socket.socket()
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
    await asyncio.Event().wait()
"""
LOGS = """
import asyncio, logging
async def main():
    try:
        open("settings.ini")
    except OSError:
        logging.exception("no settings")
    await asyncio.Event().wait()
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("program", "remarks"),
    [(CLEANS_UP, []), (LOGS, ["n1 survived FileNotFoundError at program.py:5; see nodes/n1/node.log."])],
    ids=["cleans-up", "logs"],
)
def test_a_correct_program_passes(splitbrain, tmp_path, program, remarks):
    (tmp_path / "store.py").write_text(SERVICE)
    (tmp_path / "program.py").write_text(program)
    options = ("--on", "sim", "--faults", "pause", "--time-limit", 4, "--rate", 20, "--seed", 1)
    ended = splitbrain("run", f"{tmp_path}/store.py:Store", *options)
    assert ended.code == 0, ended.verdict["reason"]
    assert [remark for remark in ended.verdict["remarks"] if "survived" in remark] == remarks
    assert (ended.run / "nodes/n1/node.log").exists() is bool(remarks)
    assert ended.err.count("1 node on sim") == 1


@pytest.mark.slow
def test_a_socket_option_that_is_not_simulated_gets_a_remark(splitbrain, tmp_path):
    (tmp_path / "store.py").write_text(SERVICE)
    (tmp_path / "program.py").write_text(KEEPS_ALIVE)
    options = ("--on", "sim", "--faults", "pause", "--time-limit", 4, "--rate", 20, "--seed", 1)
    ended = splitbrain("run", f"{tmp_path}/store.py:Store", *options)
    assert ended.code == 0, ended.verdict["reason"]
    assert any(remark.startswith("TCP_KEEPIDLE is not simulated") for remark in ended.verdict["remarks"])
