"""Any program that speaks Maelstrom's protocol can be the node."""

import json
import subprocess
import sys

import pytest

pytestmark = pytest.mark.cluster

# One node has all values and the others pass requests on to it; or, `alone`, each has its own.
STORE = r"""
use JSON::PP;
$| = 1;
my ($me, $owner, %values);
sub send_to { print encode_json({src => $me, dest => $_[0], body => $_[1]}), "\n" }
while (<STDIN>) {
    my ($src, $body) = @{decode_json($_)}{"src", "body"};
    my %answer = (type => "$body->{type}_ok", in_reply_to => $body->{msg_id}, client => $body->{client});
    if ($body->{type} eq "init") {
        $me = $body->{node_id};
        $owner = $ARGV[0] eq "alone" ? $me : $body->{node_ids}[0];
        send_to($src, \%answer);
    }
    elsif ($body->{in_reply_to}) { send_to($body->{client}, $body) }
    elsif ($me ne $owner) { send_to($owner, {%$body, client => $src}) }
    else {
        my ($type, $key) = @$body{"type", "key"};
        my $equal = encode_json([$values{$key}]) eq encode_json([$body->{from}]);
        $values{$key} = $body->{value} if $type eq "write";
        $values{$key} = $body->{to} if $type eq "cas" && $equal;
        @answer{"type", "code"} = ("error", 22) if $type eq "cas" && !$equal;
        send_to($src, {%answer, value => $values{$key}});
    }
}
"""


@pytest.fixture
def run(tmp_path, conclusive):
    def ended(program, *options):
        source = f"from splitbrain.systems import Program\nclass Store(Program):\n    command = {program!r}\n"
        (tmp_path / "store.py").write_text(source)
        command = [sys.executable, "-m", "splitbrain", "run", "./store.py:Store"]
        command += ["--faults", "none", "--time-limit", "2", "--rate", "100", "--json", *options]
        done = conclusive(
            lambda: subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False),
            lambda done: json.loads(done.stdout),
        )
        return done.returncode, json.loads(done.stdout)["reason"]

    return ended


@pytest.mark.parametrize(
    ("how", "code", "words"), [("together", 0, "have a"), ("alone", 1, "not linearizable")]
)
@pytest.mark.slow
def test_a_store_in_another_language_is_judged(run, how, code, words):
    ended, reason = run(("perl", "-e", STORE, how))
    assert ended == code, reason
    assert words in reason


@pytest.mark.parametrize(
    ("program", "words"),
    [(("no-such-program",), "no-such-program"), (("false",), "status 1"), (("echo", "hi"), "standard error")],
)
@pytest.mark.slow
def test_a_program_that_is_no_node_is_told_why(run, program, words):
    code, reason = run(program)
    assert code not in (0, 1)
    assert words in reason


@pytest.mark.costly
def test_a_program_is_not_simulated(run):
    code, reason = run(("false",), "--on", "sim")
    assert code == 64
    assert "--on local" in reason
