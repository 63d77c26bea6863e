// A replicated key-value server on etcd's raft library. The flag -bug selects one of the published bugs in bugs.json.
//
// To build it, install Debian's package golang-etcd-server-dev, and run:
//
//	GO111MODULE=off GOPATH=/usr/share/gocode CGO_ENABLED=0 go build -o server .
package main

import (
	"encoding/json"
	"flag"
	"log"
	"net/http"
	"strings"
)

const (
	tickLease         = "tick-lease"
	appliedTwice      = "applied-twice"
	reusedIDs         = "reused-ids"
	earlySnapshot     = "early-snapshot"
	commitAsApplied   = "commit-as-applied"
	logBeforeSnapshot = "log-before-snapshot"
)

var bug string

func main() {
	id := flag.Uint64("id", 1, "position of this node in -cluster, from 1")
	directory := flag.String("data", ".", "directory for the log and the snapshots")
	clientAddress := flag.String("http", "", "address to listen on for clients")
	peerAddress := flag.String("peer", "", "address to listen on for peers")
	cluster := flag.String("cluster", "", "peer addresses of all nodes, separated by commas")
	flag.StringVar(&bug, "bug", "none", "a name from bugs.json, or none")
	flag.Parse()
	switch bug {
	case "none", tickLease, appliedTwice, reusedIDs, earlySnapshot, commitAsApplied, logBeforeSnapshot:
	default:
		log.Fatalf("unknown bug %q: use a name from bugs.json, or none", bug)
	}

	r := newReplica(*id, *directory, strings.Split(*cluster, ","))
	go func() { log.Fatal(http.ListenAndServe(*peerAddress, r.transport)) }()
	go func() { log.Fatal(http.ListenAndServe(*clientAddress, newAPI(*id, r))) }()
	r.run()
}

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func encode(value any) []byte {
	return must(json.Marshal(value))
}
