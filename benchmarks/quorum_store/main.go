// Registers on a majority of replicas, after Attiya, Bar-Noy and Dolev, with five mistakes to choose from.
//
// A write asks a majority for the newest version, and stores its value with a later one at a majority. A read
// asks in the same way, and stores what it found at a majority before it answers.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"
)

var (
	self     = flag.String("self", "", "the address of this replica")
	replicas = flag.String("replicas", "", "the addresses of all replicas, with commas")
	folder   = flag.String("folder", "", "where the journal is")
	bug      = flag.String("bug", "none",
		"no-write-back, minority-read, minority-write, own-version or no-sync")

	peers = http.Client{Timeout: time.Second, Transport: &http.Transport{MaxIdleConnsPerHost: 32}}
)

// A cell is a version of a register. Tie orders the writes that chose the same Version.
type cell struct {
	Key, Value   string
	Version, Tie int64
}

func (c cell) isAfter(other cell) bool {
	return c.Version > other.Version || c.Version == other.Version && c.Tie > other.Tie
}

type replica struct {
	sync.Mutex
	journal *os.File
	cells   map[string]cell
}

// open reads the journal, and cuts off a last record that a power cut has torn.
func open() *replica {
	journal, err := os.OpenFile(filepath.Join(*folder, "journal"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	must(err)
	r := &replica{journal: journal, cells: map[string]cell{}}
	records, whole := json.NewDecoder(journal), int64(0)
	for c := (cell{}); records.Decode(&c) == nil; whole = records.InputOffset() {
		r.cells[c.Key] = c
	}
	must(journal.Truncate(whole))
	must(journal.Sync()) // a killed process may have left records that are not on the disk yet
	directory, err := os.Open(*folder)
	must(err)
	must(directory.Sync())
	return r
}

// merge keeps a cell if it is the newest so far, and returns the newest.
func (r *replica) merge(c cell) cell {
	r.Lock()
	defer r.Unlock()
	if c.isAfter(r.cells[c.Key]) {
		must(json.NewEncoder(r.journal).Encode(c))
		if *bug != "no-sync" {
			must(r.journal.Sync())
		}
		r.cells[c.Key] = c
	}
	return r.cells[c.Key]
}

// round has each replica merge a cell, and returns the newest one that a majority then has.
// With the bug that is named, the first answer is enough.
func round(c cell, hastyBug string) (cell, error) {
	all := strings.Split(*replicas, ",")
	answers, needed := make(chan *cell, len(all)), len(all)/2+1
	if *bug == hastyBug {
		needed = 1
	}
	for _, address := range all {
		go func(address string) { answers <- mergeAt(address, c) }(address)
	}
	for range all {
		if answer := <-answers; answer != nil {
			if answer.isAfter(c) {
				c = *answer
			}
			if needed--; needed == 0 {
				return c, nil
			}
		}
	}
	return c, errors.New("no majority has answered")
}

func mergeAt(address string, c cell) (newest *cell) {
	request, err := json.Marshal(c)
	must(err)
	reply, err := peers.Post("http://"+address+"/merge", "application/json", bytes.NewReader(request))
	if err != nil {
		return nil
	}
	defer reply.Body.Close()
	if body, err := io.ReadAll(reply.Body); err != nil || json.Unmarshal(body, &newest) != nil {
		return nil
	}
	return newest
}

func read(w http.ResponseWriter, request *http.Request) {
	newest, err := round(cell{Key: request.FormValue("key")}, "minority-read")
	if err == nil && *bug != "no-write-back" {
		_, err = round(newest, "minority-read")
	}
	switch {
	case err != nil:
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
	case newest.Version == 0:
		w.WriteHeader(http.StatusNotFound)
	default:
		fmt.Fprint(w, newest.Value)
	}
}

func (r *replica) write(w http.ResponseWriter, request *http.Request) {
	key := request.FormValue("key")
	newest, err := r.merge(cell{Key: key}), error(nil)
	if *bug != "own-version" {
		newest, err = round(cell{Key: key}, "")
	}
	if err == nil {
		_, err = round(cell{key, request.FormValue("value"), newest.Version + 1, rand.Int63()}, "minority-write")
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	w.WriteHeader(http.StatusNoContent)
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	rand.Seed(time.Now().UnixNano())
	r := open()
	http.HandleFunc("/read", read)
	http.HandleFunc("/write", r.write)
	http.HandleFunc("/merge", func(w http.ResponseWriter, request *http.Request) {
		var c cell
		if json.NewDecoder(request.Body).Decode(&c) == nil {
			json.NewEncoder(w).Encode(r.merge(c))
		}
	})
	must(http.ListenAndServe(*self, nil))
}
