// Command porcupine checks a history of the benchmarks with the library Porcupine.
//
//	porcupine FILE         a JSON array of Porcupine's operations, as log_forms.py writes it
//	porcupine MODEL FILE   splitbrain's JSON lines, as checks.py writes them
//
// The exit code is 0 if the history is linearizable, 1 if it is not, and 2 if it can't be read.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math"
	"os"

	"github.com/anishathalye/porcupine"
)

func main() {
	var isValid bool
	switch arguments := os.Args[1:]; len(arguments) {
	case 1:
		isValid = porcupine.CheckOperations(ofRecords, readArray(arguments[0]))
	case 2:
		isValid = checkLines(arguments[0], arguments[1])
	default:
		must(fmt.Errorf("expected FILE, or MODEL FILE"))
	}
	if !isValid {
		os.Exit(1)
	}
}

func must(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "porcupine:", err)
		os.Exit(2)
	}
}

// byKey returns a function that splits a history into those of its keys.
func byKey(keyOf func(input any) string) func([]porcupine.Operation) [][]porcupine.Operation {
	return func(history []porcupine.Operation) [][]porcupine.Operation {
		places := map[string]int{}
		var parts [][]porcupine.Operation
		for _, operation := range history {
			key := keyOf(operation.Input)
			place, isKnown := places[key]
			if !isKnown {
				place, places[key], parts = len(parts), len(parts), append(parts, nil)
			}
			parts[place] = append(parts[place], operation)
		}
		return parts
	}
}

// A record is an operation as json.Marshal writes Porcupine's. The value 0 is none.
type record struct {
	ClientId     int
	Call, Return int64
	Input        struct {
		Op, Key string
		Value   int
	}
	Output struct{ Value int }
}

var ofRecords = porcupine.Model{
	Partition: byKey(func(input any) string { return input.(*record).Input.Key }),
	Init:      func() any { return 0 },
	Hash:      func(state any) uint64 { return hash(state.(int)) },
	Step: func(state, input, _ any) (bool, any) {
		done := input.(*record)
		if done.Input.Op == "get" {
			return done.Output.Value == state.(int), state
		}
		return true, done.Input.Value
	},
}

func readArray(path string) []porcupine.Operation {
	text, err := os.ReadFile(path)
	must(err)
	var records []record
	must(json.Unmarshal(text, &records))
	history := make([]porcupine.Operation, len(records))
	for at := range records {
		each := &records[at]
		history[at] = porcupine.Operation{ClientId: each.ClientId, Input: each, Call: each.Call, Return: each.Return}
	}
	return history
}

// A call is an invocation of splitbrain's format together with its completion.
type call struct {
	key, f        string
	value, result json.RawMessage
	// isKnown is false after a timeout, and isApplied after a comparison that failed.
	isKnown, isApplied bool
}

// A step is a call with its values parsed, so that the search spends no time on that.
type step struct {
	key   string
	apply func(state any) (bool, any)
}

func checkLines(name, path string) bool {
	chosen, isKnown := models[name]
	if !isKnown {
		must(fmt.Errorf("there is no model %q", name))
	}
	return porcupine.CheckOperations(porcupine.Model{
		Partition: byKey(func(input any) string { return input.(*step).key }),
		Init:      func() any { return chosen.initial },
		Hash:      chosen.hash,
		Step:      func(state, input, _ any) (bool, any) { return input.(*step).apply(state) },
	}, readLines(path, chosen))
}

// readLines leaves out what failed, and reads that timed out. Other timeouts end after everything else.
func readLines(path string, chosen model) (history []porcupine.Operation) {
	type entry struct {
		Process, Value json.RawMessage
		Type, F, Key   string
		Applied        *bool
		position       int64
	}
	file, err := os.Open(path)
	must(err)
	decoder := json.NewDecoder(bufio.NewReader(file))
	invoked := map[string]entry{}
	for position := int64(0); decoder.More(); position++ {
		line := entry{position: position}
		must(decoder.Decode(&line))
		process := string(line.Process)
		if line.Type == "invoke" {
			invoked[process] = line
			continue
		}
		asked, isOpen := invoked[process]
		delete(invoked, process)
		isKnown := line.Type == "ok"
		if !isOpen || line.Type == "fail" || (!isKnown && (asked.F == "read" || asked.F == "get")) {
			continue
		}
		done := call{asked.Key, asked.F, asked.Value, line.Value, isKnown, line.Applied == nil || *line.Applied}
		operation := porcupine.Operation{Input: &step{done.key, chosen.step(done)}, Call: asked.position, Return: position}
		if !isKnown {
			operation.Return = math.MaxInt64
		}
		history = append(history, operation)
	}
	if len(invoked) > 0 {
		must(fmt.Errorf("%s has an invocation without a completion", path))
	}
	return history
}
