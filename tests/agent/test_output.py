"""What a server prints reaches its log plain."""

import os
import subprocess

import pytest

from splitbrain.agent.servers.output import Output, write_nohup


@pytest.mark.filterwarnings("ignore:.*multi-threaded.*fork:DeprecationWarning")  # the agent has one thread
def test_an_escape_code_is_taken_out_wherever_a_read_splits_it(tmp_path):
    output = Output(tmp_path / "log")
    for byte in "\x1b[1;31mré\x1b(B\x1b[m \x1b]8;;file:///a\x1b\\link\x1b]8;;\a\n".encode():
        os.write(output.descriptor, bytes([byte]))
        output.flush()
    os.close(output.descriptor)
    output.close()
    assert (tmp_path / "log").read_bytes() == "ré link\n".encode()


def test_our_nohup_ignores_a_hangup_as_the_real_one_does(tmp_path):
    command = [write_nohup(tmp_path / "bin"), "--", "sh", "-c", 'kill -HUP $$; echo "$0"', "two words"]
    assert subprocess.check_output(command) == b"two words\n"
