"""What the page of a history shows beyond the witness."""

import html
import json
import re

import splitbrain
from splitbrain.main import main


def section(page, name):
    text = re.search(rf'<section id="{name}".*?</section>', page.read_text(), re.DOTALL)[0]
    return " ".join(html.unescape(re.sub("<[^>]+>", " ", text)).split())


def data_of(page):
    return json.loads(re.search(r'id="data">(.*?)</script>', page.read_text(), re.DOTALL)[1])


def test_the_prefix_has_its_state_and_why_each_next_step_is_illegal(tmp_path):
    (tmp_path / "log").write_text(
        "client,op,value,start,end,status,zork\n"
        "a,write,1,1,20,ok,n1\nb,write,2,25,30,fail,n1\nc,read,2,35,60,ok,n2\na,write,3,40,,,\nb,read,1,45,70,ok,n1\n"
    )
    splitbrain.check(tmp_path / "log", witness=tmp_path / "page", ignore=["zork"])
    said = section(tmp_path / "page", "prefix")
    assert "2 operations of the history can be put in a legal order. The state is then 1" in said
    assert "read 2 time 35, client c, line 4 Illegal: it found 2, but the value is 1." in said
    assert "The write of 2 (client b, line 3) failed" in said
    assert "write 3 time 40, client a, line 5 Its outcome is unknown" in said
    assert "Not checked: zork" in (tmp_path / "page").read_text()


def test_the_page_of_a_cycle_counts_its_anomalies_and_names_the_level_that_holds(tmp_path):
    lines = []
    for x, y in ("ab", "cd", "ef"):
        both = [[["r", x, None], ["w", y, 1]], [["r", y, None], ["w", x, 1]]]
        lines += [
            {"process": process, "type": kind, "f": "txn", "value": value}
            for kind in ("invoke", "ok")
            for process, value in enumerate(both)
        ]
    splitbrain.check(lines, consistency="serializable", witness=tmp_path / "page")
    said = section(tmp_path / "page", "anomalies")
    assert "that holds is snapshot-isolation" in said
    assert "G2-item (write skew) 3" in said


def test_a_jepsen_store_gets_a_report_with_its_faults_and_lost_elements(tmp_path):
    lines = []

    def log(kind, f, value, process, more=""):
        time = len(lines) * 10**8 - 10**8 * (len(lines) == 20) * 3  # one thread logs late
        lines.append(f"{{:type :{kind}, :f :{f}, :value {value}, :process {process}, :time {time}{more}}}\n")

    for element in range(60):
        for step in {10: ["start-partition"] * 2, 20: ["stop-partition"] * 2}.get(element, ()):
            log("info", step, "nil", ":nemesis")
        for kind in ("invoke", "ok"):
            log(kind, "add", element, element % 2, f', :node "n{element % 2 + 1}"')
    kept = f"[{' '.join(str(each) for each in range(60) if each not in (11, 13, 41))}]"
    for process in range(2):
        for kind, value in (("invoke", "nil"), ("ok", kept)):
            log(kind, "read", value, process, f', :final? true, :node "n{process + 1}"')
    (tmp_path / "history.edn").write_text("".join(lines))
    assert main(["report", str(tmp_path)]) == 0
    said = section(tmp_path / "report.html", "lost")
    assert "n2 2.400 s to 2.800 s 2 11, 13 n1, n2 n2 8.600 s 1 41 n1, n2" in said
    lanes = data_of(tmp_path / "report.html")["run"]["lanes"]
    assert lanes == [{"name": "partition", "spans": [[1_700_000, 4_300_000, "fault", "partition"]]}]
