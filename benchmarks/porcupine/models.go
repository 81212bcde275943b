package main

import (
	"encoding/json"
	"hash/maphash"
	"strconv"
)

// A model of checks.py. Its states can be compared with ==, and step turns a call into a change of them.
type model struct {
	initial any
	hash    func(state any) uint64
	step    func(call) func(state any) (bool, any)
}

// none stands for null among numbers. The stores of the benchmarks write no negative ones.
const none = -1

var seed = maphash.MakeSeed()

var models = map[string]model{
	"cas-register":       of(none, func(held int) uint64 { return hash(held) }, casRegister),
	"kv":                 of("", func(held string) uint64 { return maphash.String(seed, held) }, texts),
	"Texts":              of("", func(held string) uint64 { return maphash.String(seed, held) }, texts),
	"versioned-register": of([2]int{0, none}, func(held [2]int) uint64 { return hash(held[:]...) }, versions),
	"multi-register":     of([3]int{none, none, none}, func(held [3]int) uint64 { return hash(held[:]...) }, cells),
	"counter":            of(0, func(held int) uint64 { return hash(held) }, counter),
	"bank":               of([8]int{100}, func(held [8]int) uint64 { return hash(held[:]...) }, bank),
	"Stock":              of(0, func(held int) uint64 { return hash(held) }, stock),
	"BoundedQueue":       of([4]int{}, func(held [4]int) uint64 { return hash(held[:]...) }, boundedQueue),
	"Config":             of([2]int{0, none}, func(held [2]int) uint64 { return hash(held[:]...) }, config),
}

func of[State comparable](initial State, hash func(State) uint64, step func(call) func(State) (bool, State)) model {
	return model{initial, func(state any) uint64 { return hash(state.(State)) }, func(done call) func(any) (bool, any) {
		apply := step(done)
		return func(state any) (bool, any) { return apply(state.(State)) }
	}}
}

func hash(numbers ...int) (code uint64) {
	for _, number := range numbers {
		code = (code ^ code>>29 ^ uint64(number)) * 0x2545F4914F6CDD1D
	}
	return code
}

// parsed returns a JSON value. Each null in it leaves what the blank has there.
func parsed[Value any](text json.RawMessage, blank Value) Value {
	if len(text) > 0 {
		must(json.Unmarshal(text, &blank))
	}
	return blank
}

func reading[State comparable](found State) func(State) (bool, State) {
	return func(held State) (bool, State) { return held == found, held }
}

func casRegister(done call) func(int) (bool, int) {
	switch done.f {
	case "read":
		return reading(parsed(done.result, none))
	case "write":
		written := parsed(done.value, none)
		return func(int) (bool, int) { return true, written }
	}
	pair := parsed(done.value, [2]int{none, none})
	return func(held int) (bool, int) {
		if held == pair[0] {
			return done.isApplied, pair[1]
		}
		return !done.isKnown || !done.isApplied, held
	}
}

func texts(done call) func(string) (bool, string) {
	text := parsed(done.value, "")
	switch done.f {
	case "get":
		return reading(parsed(done.result, ""))
	case "put":
		return func(string) (bool, string) { return true, text }
	}
	return func(held string) (bool, string) { return true, held + text }
}

func versions(done call) func([2]int) (bool, [2]int) {
	if done.f == "read" {
		return reading(parsed(done.result, [2]int{0, none}))
	}
	told := parsed(done.value, [2]int{none, none})
	if done.isKnown {
		told = parsed(done.result, told)
	}
	return func(held [2]int) (bool, [2]int) {
		return told[0] == none || told[0] == held[0]+1, [2]int{held[0] + 1, told[1]}
	}
}

func cells(done call) func([3]int) (bool, [3]int) {
	type action struct {
		isWrite     bool
		cell, value int
	}
	told := done.value
	if done.isKnown {
		told = done.result
	}
	var actions []action
	for _, each := range parsed(told, [][3]json.RawMessage{}) {
		actions = append(actions, action{parsed(each[0], "") == "write", parsed(each[1], 0), parsed(each[2], none)})
	}
	return func(held [3]int) (bool, [3]int) {
		for _, each := range actions {
			if each.isWrite {
				held[each.cell] = each.value
			} else if done.isKnown && held[each.cell] != each.value {
				return false, held
			}
		}
		return true, held
	}
}

func counter(done call) func(int) (bool, int) {
	if done.f == "read" {
		return reading(parsed(done.result, 0))
	}
	amount := parsed(done.value, 0)
	return func(held int) (bool, int) { return true, held + amount }
}

func bank(done call) func([8]int) (bool, [8]int) {
	if done.f == "read" {
		var found [8]int
		balances := parsed(done.result, map[string]int{})
		for account := range found {
			found[account] = balances[strconv.Itoa(account)]
		}
		return reading(found)
	}
	transfer := parsed(done.value, struct{ From, To, Amount int }{})
	return func(held [8]int) (bool, [8]int) {
		if held[transfer.From] < transfer.Amount {
			return !done.isKnown, held
		}
		held[transfer.From] -= transfer.Amount
		held[transfer.To] += transfer.Amount
		return true, held
	}
}

func stock(done call) func(int) (bool, int) {
	if done.f == "restock" {
		return counter(done)
	}
	wasSold := done.isKnown && parsed(done.result, false)
	return func(held int) (bool, int) {
		if held > 0 {
			return wasSold || !done.isKnown, held - 1
		}
		return !wasSold, held
	}
}

// boundedQueue has 0 in each free place. Its items are positive.
func boundedQueue(done call) func([4]int) (bool, [4]int) {
	if done.f == "poll" {
		found := parsed(done.result, 0)
		return func(held [4]int) (bool, [4]int) {
			return !done.isKnown || held[0] == found, [4]int{held[1], held[2], held[3]}
		}
	}
	item, wasTaken := parsed(done.value, 0), done.isKnown && parsed(done.result, false)
	return func(held [4]int) (bool, [4]int) {
		for place := range held {
			if held[place] == 0 {
				held[place] = item
				return wasTaken || !done.isKnown, held
			}
		}
		return !wasTaken, held
	}
}

func config(done call) func([2]int) (bool, [2]int) {
	switch done.f {
	case "get":
		return reading(parsed(done.result, [2]int{0, none}))
	case "set":
		written, version := parsed(done.value, none), parsed(done.result, none)
		return func(held [2]int) (bool, [2]int) {
			return !done.isKnown || version == held[0]+1, [2]int{held[0] + 1, written}
		}
	}
	asked, hasMatched := parsed(done.value, [2]int{}), done.isKnown && parsed(done.result, false)
	return func(held [2]int) (bool, [2]int) {
		if asked[0] == held[0] {
			return hasMatched || !done.isKnown, [2]int{held[0] + 1, asked[1]}
		}
		return !hasMatched, held
	}
}
