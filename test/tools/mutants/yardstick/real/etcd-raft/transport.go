// Raft messages travel in batches over HTTP. Each peer has its own queue, so an unreachable peer delays no other.
// Raft tolerates lost messages, so the transport never retries.

package main

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"time"

	"go.etcd.io/etcd/raft"
	"go.etcd.io/etcd/raft/raftpb"
)

const (
	peerTimeout = time.Second
	queueLength = 1024
)

type transport struct {
	node   raft.Node
	queues []chan raftpb.Message
}

func newTransport(node raft.Node, addresses []string) *transport {
	t := &transport{node: node}
	for _, address := range addresses {
		queue := make(chan raftpb.Message, queueLength)
		t.queues = append(t.queues, queue)
		go t.deliver(queue, "http://"+address)
	}
	return t
}

func (t *transport) send(messages []raftpb.Message) {
	for _, message := range messages {
		select {
		case t.queues[message.To-1] <- message:
		default:
			t.report(message, false)
		}
	}
}

func (t *transport) deliver(queue chan raftpb.Message, url string) {
	client := http.Client{Timeout: peerTimeout, Transport: &http.Transport{}}
	for first := range queue {
		batch := []raftpb.Message{first}
		for len(queue) > 0 {
			batch = append(batch, <-queue)
		}
		response, err := client.Post(url, "application/json", bytes.NewReader(encode(batch)))
		if err == nil {
			response.Body.Close()
		}
		for _, message := range batch {
			t.report(message, err == nil && response.StatusCode == http.StatusOK)
		}
	}
}

func (t *transport) report(message raftpb.Message, delivered bool) {
	status := raft.SnapshotFinish
	if !delivered {
		status = raft.SnapshotFailure
		t.node.ReportUnreachable(message.To)
	}
	if message.Type == raftpb.MsgSnap {
		t.node.ReportSnapshot(message.To, status)
	}
}

func (t *transport) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	var batch []raftpb.Message
	if err := json.NewDecoder(request.Body).Decode(&batch); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	for _, message := range batch {
		if message.Type == raftpb.MsgProp {
			go t.step(message) // A proposal blocks while there is no leader, and must not delay the votes behind it.
		} else {
			t.step(message)
		}
	}
}

func (t *transport) step(message raftpb.Message) {
	ctx, cancel := context.WithTimeout(context.Background(), peerTimeout)
	defer cancel()
	_ = t.node.Step(ctx, message)
}
