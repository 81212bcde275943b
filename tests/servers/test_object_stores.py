"""The S3 base class, against a small store that writes its ETags in a way of its own."""

import hashlib
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from types import SimpleNamespace

import pytest

from splitbrain.runner.prepare import RunOptions, prepare
from splitbrain.servers import Failed, s3


def answered(store, method, body, etag=""):
    class Answer(BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response_only(200)
            self.send_header("ETag", etag)
            self.end_headers()
            self.wfile.write(body)

    with HTTPServer(("127.0.0.1", 0), Answer) as server:
        threading.Thread(target=server.handle_request, daemon=True).start()
        db = store.connect(SimpleNamespace(address="127.0.0.1", port=server.server_port), 30)
        return method(db, "hot/0")


def listed(store, etag, keys=("hot/0",), more=""):
    entries = "".join(f"<Contents><Key>{key}</Key><ETag>{etag}</ETag>{more}</Contents>" for key in keys)
    return answered(store, store.list, f"<ListBucketResult>{entries}</ListBucketResult>".encode())


@pytest.mark.costly
def test_duplicates_strangers_sizes_and_the_etag_of_a_get_are_recorded():
    store = s3.S3Servers()
    etag = s3._etag(store._body("1:10"))
    assert listed(store, etag, more="<Size>10</Size>") == "1:10"
    assert listed(store, etag, more="<Size>9</Size>") == "hot/0 listed with 9 bytes, not 10"
    assert listed(store, etag, ["hot/0", "hot/0"]) == "hot/0 listed 2 times"
    assert listed(store, etag, ["hot/0", "hot/0.tmp"]) == "hot/0.tmp listed, but never put"
    assert listed(store, etag, ["ready"]) == "ready listed under hot"
    assert answered(store, store.get, store._body("1:10"), etag) == "1:10"
    assert answered(store, store.get, store._body("2:10"), etag) == "2:10 with the ETag of 1:10"


@pytest.mark.costly
@pytest.mark.parametrize("value", ["1:10", f"2:{s3.PART_BYTES + 1}"])
def test_a_listing_may_have_the_plain_sum_without_quotes(value):
    store = s3.S3Servers()
    assert listed(store, hashlib.md5(store._body(value), usedforsecurity=False).hexdigest()) == value


@pytest.mark.costly
def test_an_empty_etag_says_nothing_and_a_strange_one_is_no_value():
    assert listed(s3.S3Servers(), "abc") == 'unknown ETag "abc"'
    with pytest.raises(Failed, match="without an ETag"):
        listed(s3.S3Servers(), "")


def test_a_store_with_fewer_workloads_ignores_the_options_of_the_others(tmp_path):
    (tmp_path / "plain.py").write_text(
        "from splitbrain.servers.s3 import S3Servers\n"
        "class Plain(S3Servers):\n"
        "    port, workloads = 9000, ('plain-objects',)\n"
        "    def start(self, node): return ['true']\n"
    )
    assert (
        prepare(RunOptions(f"{tmp_path}/plain.py:Plain", on="local", faults=())).spec.workload_options == {}
    )
