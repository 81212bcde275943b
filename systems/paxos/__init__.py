"""Single-decree Paxos (Lamport, Paxos Made Simple, 2001): one proposed value is chosen for each key.

    splitbrain run paxos --bug own-value

1. A proposer asks the acceptors to promise to accept nothing below its ballot. Each reports the newest
   proposal that it has accepted.
2. With promises from a majority, it proposes the newest reported value, or its client's if there is none.
3. A value is chosen when a majority accepts it under one ballot. A proposer that is outbid retries after a
   random backoff.

Promises, accepted proposals and used ballots are durable before they are sent.

Only one value may ever be chosen, it must be one that was proposed, and every client must be told that value.
The system has to answer while a proposer and a majority of the acceptors are up.
"""

from .system import Paxos

__all__ = ["Paxos"]
