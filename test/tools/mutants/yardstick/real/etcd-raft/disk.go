// Durable storage: a log with one JSON record per line, and the snapshot file that the log's first record names.
// Compaction replaces the log by a rename, so a crash leaves either the old log or the new one.

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

type record struct {
	Base    *raftpb.SnapshotMetadata `json:",omitempty"`
	State   raftpb.HardState
	Entries []raftpb.Entry
}

type disk struct {
	directory string
	log       *os.File
	memory    *raft.MemoryStorage
	state     raftpb.HardState
}

func openDisk(directory string, voters []uint64) *disk {
	d := &disk{directory: directory, memory: raft.NewMemoryStorage()}
	content, err := os.ReadFile(d.logPath())
	if os.IsNotExist(err) {
		// All nodes start from the same empty snapshot, so the log needs no configuration entries.
		base := raftpb.SnapshotMetadata{Index: 1, Term: 1, ConfState: raftpb.ConfState{Voters: voters}}
		content, err = json.Marshal(record{Base: &base, State: raftpb.HardState{Term: 1, Commit: 1}})
	}
	check(err)
	for _, line := range bytes.Split(content, []byte("\n")) {
		var r record
		if json.Unmarshal(line, &r) != nil {
			break // An incomplete record was never synced. The rewrite below removes it.
		}
		if r.Base != nil {
			check(d.memory.ApplySnapshot(raftpb.Snapshot{Metadata: *r.Base, Data: d.readSnapshot(r.Base.Index)}))
		}
		d.cache(r.State, r.Entries)
	}
	d.rewriteLog()
	return d
}

func (d *disk) logPath() string {
	return filepath.Join(d.directory, "log")
}

// The padding makes the paths sort by index.
func (d *disk) snapshotPath(index uint64) string {
	return filepath.Join(d.directory, fmt.Sprintf("%020d.snap", index))
}

func (d *disk) listSnapshots() []string {
	return must(filepath.Glob(filepath.Join(d.directory, "*.snap")))
}

// readSnapshot returns the newest snapshot up to the index. A later one belongs to an interrupted compaction.
func (d *disk) readSnapshot(index uint64) []byte {
	data := []byte("{}")
	for _, path := range d.listSnapshots() {
		if path <= d.snapshotPath(index) {
			data = must(os.ReadFile(path))
		}
	}
	return data
}

func (d *disk) cache(state raftpb.HardState, entries []raftpb.Entry) {
	if !raft.IsEmptyHardState(state) {
		d.state = state
		check(d.memory.SetHardState(state))
	}
	check(d.memory.Append(entries))
}

func (d *disk) save(ready raft.Ready) {
	if !raft.IsEmptySnap(ready.Snapshot) {
		check(d.memory.ApplySnapshot(ready.Snapshot))
		d.cache(ready.HardState, ready.Entries)
		d.saveSnapshot(ready.Snapshot)
	} else if len(ready.Entries) > 0 || !raft.IsEmptyHardState(ready.HardState) {
		d.cache(ready.HardState, ready.Entries)
		check(json.NewEncoder(d.log).Encode(record{State: d.state, Entries: ready.Entries}))
		if ready.MustSync {
			check(d.log.Sync())
		}
	}
}

func (d *disk) saveSnapshot(snapshot raftpb.Snapshot) {
	newest := d.snapshotPath(snapshot.Metadata.Index)
	if bug == logBeforeSnapshot {
		d.rewriteLog()
		replaceFile(newest, snapshot.Data)
	} else {
		replaceFile(newest, snapshot.Data)
		d.rewriteLog()
	}
	for _, path := range d.listSnapshots() {
		if path != newest {
			check(os.Remove(path))
		}
	}
}

func (d *disk) rewriteLog() {
	base := must(d.memory.Snapshot()).Metadata
	first := record{Base: &base, State: d.state}
	if last := must(d.memory.LastIndex()); last > base.Index {
		first.Entries = must(d.memory.Entries(base.Index+1, last+1, math.MaxUint64))
	}
	if d.log != nil {
		check(d.log.Close())
	}
	replaceFile(d.logPath(), append(encode(first), '\n'))
	d.log = must(os.OpenFile(d.logPath(), os.O_WRONLY|os.O_APPEND, 0))
}

func replaceFile(path string, content []byte) {
	file := must(os.Create(path + ".tmp"))
	must(file.Write(content))
	check(file.Sync())
	check(file.Close())
	check(os.Rename(file.Name(), path))
	directory := must(os.Open(filepath.Dir(path)))
	check(directory.Sync())
	check(directory.Close())
}
