// A register store on etcd's unmodified Raft library, as a lockstep program. system.py describes it.
package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"flag"
	"io"
	"log"
	"os"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

const tick, electionTicks = 50_000_000, 6 // a tick is in nanoseconds

var sendEarly = flag.Bool("send-before-persist", false, "a bug: messages don't wait for the disk")

type object = map[string]any

// A body is a Raft message of a peer, or a request of a client.
type body struct {
	Type                 string `json:"type"`
	MsgID                int    `json:"msg_id"`
	Raft                 []byte `json:"@bytes,omitempty"`
	Client               string
	Key, Value, From, To json.RawMessage
}

type record struct {
	Type    string `json:"type"`
	State   raftpb.HardState
	Entries []raftpb.Entry
}

type event struct {
	Event, Name, Src string
	Step, Random     int
	Members          []struct{ Name string }
	Records          []record
	Body             body
}

type node struct {
	id      uint64
	names   []string // by Raft ID; 0 is no node
	storage *raft.MemoryStorage
	raft    *raft.RawNode
	written any // the id of the newest record, or nil
	silence int // ticks left until this node stands for election
	values  map[string]json.RawMessage
	newest  map[string]int    // by client: its newest applied request,
	answers map[string]object // the answer to that,
	waiting map[string]int    // and the request that it waits for at this node
	effects []object
}

func start(e event) *node {
	n := &node{names: []string{""}, storage: raft.NewMemoryStorage(), values: map[string]json.RawMessage{},
		newest: map[string]int{}, answers: map[string]object{}, waiting: map[string]int{}}
	first := raftpb.SnapshotMetadata{Index: 1, Term: 1}
	for i, member := range e.Members {
		n.names = append(n.names, member.Name)
		first.ConfState.Voters = append(first.ConfState.Voters, uint64(i+1))
		if member.Name == e.Name {
			n.id = uint64(i + 1)
		}
	}
	check(n.storage.ApplySnapshot(raftpb.Snapshot{Metadata: first}))
	for _, r := range e.Records {
		n.store(r)
	}
	raw, err := raft.NewRawNode(&raft.Config{
		ID: n.id, Storage: n.storage, ElectionTick: electionTicks, HeartbeatTick: 1, PreVote: true,
		CheckQuorum: true, DisableProposalForwarding: true, MaxSizePerMsg: 4096, MaxInflightMsgs: 16,
		Logger: &raft.DefaultLogger{Logger: log.New(io.Discard, "", 0)},
	})
	check(err)
	n.raft = raw
	n.postponeElection(e)
	n.onTick(e)
	return n
}

func (n *node) store(r record) {
	check(n.storage.Append(r.Entries))
	check(n.storage.SetHardState(r.State))
}

func (n *node) emit(effect object) { n.effects = append(n.effects, effect) }

// The library draws election timeouts from a source that can't be seeded. So only leaders get real ticks,
// and the others are told when to campaign.
func (n *node) onTick(e event) {
	if n.raft.BasicStatus().RaftState == raft.StateLeader {
		n.raft.Tick()
	} else if n.raft.TickQuiesced(); n.silence > 0 {
		n.silence--
	} else {
		n.postponeElection(e)
		check(n.raft.Campaign())
	}
	n.emit(object{"effect": "set_timer", "name": "tick", "delay": tick})
}

func (n *node) postponeElection(e event) { n.silence = electionTicks + e.Random%electionTicks }

func (n *node) onMessage(e event) {
	if e.Body.Raft != nil {
		var m raftpb.Message
		check(m.Unmarshal(e.Body.Raft))
		_ = n.raft.Step(m) // it refuses only what it has no use for
		if status := n.raft.BasicStatus(); status.Lead == m.From || m.Type == raftpb.MsgVote && status.Vote == m.From {
			n.postponeElection(e)
		}
		return
	}
	e.Body.Client = e.Src
	command, err := json.Marshal(e.Body)
	check(err)
	if n.raft.Propose(command) == nil {
		n.waiting[e.Src] = e.Body.MsgID
	} else {
		n.reply(e.Body, object{"type": "error", "code": 11, "leader": n.names[n.raft.BasicStatus().Lead]})
	}
}

func (n *node) reply(request body, answer object) {
	n.emit(object{"effect": "reply", "dest": request.Client, "msg_id": request.MsgID, "body": answer, "after": n.written})
}

// drain turns what the library wants done into effects. All that leaves the node waits for its newest record.
func (n *node) drain() {
	for n.raft.HasReady() {
		ready, status := n.raft.Ready(), n.raft.BasicStatus()
		if r := (record{"ready", status.HardState, ready.Entries}); ready.MustSync {
			id, _ := n.written.(int)
			n.written = id + 1
			n.emit(object{"effect": "persist", "id": n.written, "record": r})
			n.store(r)
		}
		after := n.written
		if *sendEarly {
			after = nil
		}
		for _, m := range ready.Messages {
			data, err := m.Marshal()
			check(err)
			shown := object{"type": m.Type.String(), "term": m.Term, "index": m.Index, "entries": len(m.Entries), "reject": m.Reject, "@bytes": data}
			n.emit(object{"effect": "send", "dest": n.names[m.To], "body": shown, "after": after})
		}
		if ready.SoftState != nil {
			fields := object{"role": status.RaftState.String(), "term": status.Term}
			n.emit(object{"effect": "note", "kind": "role", "fields": fields, "after": n.written})
		}
		for _, entry := range ready.CommittedEntries {
			n.apply(entry)
		}
		n.raft.Advance(ready)
	}
}

func (n *node) apply(entry raftpb.Entry) {
	n.emit(object{"effect": "note", "kind": "applied", "fields": object{"slot": entry.Index, "value": entry.Term}, "after": n.written})
	var request body
	if json.Unmarshal(entry.Data, &request) != nil {
		return // a new leader's empty entry
	}
	client := request.Client
	if request.MsgID > n.newest[client] { // a client that retries may get a request into the log twice
		n.newest[client], n.answers[client] = request.MsgID, n.execute(request)
	}
	if request.MsgID == n.newest[client] && request.MsgID == n.waiting[client] {
		delete(n.waiting, client)
		n.reply(request, n.answers[client])
	}
}

func (n *node) execute(request body) object {
	value, _ := n.values[string(request.Key)].MarshalJSON() // null if the key is missing
	switch {
	case request.Type == "read":
		return object{"type": "read_ok", "value": json.RawMessage(value)}
	case request.Type == "write":
		n.values[string(request.Key)] = request.Value
	case request.Type != "cas":
		return object{"type": "error", "code": 10, "text": "unknown operation"}
	case !bytes.Equal(value, request.From):
		return object{"type": "error", "code": 22, "text": "the value differs"}
	default:
		n.values[string(request.Key)] = request.To
	}
	return object{"type": request.Type + "_ok"}
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func main() {
	flag.Parse()
	in, out := bufio.NewScanner(os.Stdin), json.NewEncoder(os.Stdout)
	in.Buffer(nil, 1<<30)
	var n *node
	for in.Scan() {
		var e event
		check(json.Unmarshal(in.Bytes(), &e))
		switch e.Event {
		case "hello":
			check(out.Encode(object{"version": 1, "reusable": true}))
			continue
		case "start":
			n = start(e)
		case "timer":
			n.onTick(e)
		case "message":
			n.onMessage(e)
		}
		n.drain()
		check(out.Encode(object{"step": e.Step, "effects": n.effects}))
		n.effects = nil
	}
}
