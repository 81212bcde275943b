"""A load balancer over servers that are watched by heartbeats; no request is lost or carried out twice.

Its setting `policy` is `weighted` (the default), `random`, `round-robin` or `least-loaded`.

    splitbrain run load-balancer --setting policy=round-robin

The balancer logs which server it chose, and retries only that server, because a server that doesn't answer
may still have executed the request. A server logs each result, and answers a retry from its log. A server
that has sent no heartbeat for 0.3 s gets no new requests. When it is back, it gets its old share of them.

Each request must be carried out exactly once, and each server must get about its fair share of them.
"""

from .system import LoadBalancer

__all__ = ["LoadBalancer"]
