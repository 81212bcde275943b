"""etcd's Raft library in the simulator: main.go is the node.

    splitbrain explore docs/examples/etcd_raft/system.py:EtcdRaft --bug send-before-persist --runs 100

On Debian it needs `golang-go` and `golang-etcd-server-dev`. The search finds no violation in the library, but
it finds that seeded bug, which sends messages before their records are durable.

One thing in the library is not deterministic: it draws election timeouts from a generator seeded by the
clock. So the program ticks only leaders, and tells followers when to campaign, using `random`. It doesn't use
snapshots, membership changes or `ReadIndex`, so those are not tested.
"""

from splitbrain.systems import Bug, Leader, Lockstep, Role, System


class Server(Lockstep):
    build = ("env", "GO111MODULE=off", "GOPATH=/usr/share/gocode", "go", "build", "-o", "node", "main.go")
    command = ("./node",)


class Early(Server):
    command = ("./node", "-send-before-persist")


class EtcdRaft(System):
    name, summary = "etcd-raft", "a register store on etcd's Raft library"
    roles = {"server": Role(Server, 3, least=3)}
    workloads = ("register",)
    checked_properties = ("linearizable", "state-machine-safety")
    leaders = {"leader": Leader("role", {"role": "StateLeader"}, rank_by="term")}
    tolerates = (*System.tolerates, "reorder")
    bugs = (Bug("send-before-persist", "E1", "sends early", "", ("LIN", "SMS", "CRASH"), {"server": Early}),)
