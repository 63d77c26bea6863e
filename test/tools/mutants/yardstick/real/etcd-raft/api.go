// The clients' HTTP API, which every node serves. Raft may drop a proposal or a read without notice, so both are
// retried. Status 409 means that the request had no effect, and 504 that its outcome is unknown.

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/raft"
)

const (
	requestTimeout     = 3 * time.Second // Longer than the longest election timeout.
	retryInterval      = time.Second
	commandLifeEntries = 1000 // Bounds the number of results that the store remembers.
)

// waiters maps the ID of each pending request to a channel with room for one response.
type waiters[T any] struct{ sync.Map }

func (w *waiters[T]) notify(id string, response T) {
	if channel, found := w.LoadAndDelete(id); found {
		channel.(chan T) <- response
	}
}

type api struct {
	*replica
	idPrefix  string
	proposals atomic.Uint64
}

func newAPI(id uint64, r *replica) *api {
	if bug == reusedIDs {
		return &api{replica: r, idPrefix: fmt.Sprint(id)}
	}
	return &api{replica: r, idPrefix: randomID()}
}

func randomID() string {
	id := make([]byte, 8)
	must(rand.Read(id))
	return fmt.Sprintf("%x", id)
}

func (a *api) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	if request.URL.Path == "/status" {
		s := a.node.Status()
		w.Write(encode(map[string]any{"leader": s.Lead, "leads": s.RaftState == raft.StateLeader, "term": s.Term}))
		return
	}
	var c command
	if err := json.NewDecoder(request.Body).Decode(&c); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	if !a.hasLeader.Load() {
		http.Error(w, "no leader", http.StatusConflict)
		return
	}
	ctx, cancel := context.WithTimeout(request.Context(), requestTimeout)
	defer cancel()
	perform := a.write
	if c.Op == "read" {
		perform = a.read
	}
	if response, err := perform(ctx, c); err != nil {
		http.Error(w, err.Error(), http.StatusGatewayTimeout)
	} else {
		w.Write(response)
	}
}

func (a *api) write(ctx context.Context, c command) ([]byte, error) {
	c.ID = fmt.Sprintf("%s-%d", a.idPrefix, a.proposals.Add(1))
	c.ExpiryIndex = a.store.applied.Load() + commandLifeEntries
	done := make(chan bool, 1)
	a.store.writers.Store(c.ID, done)
	defer a.store.writers.Delete(c.ID)
	for ctx.Err() == nil {
		_ = a.node.Propose(ctx, encode(c))
		select {
		case succeeded := <-done:
			return encode(succeeded), nil
		case <-time.After(retryInterval):
		case <-ctx.Done():
		}
	}
	return nil, ctx.Err()
}

func (a *api) read(ctx context.Context, c command) ([]byte, error) {
	for ctx.Err() == nil {
		// Each attempt has its own ID. Otherwise, raft could count old heartbeat responses for the new attempt.
		id := randomID()
		confirmed := make(chan uint64, 1)
		a.readers.Store(id, confirmed)
		defer a.readers.Delete(id)
		_ = a.node.ReadIndex(ctx, []byte(id))
		select {
		case index := <-confirmed:
			for a.store.applied.Load() < index && ctx.Err() == nil {
				time.Sleep(time.Millisecond)
			}
			return a.store.read(c.Key), ctx.Err()
		case <-time.After(retryInterval):
		case <-ctx.Done():
		}
	}
	return nil, ctx.Err()
}
