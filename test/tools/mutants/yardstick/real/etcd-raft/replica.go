// The loop that drives raft: it saves, then sends, then hands committed entries to the store. The store applies them
// in its own goroutine, so that applying overlaps with the next sync.

package main

import (
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

const (
	tickInterval    = 100 * time.Millisecond // With electionTicks, these are etcd's default timeouts.
	electionTicks   = 10
	snapshotEntries = 200 // Small, so that a test of a few seconds compacts the log.
	retainedEntries = 50  // A follower that is less far behind needs no snapshot.
)

type replica struct {
	node      raft.Node
	disk      *disk
	transport *transport
	store     store
	readers   waiters[uint64]
	hasLeader atomic.Bool
	committed chan raftpb.Entry
	unapplied sync.WaitGroup
}

func newReplica(id uint64, directory string, addresses []string) *replica {
	var voters []uint64
	for position := range addresses {
		voters = append(voters, uint64(position+1))
	}
	r := &replica{disk: openDisk(directory, voters), committed: make(chan raftpb.Entry, snapshotEntries)}
	snapshot := must(r.disk.memory.Snapshot())
	config := raft.Config{
		ID: id, Storage: r.disk.memory, Applied: snapshot.Metadata.Index,
		ElectionTick: electionTicks, HeartbeatTick: 1, CheckQuorum: true, PreVote: true,
		MaxSizePerMsg: 1 << 20, MaxInflightMsgs: 256,
	}
	if bug == tickLease {
		config.ReadOnlyOption = raft.ReadOnlyLeaseBased
	}
	if bug == commitAsApplied {
		config.Applied = r.disk.state.Commit
	}
	r.store.restore(snapshot.Data, config.Applied)
	r.node = raft.RestartNode(&config)
	r.transport = newTransport(r.node, addresses)
	return r
}

func (r *replica) run() {
	go func() {
		for entry := range r.committed {
			r.store.apply(entry)
			r.unapplied.Done()
		}
	}()
	ticker := time.NewTicker(tickInterval)
	for {
		select {
		case <-ticker.C:
			r.node.Tick()
		case ready := <-r.node.Ready():
			r.process(ready)
			r.node.Advance()
		}
	}
}

func (r *replica) process(ready raft.Ready) {
	if ready.SoftState != nil {
		r.hasLeader.Store(ready.Lead != raft.None)
	}
	r.disk.save(ready)
	r.transport.send(ready.Messages)
	if !raft.IsEmptySnap(ready.Snapshot) {
		r.unapplied.Wait()
		r.store.restore(ready.Snapshot.Data, ready.Snapshot.Metadata.Index)
	}
	for _, entry := range ready.CommittedEntries {
		r.unapplied.Add(1)
		r.committed <- entry
	}
	for _, state := range ready.ReadStates {
		r.readers.notify(string(state.RequestCtx), state.Index)
	}
	if count := len(ready.CommittedEntries); count > 0 {
		r.compactIfDue(ready.CommittedEntries[count-1].Index)
	}
}

func (r *replica) compactIfDue(index uint64) {
	previous := must(r.disk.memory.Snapshot()).Metadata
	if index < previous.Index+snapshotEntries {
		return
	}
	if bug != earlySnapshot {
		r.unapplied.Wait()
	}
	r.disk.saveSnapshot(must(r.disk.memory.CreateSnapshot(index, &previous.ConfState, r.store.serialize())))
	check(r.disk.memory.Compact(index - retainedEntries))
}
