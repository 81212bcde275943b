"""Calls on sockets whose answers are easy to simulate wrongly. It prints each."""

import os
import select
import socket
import struct
import time
from socket import SO_ERROR, SOL_SOCKET

HERE = "127.0.0.1"


def bound(kind=socket.SOCK_STREAM, port=0, option=None, host=HERE):
    made = socket.socket(type=kind)
    made.settimeout(20)
    if option:
        made.setsockopt(SOL_SOCKET, option, 1)
    made.bind((host, port))
    return made


def pair():
    with bound() as listener:
        listener.listen()
        return socket.create_connection(listener.getsockname(), 20), listener.accept()[0]


def refused():
    made = socket.socket()
    made.settimeout(0)
    made.connect_ex(closed.getsockname())
    select.select([], [made], [], 20)
    return made


def after(*_done):
    return _done[-1]


def polled(poll, made, events, times):
    poll.register(made, events)
    return [[found for _, found in poll.poll(0)] for _ in range(times)]


def datagram_to_nobody():
    with bound(socket.SOCK_DGRAM) as gone:
        address = gone.getsockname()
    made = bound(socket.SOCK_DGRAM)
    return after(made.connect(address), made.send(b"x"), made.recv(1))


closed = bound()
(one, two) = pair()
(three, four) = pair()
first, second = socket.socketpair(type=socket.SOCK_DGRAM)
shared = bound(option=socket.SO_REUSEPORT)
for call in (
    lambda: bound(port=closed.getsockname()[1]),
    lambda: bound(port=closed.getsockname()[1], host="127.0.0.2").getsockname()[0],
    lambda: bound(port=shared.getsockname()[1], option=socket.SO_REUSEPORT).listen(),
    lambda: closed.accept() if closed.settimeout(None) is None else None,
    lambda: closed.shutdown(socket.SHUT_RDWR),
    lambda: [made.getsockopt(SOL_SOCKET, SO_ERROR) for made in [refused()] * 2],
    lambda: refused().connect_ex(closed.getsockname()),
    lambda: refused().getpeername(),
    lambda: polled(select.poll(), refused(), select.POLLOUT, 1),
    lambda: polled(select.epoll(), one, select.EPOLLOUT | select.EPOLLET, 2),
    lambda: polled(select.epoll(), one, select.EPOLLOUT | select.EPOLLONESHOT, 2),
    lambda: after(one.sendmsg([b"a", b"b"]), two.recvmsg(2, 0, socket.MSG_WAITALL)[0], two.recv(0)),
    lambda: after(two.setsockopt(SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 0, 1000)), two.recv(1)),
    lambda: after(
        four.setsockopt(SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0)), four.close(), three.recv(1)
    ),
    lambda: select.select([four], [], [], 0),
    lambda: after(first.send(b"1"), first.send(b"2"), second.recv(9)),
    lambda: socket.socket(fileno=os.dup(first.fileno())).type,
    lambda: socket.socket(type=socket.SOCK_STREAM | socket.SOCK_NONBLOCK).gettimeout(),
    lambda: socket.getaddrinfo(None, "80", socket.AF_INET, flags=socket.AI_PASSIVE),
    datagram_to_nobody,
):
    try:
        answer = call()
    except (OSError, ValueError) as error:
        answer = type(error).__name__, getattr(error, "errno", None)
    print(call.__code__.co_firstlineno - bound.__code__.co_firstlineno, answer, flush=True)
time.sleep(0)
