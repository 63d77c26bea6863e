// The state machine. A node proposes a command again when it sees no result, so the log can hold several copies of a
// command. The store remembers each result until the command expires, and ignores the copies that come later still.

package main

import (
	"encoding/json"
	"sync"
	"sync/atomic"

	"go.etcd.io/etcd/raft/raftpb"
)

type command struct {
	ID, Op, Key     string
	Value, Expected float64
	ExpiryIndex     uint64
}

type result struct {
	Succeeded   bool
	ExpiryIndex uint64
}

type contents struct {
	Values  map[string]any
	Results map[string]result
}

type store struct {
	mutex sync.Mutex
	contents
	applied atomic.Uint64
	writers waiters[bool]
}

func (s *store) apply(entry raftpb.Entry) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.applied.Store(entry.Index)
	if len(entry.Data) == 0 {
		return
	}
	var c command
	check(json.Unmarshal(entry.Data, &c))
	if c.ExpiryIndex < entry.Index {
		return
	}
	earlier, found := s.Results[c.ID]
	isCopy := found && earlier.ExpiryIndex >= entry.Index
	if !isCopy || bug == appliedTwice {
		s.Results[c.ID] = result{Succeeded: s.execute(c), ExpiryIndex: c.ExpiryIndex}
	}
	s.writers.notify(c.ID, s.Results[c.ID].Succeeded)
}

func (s *store) execute(c command) bool {
	switch {
	case c.Op == "append":
		list, _ := s.Values[c.Key].([]any)
		s.Values[c.Key] = append(list, c.Value)
	case c.Op == "write", c.Op == "cas" && s.Values[c.Key] == c.Expected:
		s.Values[c.Key] = c.Value
	default:
		return false
	}
	return true
}

func (s *store) read(key string) []byte {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	return encode(s.Values[key])
}

func (s *store) serialize() []byte {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	for id, r := range s.Results {
		if r.ExpiryIndex <= s.applied.Load() {
			delete(s.Results, id)
		}
	}
	return encode(s.contents)
}

func (s *store) restore(data []byte, index uint64) {
	s.mutex.Lock()
	defer s.mutex.Unlock()
	s.contents = contents{Values: map[string]any{}, Results: map[string]result{}}
	check(json.Unmarshal(data, &s.contents))
	s.applied.Store(index)
}
