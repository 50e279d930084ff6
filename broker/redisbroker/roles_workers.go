package redisbroker

import (
	"context"

	"parley/broker/redisbroker/internal/hosts"
	"parley/internal/model/workernote"
)

// WorkerReport is what the hosts know of one external worker on one queue.
type WorkerReport = hosts.WorkerReport

// NoteWorker records a worker's request. It does not wait for Redis: notes are written in the background, once a second.
// It is for the HTTP API; other modules cannot name its argument.
func (b *Broker) NoteWorker(note workernote.Note) { b.hosts.NoteWorker(note) }

// ListWorkers returns what NoteWorker has recorded on any host, by queue and name.
func (b *Broker) ListWorkers(ctx context.Context) ([]WorkerReport, error) {
	return b.hosts.ListWorkers(ctx)
}

// WorkersOf returns the names of up to five online workers for each of these queues.
func (b *Broker) WorkersOf(ctx context.Context, queues []string) (map[string][]string, error) {
	return b.hosts.WorkersOf(ctx, queues)
}
