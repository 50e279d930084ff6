package redisbroker

import (
	"context"
	"time"

	"parley/broker/redisbroker/internal/hosts"
)

// WorkerReport is what a host knows of one external worker on one queue.
type WorkerReport = hosts.WorkerReport

// NoteWorker lists a worker of a queue for ttl, which must be under 10 minutes. running is negative if it is unknown. NoteWorker does not wait
// for Redis: reports are written in the background, once a second.
func (b *Broker) NoteWorker(queue, name, client string, running int, polled bool, ttl time.Duration) {
	b.hosts.NoteWorker(WorkerReport{Queue: queue, Name: name, Client: client, Running: running}, polled, ttl)
}

// ListWorkers returns what NoteWorker has recorded on any host, by queue and name.
func (b *Broker) ListWorkers(ctx context.Context) ([]WorkerReport, error) {
	return b.hosts.ListWorkers(ctx)
}
