"""Single-decree Paxos (Lamport, Paxos Made Simple, 2001): one proposed value is chosen for each key.

    splitbrain run paxos --bug own-value

1. A proposer picks a new number, its ballot, and asks the acceptors to promise to accept nothing with a
   lower one. Each acceptor reports the newest proposal that it has accepted.
2. With promises from a majority, the proposer proposes the newest reported value. If none was reported, it
   proposes its client's value.
3. A value is chosen when a majority accepts it under one ballot. A proposer that is refused because of a
   higher ballot retries after a random delay.

Promises, accepted proposals and used ballots are durable before they are sent.

Only one value may ever be chosen, it must be one that was proposed, and every client must be told that value.
The system has to answer while a proposer and a majority of the acceptors are up. It claims to recover in
2 s with up to 50,000 keys. No decision can be forgotten, so a restart takes longer with each further key.
"""

from .system import Paxos

__all__ = ["Paxos"]
