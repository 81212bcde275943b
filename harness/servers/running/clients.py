"""The clients of a running system: an adapter's sessions, or `--load`."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ..clients import AdapterClients
from ..compose.load import LoadClients
from ..endpoints import scrubber
from ..hazards import announce
from .placement import Endpoints
from .settings import endpoints_of

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...backends.process_cluster import ProcessCluster


class RunningClients(AdapterClients):
    """Clients that report their keys to `Endpoints`, which removes them after the run."""

    def open(self, cluster: ProcessCluster) -> None:
        assert isinstance(cluster.placement, Endpoints)
        self._endpoints = cluster.placement
        super().open(cluster)

    def _on_message(self, message: dict[str, Any]) -> None:
        if "connected" in message:
            self._endpoints.remarks = tuple(message["connected"])
            announce([*message["connected"], *message["warnings"]])
            self._endpoints.note_data()
            self._pipe.write({"set_up": True})
        elif "refused" in message:
            self._endpoints.note_refusal()
        else:
            super()._on_message(message)

    def send(self, client: str, dest: str, body: Mapping[str, Any]) -> None:
        if isinstance(body["key"], str):  # no other has our prefix
            self._endpoints.note_key(body["key"])
        super().send(client, dest, body)

    def last_words(self) -> str:
        return scrubber(endpoints_of(self._deployment.settings))(super().last_words())

    def close(self) -> None:
        """Close the clients, and remove passwords from what the adapter and its library have logged."""
        was_open = self._process is not None
        super().close()
        with suppress(FileNotFoundError):
            if was_open:
                text = self._log.read_text(encoding="utf-8", errors="replace")
                self._log.write_text(
                    scrubber(endpoints_of(self._deployment.settings))(text), encoding="utf-8"
                )


class RunningLoad(LoadClients):
    """Runs the `--load` and `--check` commands against a system that is already running.

    The commands reach the endpoints directly, so splitbrain can't see whether they really use them.
    """

    def _check_use(self) -> None:
        """Skip the check that the load used the system, because its traffic can't be observed here."""
