"""Runs a job that `splitbrain ci` wrote, as far as GitHub or GitLab would differ from one shell script.

Each job gets a fresh checkout in a new place, and an empty home. All that it has of earlier jobs is the
cache, and their artifacts.
"""

import re
import shutil
import subprocess
from dataclasses import dataclass, field
from pathlib import Path
from string import Template

import yaml

from tests.ci.service_api import TOKEN, Night, serving
from tests.end_to_end.desk import Desk

GIT = "git -c user.name=test -c user.email=test@example.org -c commit.gpgsign=false"
IN_PYTHON = {"&&": "and", "||": "or", "!cancelled()": "true", "always()": "true", "github.": ""}


@dataclass
class Job:
    is_green: bool
    log: str
    artifact: Path


@dataclass
class Service:
    """A repository, and the jobs that were run on it."""

    folder: Path
    jobs: int = 0
    caches: dict = field(default_factory=dict)
    nights: list = field(default_factory=list)

    def __post_init__(self):
        self.repository = Desk(self.folder / "repository", self.folder / "home")

    def commit(self):
        done = self.repository.shell(f"git init -q; {GIT} add -A; {GIT} commit -q --allow-empty -m change")
        assert done.returncode == 0, done.stdout
        return self.repository.shell("git rev-parse --short=12 HEAD").stdout.strip()

    def run(self, event, *, failed_downloads=0, is_cache_down=False, saves=True):
        """Run the repository's one job, for a `push` or on its `schedule`. The cache may fail at first."""
        self.jobs += 1
        self.failed_downloads = failed_downloads
        self.is_cache_down = is_cache_down
        self.saves = saves
        self.context = {}
        self.nights.append(night := Night(9000 + self.jobs, event))
        place = self.folder / f"job-{self.jobs}"
        desk = Desk(place / "checkout", place / "home")
        assert desk.shell(f"git clone -q --depth 1 file://{self.repository.folder} .").returncode == 0
        (file,) = (*desk.folder.glob(".github/workflows/*.yml"), *desk.folder.glob(".gitlab-ci.yml"))
        carry_out = self._gitlab if file.name == ".gitlab-ci.yml" else self._github
        with serving(carry_out.__name__.lstrip("_"), self.nights) as self.api:
            is_green, log, uploads = carry_out(desk, yaml.safe_load(file.read_text()), event)
        night.conclusion = "success" if is_green else "failure"
        for artifact, kept in uploads.items():
            for name in kept:
                assert (desk.folder / name).exists(), log
                _copy(desk.folder / name, place / artifact / name)
            # GitHub's zip file has copies in place of links, and no permissions.
            night.artifacts[artifact] = Path(shutil.make_archive(place / artifact, "zip", place / artifact))
        shutil.unpack_archive(night.artifacts["splitbrain"], place / "artifact")
        for archive in (place / "artifact").glob("*-results.tar.gz"):
            assert desk.shell(f"tar -xf '{archive}' -C '{archive.parent}'").returncode == 0
        shutil.rmtree(desk.folder)
        return Job(is_green, log, place / "artifact")

    def _github(self, desk, workflow, event):
        (job,) = workflow["jobs"].values()
        is_green = True
        log = ""
        uploads = {}
        variables = {name: self._evaluate(value, event) for name, value in job.get("env", {}).items()}
        (added := desk.folder.with_name("variables")).touch()
        for step in job["steps"]:
            condition = step.get("if", "true")
            given = step.get("with", {})
            if not (is_green or "cancelled()" in condition or "always()" in condition) or not self._value(
                condition.strip("${} "), event
            ):
                continue
            action = step.get("uses", "").partition("@")[0]
            if action == "actions/cache/restore":
                key = self._newest(given["restore-keys"].split())
                self._restore(key, desk.folder / given["path"])
            elif action == "actions/cache/save":
                key = self._evaluate(given["key"], event)
                if key not in self.caches:  # GitHub replaces no entry
                    self._save(key, desk.folder / given["path"])
            elif action == "actions/upload-artifact":
                kept = uploads[given["name"]] = given["path"].split()
                assert all((desk.folder / name).is_file() for name in kept), (
                    "GitHub rejects some names in folders"
                )
            elif "run" in step and step["name"] != "Install":
                own = {name: self._evaluate(value, event) for name, value in step.get("env", {}).items()}
                done = desk.shell(step["run"], GITHUB_ENV=str(added), **self.api, **variables, **own)
                variables |= dict(line.split("=", 1) for line in added.read_text().splitlines())
                self.context |= {f"env.{name}": value for name, value in variables.items()}
                is_green = is_green and not done.returncode
                log = log + done.stdout
        return is_green, log, uploads

    def _evaluate(self, text, event):
        before, *rest = text.split("${{")
        parts = (part.split("}}") for part in rest)
        return before + "".join(f"{self._value(expression, event)}{after}" for expression, after in parts)

    def _value(self, expression, event):
        expression = re.sub(
            r"\b(env|steps|vars)\.[\w.-]+", lambda name: repr(self.context.get(name[0], "")), expression
        )
        for theirs, ours in IN_PYTHON.items():
            expression = expression.replace(theirs, ours)
        names = {"event_name": event, "run_id": 9000 + self.jobs, "run_number": self.jobs, "run_attempt": 1}
        return eval(expression.strip(), {"format": str.format, "true": True, "token": TOKEN, **names})

    def _gitlab(self, desk, jobs, event):
        (job,) = jobs.values()
        began = desk.shell("date -u +%FT%TZ").stdout.strip()
        given = {"CI_PIPELINE_SOURCE": event, "CI_PIPELINE_IID": self.jobs, "CI_JOB_STARTED_AT": began}
        given |= {"CI_COMMIT_BRANCH": "main", "CI_DEFAULT_BRANCH": "main"}
        rule = rule_that_applies(job, given)
        own = job.get("variables", {}) | rule.get("variables", {})
        variables = {name: Template(value).substitute(given) for name, value in own.items()}

        def fill(text):
            return Template(text).substitute(given | variables)

        for cache in job["cache"]:
            self._restore(self._newest([fill(cache["key"])]), desk.folder / cache["paths"][0])
        done = desk.shell("\n".join(job["script"][1:]), CI_PIPELINE_SOURCE=event, **self.api, **variables)
        after = desk.shell("\n".join(job["after_script"]), CI_PIPELINE_SOURCE=event)
        assert after.returncode == 0, after.stdout
        for cache in job["cache"]:
            if fill(cache["policy"]) != "pull" and (cache["when"] == "always" or not done.returncode):
                self._save(fill(cache["key"]), desk.folder / cache["paths"][0])
        artifacts = job["artifacts"]
        paths = [path for path in artifacts["paths"] if (desk.folder / path).exists()]
        return not done.returncode, done.stdout, {"splitbrain": [*paths, artifacts["reports"]["junit"]]}

    def _newest(self, prefixes):
        keys = (key for prefix in prefixes for key in reversed(self.caches) if key.startswith(prefix))
        return "" if self.is_cache_down else next(keys, "")

    def _restore(self, key, path):
        self.failed_downloads -= 1
        if key and self.failed_downloads < 0:
            subprocess.run(["cp", "-aT", "--remove-destination", self.caches[key], path], check=True)

    def _save(self, key, path):
        if self.saves:
            self.caches[key] = shutil.copytree(path, self.folder / f"cache-{self.jobs}-{key}", symlinks=True)


def rule_that_applies(job, variables):
    """Return the first rule of a GitLab job whose condition holds."""

    def holds(condition):
        return eval(condition.replace("$", "").replace("&&", "and").replace("||", "or"), dict(variables))

    return next(rule for rule in job["rules"] if holds(rule["if"]))


def _copy(source, target):
    target.parent.mkdir(parents=True, exist_ok=True)
    (shutil.copytree if source.is_dir() else shutil.copy)(source, target)
