"""Saves files that help to debug a failed run: how each server was started, and its data after a crash.

    nodes/N/start.json        its command, environment, files and folders
    nodes/N/struck/PID.tar    its data as the last strike left it (`agent/disk/struck_folders.py`)

A valid run keeps neither, nor the data that came from hosts or namespaces (`agent/node_data.py`). It keeps
only a server's variables, which have to be masked in its logs when it is passed on (`spec/withholding.py`).
"""

from __future__ import annotations

import json
import shutil
from typing import TYPE_CHECKING, Any

from ..agent.disk.struck_folders import STRUCK
from ..agent.node_data import DATA, LEFT_OUT

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..agent.launch import Launch
    from ..store.directory import RunDirectory
    from ..support.user_secrets import Secrets
    from ..verdict import Verdict

START = "start.json"


def write_starts(directory: RunDirectory, launches: Mapping[str, Launch], secrets: Secrets) -> None:
    """Write down how each server is started, with placeholders for the secrets."""
    public = secrets.mask
    for name, launch in launches.items():
        if "restart_command" not in launch:
            continue
        start: dict[str, Any] = {
            key: launch.get(key) for key in ("address", "port", "folder", "home", "user")
        }
        start["environment"] = {key: public(value) for key, value in launch["environment"].items()}
        # What an image is given comes from the user's own files, such as a compose project's `.env`.
        if not (image := launch.get("build", {}).get("image")) and "container" not in launch:
            start["command"] = list(map(public, launch["restart_command"]))
            start["first_command"] = list(map(public, launch["start"]))
            start["path"] = launch["path"]
            start["files"] = {path: public(text) for path, text in launch["files"].items()}
            start["prepare"] = [list(map(public, words)) for words in launch["prepare"]]
        (directory.nodes / name).mkdir(exist_ok=True)
        directory.write(f"nodes/{name}/{START}", {"version": 1, **start, "image": image})


def keep_what_matters(directory: RunDirectory, verdict: Verdict) -> None:
    """Delete what a run saved for debugging its servers, unless the verdict needs it.

    A copy of a data folder is kept only if the verdict names it. The record of how each server was started is
    kept only if the run failed, or the server has variables.
    """
    folders = (verdict.context or {}).get("strike", {}).get("folders", {})
    named = {directory.path / path for path in folders.values()}
    for folder in directory.nodes.glob(f"*/{STRUCK}"):
        if named.isdisjoint(archives := set(folder.iterdir())):
            shutil.rmtree(folder, ignore_errors=True)
            continue
        for archive in archives - named:
            archive.unlink()
    if verdict.valid is not False:
        for start in directory.nodes.glob(f"*/{START}"):
            if not json.loads(start.read_bytes()).get("environment"):
                start.unlink()


def drop_fetched_data(directory: RunDirectory) -> None:
    """Delete the nodes' data that came from remote hosts or from namespaces."""
    for node in directory.nodes.glob("*/"):
        shutil.rmtree(node / DATA, ignore_errors=True)
        (node / LEFT_OUT).unlink(missing_ok=True)
