"""The served pages: every number leads to its runs, nothing but the store can be read; files say the same."""

import re
import shutil
import threading
import urllib.error
import urllib.request
from datetime import date
from html import unescape
from urllib.parse import urlencode

import pytest

from splitbrain.main import main
from splitbrain.report.web.export import export, file_of
from splitbrain.report.web.server import Server
from splitbrain.report.web.site import Site
from splitbrain.store.findings.catalog import findings_of_store
from splitbrain.store.findings.marks import change_remark
from splitbrain.store.findings.nights import Night, record_nights
from splitbrain.store.run_journals import RunResult, record_runs

RUN = (
    "run",
    "kv",
    "--on",
    "sim",
    "--workload",
    "register",
    "--faults",
    "kill",
    "--time-limit",
    "4",
    "--rate",
    "40",
)


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    """A store with a run that passed, one that failed, and one that is damaged."""
    store = tmp_path_factory.mktemp("site") / "store"
    assert main([*RUN, "--seed", "1", "--store", str(store)]) == 0
    assert (
        main(
            [
                "run",
                "kv",
                "--on",
                "sim",
                "--bug",
                "ack-before-sync",
                "--rate",
                "40",
                "--store",
                str(store),
                "--seed",
                "2",
            ]
        )
        == 1
    )
    (store / "kv" / "half" / "nodes").mkdir(parents=True)
    (store / "kv" / "half" / "run.json").write_text("{")
    return store


@pytest.fixture
def site(store):
    return Site(store)


def links(text):
    return [unescape(each) for each in re.findall(r'href="(/[^"]*)"', text)]


@pytest.mark.slow
def test_every_link_leads_to_a_page_that_counts_as_many_runs_as_it_said(site):
    seen = {"/"}
    waiting = ["/"]
    while waiting:
        page = site.page(waiting.pop())
        assert page.status == 200
        for address, count in re.findall(r'href="(/runs\?[^"]*)">([\d,]+)', page.text):
            told = site.page(unescape(address)).text
            assert f"<p>{count} run" in told
        found = {each for each in links(page.text) if not each.startswith("/run/")} - seen
        seen |= found
        waiting += found
    assert {"/runs", "/coverage", "/trends", "/findings"} <= seen
    assert any(each.startswith("/compare?") for each in seen)


@pytest.mark.slow
def test_the_first_page_leads_to_what_was_found_and_to_the_command_that_shows_it(site):
    (address,) = {each for each in links(site.page("/").text) if each.startswith("/finding/")}
    page = site.page(address).text
    assert "is not linearizable" in page
    assert "splitbrain replay" in page
    assert any(each.startswith("/run/kv/") for each in links(page))
    assert site.page("/finding/none").status == 422


@pytest.mark.costly
def test_a_run_leads_to_its_report(site):
    address = next(
        each for each in links(site.page("/runs?verdict=invalid").text) if each.startswith("/run/")
    )
    assert "is not linearizable" in site.page(address).text


@pytest.mark.costly
@pytest.mark.parametrize(
    "address",
    [
        "/run/../../etc",
        "/run/%2e%2e/%2e%2e/etc/passwd",
        "/run/kv/latest",
        "/run//etc/passwd",
        "/etc/passwd",
        "/compare?run=../x&run=/etc",
    ],
)
def test_what_is_no_run_of_the_store_is_not_found(site, address):
    assert site.page(address).status == 404


@pytest.mark.costly
def test_a_run_that_could_lead_out_of_the_store_is_refused(site, store, tmp_path):
    (tmp_path / "secret").write_text("a secret")
    run = next(
        each for each in (store / "kv").iterdir() if each.name.endswith("-1") and not each.is_symlink()
    )
    link = run / "nodes" / "n1" / "node.log"
    link.unlink(missing_ok=True)
    link.symlink_to(tmp_path / "secret")
    try:
        page = site.page(f"/run/kv/{run.name}")
    finally:
        link.unlink()
    assert page.status == 422
    assert "a secret" not in page.text


@pytest.mark.costly
def test_the_words_of_a_url_are_text_on_its_page(site):
    page = site.page("/runs?text=%3Cscript%3Ealert(1)%3C/script%3E&system=%22%3E%3Cb%3E")
    assert "<script>alert" not in page.text
    assert "<b>" not in page.text


@pytest.fixture
def served(site):
    with Server(site, "127.0.0.1", 0) as server:
        thread = threading.Thread(target=server.serve_forever, daemon=True)
        thread.start()
        yield server
        server.shutdown()
        thread.join()


@pytest.mark.costly
def test_the_server_answers_to_loopback_names_only(served):
    with urllib.request.urlopen(served.address) as answer:
        assert answer.status == 200
        assert "All runs" in answer.read().decode()
    strange = urllib.request.Request(served.address, headers={"Host": "evil.example"})
    with pytest.raises(urllib.error.HTTPError, match="403"):
        urllib.request.urlopen(strange)
    post = urllib.request.Request(served.address, data=b"x")
    with pytest.raises(urllib.error.HTTPError, match="501"):
        urllib.request.urlopen(post)


@pytest.mark.costly
def test_only_the_printed_address_opens_the_store_and_its_links_keep_the_token(served):
    bare = served.address.removesuffix(f"{served.token}/")
    for address in (bare, f"{bare}runs", f"{bare}{'0' * 32}/runs", f"{bare}%C3%A4/"):
        with pytest.raises(urllib.error.HTTPError, match="403"):
            urllib.request.urlopen(address)
    with urllib.request.urlopen(f"{served.address}runs") as answer:
        links = re.findall(r'(?:href|action)="/([^"]*)"', answer.read().decode())
    assert links
    assert all(link.startswith(f"{served.token}/") for link in links)
    with urllib.request.urlopen(bare + next(link for link in links if "/run/" in link)) as answer:
        assert f'href="/{served.token}/"' in answer.read().decode()


@pytest.mark.costly
def test_a_port_that_is_taken_is_a_sentence(served, store, capsys):
    port = served.server_address[1]
    assert main(["serve", "--store", str(store), "--port", str(port)]) == 64
    assert "--port" in capsys.readouterr().err


@pytest.mark.costly
def test_the_exported_pages_lead_to_each_other(store, tmp_path):
    count = export(Site(store, static=True), tmp_path / "pages", lambda _: None)
    pages = {each.name: each.read_text(errors="replace") for each in (tmp_path / "pages").iterdir()}
    assert (len(pages), {}) == count
    for name, text in pages.items():
        if name.endswith(".html"):
            led = re.findall(r'<a [^>]*href="([^"#][^"]*)"', text)
            assert set(map(unescape, led)) <= pages.keys()
    assert sum(name.startswith("run-kv") for name in pages) == 1  # that of the failure


def test_files_have_names_of_their_own():
    addresses = ["/", "/runs", "/runs?a=b", "/runs?a-b", "/run/a/b", "/run/a-b?", "/runs?" + "x" * 300]
    names = [file_of(each) for each in addresses]
    assert len(set(names)) == len(names)
    assert max(map(len, names)) < 100


def test_runs_that_left_only_a_line_count_as_tried(tmp_path):
    record_runs(
        tmp_path, [RunResult(system="kv", started="2026-12-05", faults=("pause",), verdict="valid", runs=77)]
    )
    assert ">77<" in Site(tmp_path).page("/").text
    never = re.search("no run had them: <b>(.*)</b>", Site(tmp_path).page("/coverage").text)[1]
    assert "kill" in never
    assert "pause" not in never


@pytest.fixture
def copied(store, tmp_path):
    return shutil.copytree(store, tmp_path / "store", symlinks=True)


@pytest.mark.costly
def test_an_export_names_a_page_that_it_could_not_make_and_is_unknown(copied, tmp_path, capsys):
    (finding,) = findings_of_store(copied)
    (finding.newest / "report.html").unlink(missing_ok=True)
    (finding.newest / "history.jsonl").unlink()
    assert main(["serve", "--store", str(copied), "--html", str(tmp_path / "pages")]) == 2
    assert "1 page could not be made" in capsys.readouterr().out
    assert links(next(tmp_path.glob("pages/run-kv*")).read_text()) == []


@pytest.mark.costly
def test_the_search_finds_what_the_rows_show(site, store):
    (finding,) = findings_of_store(store)
    for words in (finding.id, finding.title, "ack-before-sync"):
        assert "<p>1 run" in site.page(f"/runs?{urlencode({'text': words})}").text


@pytest.mark.costly
@pytest.mark.parametrize("number", ["7", "9" * 20, "9" * 5000])
def test_a_page_past_the_last_is_the_last(site, number):
    assert site.page(f"/runs?page={number}").text == site.page("/runs").text


@pytest.mark.costly
def test_a_typo_in_the_marks_hides_only_the_findings(copied):
    (finding,) = findings_of_store(copied)
    (copied / "findings.toml").write_text("[a")
    site = Site(copied)
    assert "findings.toml:1:3" in site.page("/").text
    assert site.page("/").is_ok
    assert site.page(f"/run/kv/{finding.newest.name}").is_ok


@pytest.mark.costly
def test_the_page_of_a_finding_has_the_colour_and_the_reason_of_its_present_state(copied):
    (finding,) = findings_of_store(copied)
    change_remark(copied, finding.id, known_until=date.max, why="ticket 12")
    record_nights(copied, [Night(finding=finding.id, started="2026-01-01T00:00:00Z", change="returned")])
    assert '"word unknown">returned, known' in Site(copied).page(f"/finding/{finding.id}").text
    assert main(["findings", "fixed", finding.id, "--by=4fe1c22", "--store", str(copied)]) == 0
    assert "ticket 12" not in Site(copied).page(f"/finding/{finding.id}").text
    assert main(["findings", "fixed", finding.id, "--by=4fe1c22", "--why=a lock", f"--store={copied}"]) == 0
    page = Site(copied).page(f"/finding/{finding.id}").text
    assert re.search(r'"word valid">fixed by 4fe1c22 on [\d-]+ \(a lock\)', page)
