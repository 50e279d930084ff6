package hosts

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
)

const workersPerRead = 200

// WorkerReport is what the hosts know of one external worker on one queue.
type WorkerReport struct {
	Queue, Name, Client string
	Running             int // negative if the worker does not say
	LastPoll, LastSeen  time.Time
	IsOnline            bool // its next request is not overdue
}

// ListWorkers returns what NoteWorker has recorded on any host, by queue and name.
func (hs *Hosts) ListWorkers(ctx context.Context) (workers []WorkerReport, err error) {
	_, key, _ := hs.workerKeys()
	reports, err := hs.conn.ScanHash(ctx, key, "", workersPerRead)
	if err != nil {
		return nil, hs.conn.Fault("list workers", err)
	}
	now, err := hs.conn.Time(ctx, key)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.Sorted(maps.Keys(reports)) {
		f := strings.Split(reports[id], "|")
		if len(f) < 6 { // it has left
			continue
		}
		queue, name, _ := strings.Cut(id, "|")
		if overdue := now.Sub(time.UnixMilli(max(record.Int(f[1]), record.Int(f[3])))); overdue < workerLinger {
			workers = append(workers, WorkerReport{
				Queue: record.Unescape(queue), Name: record.Unescape(name), Client: record.Unescape(f[5]), Running: int(record.Int(f[4])),
				LastPoll: record.Time(f[0]), LastSeen: record.Time(f[2]), IsOnline: overdue < 0,
			})
		}
	}
	return workers, nil
}

// WorkersOf returns the names of up to five online workers for each of these queues.
func (hs *Hosts) WorkersOf(ctx context.Context, queues []string) (map[string][]string, error) {
	_, _, key := hs.workerKeys()
	names := map[string][]string{}
	var now time.Time
	for page := range slices.Chunk(queues, workersPerRead) {
		values, err := hs.conn.Redis().HMGet(ctx, key, record.EscapeAll(page)...).Result()
		if err == nil && now.IsZero() && slices.ContainsFunc(values, func(v any) bool { return v != nil }) {
			now, err = hs.conn.Time(ctx, key)
		}
		if err != nil {
			return nil, hs.conn.Fault("list workers", err)
		}
		for i, listed := range conn.ToStrings(values) {
			for pair := range slices.Chunk(strings.Split(listed, "|"), 2) {
				if len(pair) == 2 && record.Time(pair[1]).After(now) {
					names[page[i]] = append(names[page[i]], record.Unescape(pair[0]))
				}
			}
			slices.Sort(names[page[i]])
		}
	}
	return names, nil
}
