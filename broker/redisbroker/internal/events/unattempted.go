package events

import (
	"context"
	"maps"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// Scripts note each dead letter that no attempt has made in the queue's list unattempted (lazy/unattempted.lua). Those are no events, since
// an expired backlog would push all others out of the stream.
const (
	notesPerCall   = 500
	queuesPerCall  = 100
	takeRetryDelay = time.Second
)

// TakeUnattempted removes those notes as they come and passes them to yield, until ctx ends.
func (es *Events) TakeUnattempted(ctx context.Context, yield func(broker.Event)) {
	var mu sync.Mutex
	noted, changed := map[string]bool{}, make(chan struct{}, 1) // key prefixes; "" stands for all
	defer es.hub.ListenUnattempted(func(prefix string) {
		mu.Lock()
		defer mu.Unlock()
		noted[prefix] = true
		select {
		case changed <- struct{}{}:
		default:
		}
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
		if retry = nil; es.takeAll(ctx, pending, yield) != nil { // the heartbeat warns of an outage
			retry = time.After(takeRetryDelay)
		}
	}
}

// takeAll empties the lists of the pending prefixes, and removes those from the map.
func (es *Events) takeAll(ctx context.Context, pending map[string]bool, yield func(broker.Event)) error {
	if pending[""] {
		queues, err := es.dir.QueueNames(ctx)
		if err != nil {
			return err
		}
		for _, queue := range queues {
			pending[es.conn.Keys().Prefix(queue)] = true
		}
		delete(pending, "")
	}
	for len(pending) > 0 {
		taken := map[string]*redis.StringSliceCmd{}
		_, failure := es.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
			for prefix := range pending {
				if taken[prefix] = pipe.LPopCount(ctx, prefix+"unattempted", notesPerCall); len(taken) == queuesPerCall {
					break
				}
			}
			return nil
		})
		hasProgress := false
		for prefix, reply := range taken {
			notes, err := reply.Result()
			for _, note := range notes {
				yield(eventOfNote(es.conn.Keys().QueueOf(prefix), note))
			}
			isEmptied := server.IsNil(err) || err == nil && failure == nil && len(notes) < notesPerCall
			if isEmptied {
				delete(pending, prefix)
			}
			hasProgress = hasProgress || isEmptied || len(notes) > 0
		}
		if !hasProgress {
			return failure
		}
	}
	return nil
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
