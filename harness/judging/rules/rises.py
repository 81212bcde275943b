"""Compares how often groups of operations fail with how often they did before the faults.

`rates.py` explains the terms, and judges the rises that are found here.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from .counted_attempts import baseline_of
from .shares import Share, chance_of_rise
from .thresholds import (
    CLEAR_RISE,
    MIN_REFUSALS,
    MIN_RISE,
    PROVED_RISE,
    UNEXPLAINED_SHARE,
    USUAL_REFUSALS,
)
from .timeline import must_serve

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from .attempts import Attempt
    from .facts import Facts, Span


PARTS_OF_A_DOUBT = 2
"""A rise of failures must show in each of this many equal parts of its span. One burst does not."""
PARTS_OF_A_PROOF = 4
"""To be a violation, a rise of failures must show in each of this many equal parts of its span."""


@dataclass(frozen=True)
class Rise:
    """A group of operations whose rate of failures may be higher than before the faults, with both rates.

    The `attempts` are the operations in the time span `window`: of one kind or of all kinds, and sent to one
    node or to any.
    """

    attempts: Sequence[Attempt]
    window: Span
    node: str | None
    """The node through which the operations went, or None for all nodes."""
    before: Share
    """The share of such operations that failed before the faults."""
    reference: Share
    """The share of failures that `chance` takes as normal.

    It counts the operations of all nodes before the faults. If `node` is set and its peers do well in the
    window, it also counts theirs.
    """
    least: float
    """The lowest share of failures that counts as a rise."""
    is_unheard_of: bool
    """Whether no operation at all failed before the faults."""

    @property
    def share(self) -> Share:
        return Share.among(self.attempts)

    @property
    def chance(self) -> float:
        """The probability of at least this many failures, if the rate of failures had not really risen."""
        return chance_of_rise(self.reference, self.share)

    @property
    def failures(self) -> list[Attempt]:
        return [attempt for attempt in self.attempts if not attempt.served]

    @property
    def nodes_to_blame(self) -> set[str]:
        """The nodes that fail while others don't. Empty if the whole system fails."""
        failing = {attempt.node for attempt in self.failures}
        is_general = self.node is None and failing == {attempt.node for attempt in self.attempts}
        return set() if is_general else failing

    def lasts(self, parts: int) -> bool:
        """Return whether the share of failures is high in each of `parts` equal parts of the window.

        A part without any operation is ignored.
        """
        length = self.window.end - self.window.start + 1
        by_part = defaultdict(list)
        for attempt in self.attempts:
            by_part[(attempt.ended - self.window.start) * parts // length].append(attempt)
        return all(Share.among(attempts).rate >= self.least for attempts in by_part.values())

    @property
    def is_clear(self) -> bool:
        """Whether the higher rate of failures is lasting and significant, so that the run can't pass."""
        if self.share.failed < MIN_REFUSALS or not self.lasts(PARTS_OF_A_DOUBT):
            return False
        # A baseline may be too small to show anything, but then it doesn't show a habit of failing either.
        return self.chance < CLEAR_RISE or (self.is_unheard_of and self.share.rate >= UNEXPLAINED_SHARE)

    def is_proved(self, liveness_timeout: int) -> bool:
        """Return whether the higher rate of failures is lasting and significant enough to be a violation.

        The caller still has to look for an excuse. A node may always have failed more often than its peers,
        so the rate must also be significantly higher than that of the same node and kind of operation before
        the faults.
        """
        return (
            self.window.end - self.window.start >= liveness_timeout
            and self.lasts(PARTS_OF_A_PROOF)
            and self.chance < PROVED_RISE
            and chance_of_rise(self.before, self.share) < CLEAR_RISE
        )


def find_rises(
    facts: Facts, attempts: Sequence[Attempt], window: Span, nodes: Collection[str]
) -> Iterator[Rise]:
    """Yield a `Rise` for each group of operations that fails notably more often than before the faults.

    A group has the operations of one kind or of all, through one node or through all.
    """
    failing = {(attempt.node, attempt.kind) for attempt in attempts if not attempt.served}
    if not failing or not must_serve(facts):
        return
    baseline = baseline_of(facts)
    is_unheard_of = all(attempt.served for attempt in baseline)
    are_all_nodes_compared = all(node in nodes for tracks in facts.tracks.values() for node in tracks)
    for kind in (None, *sorted({kind for _, kind in failing})):  # None stands for all kinds together
        in_window = [attempt for attempt in attempts if kind in (None, attempt.kind)]
        in_baseline = [attempt for attempt in baseline if kind in (None, attempt.kind)]
        usual = Share.among(in_baseline)
        threshold = usual.rate + MIN_RISE
        # Nodes that often refused in the baseline may each own only some keys, and their parts may change.
        # Then single nodes are not judged. And if a fault has put some nodes out of the comparison, the
        # others may well refuse more than all did together.
        may_be_sharded = usual.rate >= USUAL_REFUSALS and facts.control is None
        if may_be_sharded and not are_all_nodes_compared:
            threshold = (1 + usual.rate) / 2  # half of what used to succeed has to fail: 60% becomes 80%
        all_nodes = Rise(
            attempts=in_window,
            window=window,
            node=None,
            before=usual,
            reference=usual,
            least=threshold,
            is_unheard_of=is_unheard_of,
        )
        groups = [all_nodes]
        has_one_node = len({attempt.node for attempt in in_window}) == 1
        if not (may_be_sharded or has_one_node):
            failing_nodes = sorted({attempt.node for attempt in in_window if not attempt.served})
            groups += [_narrow_to_node(all_nodes, node, in_baseline) for node in failing_nodes]
        yield from (group for group in groups if group.share.rate >= group.least)


def _narrow_to_node(all_nodes: Rise, node: str, baseline: Sequence[Attempt]) -> Rise:
    """Restrict `all_nodes`, a comparison of failure rates, to the operations that were sent to `node`.

    `baseline` has the operations before the faults.
    """
    own_baseline = Share.among(attempt for attempt in baseline if attempt.node == node)
    peers = Share.among(attempt for attempt in all_nodes.attempts if attempt.node != node)
    # If its peers do well, they add to the evidence of what is usual.
    peers_do_well = peers.rate < all_nodes.least
    return replace(
        all_nodes,
        attempts=[attempt for attempt in all_nodes.attempts if attempt.node == node],
        node=node,
        before=own_baseline,
        reference=all_nodes.before + peers if peers_do_well else all_nodes.before,
        least=max(all_nodes.least, own_baseline.rate + MIN_RISE),
    )
