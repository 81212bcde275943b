"""The faults of a run as the steps of a bug report."""

import pytest

from splitbrain.faults.occurrence import FaultRecord
from splitbrain.report.issue.steps import fault_steps, forming_code


@pytest.mark.parametrize("fault", ["disk-error", "full-disk"])
def test_the_restart_after_a_disk_fault_is_said_to_be_a_kill(fault):
    record = FaultRecord("f", fault, nodes=("n1",), began=1, ended=2)
    (step,) = fault_steps([record], {"faults": [{"id": "f", "began": 1.0, "effect": ""}]}, until=None)
    assert step.endswith("kill it with SIGKILL and start it again.")
    assert "At once, " in step


def test_the_code_that_forms_the_cluster_is_quoted_and_not_run(tmp_path):
    method = ["def form(self, dbs):", "    dbs[0].join(dbs[1:])"]
    lines = ["raise SystemExit", "class Mine:", *(f"    {line}" for line in method), "    port = 1"]
    (tmp_path / "mine.py").write_text("\n".join(lines))
    (tmp_path / "mine.toml").write_text('port = 1\n[form]\nrun = "join"\n\n[read]\nrun = "get"\n')
    assert forming_code(tmp_path) == [*method, "[form]", 'run = "join"']


def test_only_the_tested_class_and_its_bases_form_the_cluster(tmp_path):
    source = "class One: pass\nclass Many(One):\n    def form(self): pass\nclass More(Many): pass\n"
    (tmp_path / "adapters.py").write_text(source)
    assert (forming_code(tmp_path, "One"), forming_code(tmp_path, "More")) == ([], ["def form(self): pass"])
