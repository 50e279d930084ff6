package events

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/system/sleep"
)

// Scripts note each dead letter that no attempt has made in the queue's list unattempted (lazy/unattempted.lua). Those are no events, since
// an expired backlog would push all others out of the stream.
const (
	notesPerCall   = 500
	queuesPerCall  = 100
	takeRetryDelay = time.Second

	notesExportLimit = 15 * time.Second
	notesLease       = notesExportLimit + 5*time.Second
)

// Exporter takes some notes. After an error they stay in Redis.
type Exporter = func(context.Context, []broker.Event) error

// ExportUnattempted passes the dead letters that no attempt has made, such as expired messages, to export until ctx ends. Only one of the namespace's
// callers has each at a time, and it stays in Redis until export has returned nil. Its fields are reason, message_id and traceparent; or only omitted,
// the number of those beyond what Redis keeps.
func (es *Events) ExportUnattempted(ctx context.Context, export Exporter) {
	var mu sync.Mutex
	noted, changed := map[string]bool{}, make(chan struct{}, 1) // key prefixes; "" stands for all
	defer es.hub.ListenUnattempted(func(prefix string) {
		mu.Lock()
		defer mu.Unlock()
		noted[prefix] = true
		sleep.Wake(changed)
	})()
	pending := map[string]bool{}
	var retry <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-changed:
		case <-retry:
		}
		mu.Lock()
		maps.Copy(pending, noted)
		clear(noted)
		mu.Unlock()
		if retry = nil; !es.exportAll(ctx, pending, export) {
			retry = time.After(takeRetryDelay)
		}
	}
}

// exportAll empties the lists of the pending prefixes, and removes those from the map. It reports whether none is left.
func (es *Events) exportAll(ctx context.Context, pending map[string]bool, export Exporter) bool {
	if pending[""] {
		prefixes, err := es.queuesWithNotes(ctx)
		for _, prefix := range prefixes {
			pending[prefix] = true
		}
		if err == nil { // the heartbeat warns of an outage
			delete(pending, "")
		}
	}
	for prefix := range pending {
		if prefix == "" {
			continue
		}
		isEmptied, err := es.exportQueue(ctx, prefix, export)
		if err != nil {
			return false
		}
		if isEmptied {
			delete(pending, prefix)
		}
	}
	return len(pending) == 0
}

// queuesWithNotes returns their key prefixes; after an error, those that it has found.
func (es *Events) queuesWithNotes(ctx context.Context) (prefixes []string, err error) {
	queues, err := es.dir.QueueNames(ctx)
	for some := range slices.Chunk(es.conn.Keys().Prefixes(queues), queuesPerCall) {
		exist, failure := es.conn.PipeEach(ctx, some, func(pipe redis.Pipeliner, prefix string) *redis.IntCmd {
			return pipe.Exists(ctx, prefix+"unattempted")
		})
		for i, prefix := range some {
			if exist[i].Val() == 1 {
				prefixes = append(prefixes, prefix)
			}
		}
		err = cmp.Or(err, failure)
	}
	return prefixes, err
}

// exportQueue returns only the error of export: a queue whose node is down, or whose lease another host has, must not block the others.
func (es *Events) exportQueue(ctx context.Context, prefix string, export Exporter) (isEmptied bool, err error) {
	holder := rand.Text()
	var exported []any
	for {
		wanted := notesPerCall
		if err != nil || ctx.Err() != nil {
			wanted = 0
		}
		args := append([]any{es.conn.Now(), holder, notesLease.Milliseconds(), wanted}, exported...)
		calling, cancel := context.WithTimeout(context.WithoutCancel(ctx), server.CallTimeout) // or a shutdown would repeat the last export
		reply, failure := es.conn.Repeat(calling, "unattempted_page", prefix+"meta", args...)
		cancel()
		notes, isPage := reply.([]any)
		if len(notes) == 0 {
			return failure == nil && isPage && wanted > 0, cmp.Or(err, ctx.Err())
		}
		events := make([]broker.Event, len(notes))
		for i, note := range conn.ToStrings(notes) {
			events[i] = eventOfNote(es.conn.Keys().QueueOf(prefix), note)
		}
		exporting, cancel := context.WithTimeout(ctx, notesExportLimit)
		if exported, err = notes, export(exporting, events); err != nil {
			exported = nil
		}
		cancel()
	}
}

func eventOfNote(queue, note string) broker.Event {
	if count, isOverflow := strings.CutPrefix(note, "+"); isOverflow {
		omitted, _ := strconv.Atoi(count) // a script wrote it
		return broker.Event{Queue: queue, Fields: map[string]any{"omitted": omitted}}
	}
	var fields [4]string
	copy(fields[:], strings.Split(note, "|"))
	return broker.Event{Queue: queue, Time: record.Time(fields[0]), Fields: map[string]any{
		"reason": record.Unescape(fields[1]), "message_id": record.Unescape(fields[2]), "traceparent": fields[3],
	}}
}
