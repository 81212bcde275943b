"""Runs the command as a user would."""

import json
import os
import subprocess
import sys

BRIEFLY = ("--faults=none", "--time-limit=2")


class Runs:
    """Starts `splitbrain run` in a folder, and reads what the last one stored."""

    def __init__(self, folder):
        self.folder = folder

    def start(self, *words, verb="run"):
        command = [sys.executable, "-m", "splitbrain", *verb.split(), "--json", *words]
        environment = {**os.environ, "XDG_STATE_HOME": str(self.folder / "state")}
        return subprocess.Popen(command, cwd=self.folder, env=environment, stdout=subprocess.PIPE)

    def verdict(self, *words, verb="run"):
        return json.loads(self.start(*words, verb=verb).communicate()[0])

    def refusal(self, *words):
        process = self.start(*words)
        reason = json.loads(process.communicate()[0])["reason"]
        assert process.returncode == 64, reason
        return reason

    def plan(self, *faults, lasts=2):
        """Return the option for a plan with these faults, one after the other."""
        entries = [
            {"id": each["fault"], "at": 0.5 + number * (lasts + 0.5), "for": lasts, **each}
            for number, each in enumerate(faults)
        ]
        plan = {"seed": 1, "duration": len(faults) * (lasts + 0.5) + 0.5, "recovery": 1, "faults": entries}
        (self.folder / "plan.json").write_text(json.dumps(plan))
        return "--plan=plan.json"

    def stored(self, name):
        return "".join(file.read_text() for file in self.folder.glob(f"store/*/latest/{name}"))

    def fault_is_on(self):
        return '"phase":"on"' in self.stored("faults.jsonl")

    def effects(self):
        faults = json.loads(self.stored("run.json"))["outcome"]["faults"]
        return {each["id"]: each["error"] or each["took_effect"] for each in faults}
