package redisbroker

import (
	"bytes"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// allocatedBy returns the bytes that the whole process allocates during f, so its callers must not be parallel tests.
func allocatedBy(f func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

func TestADamagedSizeDoesNotBlockATopic(t *testing.T) {
	x := newRig(t, nil)
	topic, sub := broker.DefaultTopic("t"), broker.DefaultSubscription("t", "s")
	withZstd(&topic)
	sub.MaxSize = 1 << 20
	applyDefinitions(t, x.b, broker.Definitions{Queues: []broker.QueueSettings{topic, sub}})
	r, err := x.b.Send(t.Context(), "t", broker.Outgoing{MessageID: "bad", Body: compressible, Delay: time.Second})
	x.ok(err)
	key, field := x.b.conn.Keys().Prefix("t")+"schm", fmt.Sprint(r[0].SequenceNumber)
	stored := x.server().HGet(t.Context(), key, field).Val()
	x.do(t, "HSET", key, field, strings.Replace(stored, fmt.Sprint("zstd=", len(compressible)), "zstd=500000000", 1))

	if n := allocatedBy(func() { x.after(time.Second) }); n > 250<<20 {
		t.Errorf("the fan-out allocated %d bytes", n)
	}
	x.send("t", 1, broker.Outgoing{MessageID: "after", Body: compressible})
	x.wantOrder(sub.Name, "after")
	x.wantCorruptDeadLetter(sub.Name, []byte(strings.SplitN(stored, "\n", 4)[3]))
}

func TestAnActionCountsTheOriginalSize(t *testing.T) {
	x := newRig(t, nil)
	topic, sub := broker.DefaultTopic("t"), broker.DefaultSubscription("t", "s")
	withZstd(&topic)
	topic.MaxMessageSize, sub.MaxMessageSize = len(compressible), len(compressible)
	sub.Subscription.Rules = []broker.Rule{{Name: "r", SQL: "1 = 1", Action: "SET k = 'v'"}}
	applyDefinitions(t, x.b, broker.Definitions{Queues: []broker.QueueSettings{topic, sub}})
	x.send("t", 1, broker.Outgoing{Body: compressible})
	x.send("t", 1, broker.Outgoing{Body: compressible, Delay: time.Second}) // waits at the topic, compressed
	x.after(time.Second)
	got := x.receive(broker.FormatDeadLetterPath(sub.Name), model.ReceiveOptions{Max: 2})
	direct, waited := &got[0].Unit.Messages[0], &got[1].Unit.Messages[0]
	if x.wantOriginal(waited); waited.Dead.Reason != "HeaderSizeExceeded" || waited.Dead.Description != direct.Dead.Description {
		t.Errorf("got %+v, want %+v", waited.Dead, direct.Dead)
	}
}

// The 40 bodies of each state take a few kilobytes in Redis and expand to 160 MiB.
func TestPagesOfCompressedBodiesAreBounded(t *testing.T) {
	const count, size = 40, 4 << 20
	x, m := newRig(t, nil), broker.Outgoing{Body: make([]byte, size)}
	for _, queue := range []string{"q", "out"} {
		x.configure(queue, func(q *broker.QueueSettings) { withZstd(q); q.MaxMessageSize, q.MaxSize = size, 0 })
	}
	wantLazyPeek := func(path string) {
		t.Helper()
		seen := 0
		n := allocatedBy(func() {
			x.ok(x.b.PeekEach(t.Context(), path, 0, count, func(got *broker.Message) bool {
				seen++
				if !bytes.Equal(got.Body, m.Body) {
					t.Errorf("%s: message %d has %d bytes", path, got.SequenceNumber, len(got.Body))
				}
				return seen < 2
			}))
		})
		if seen != 2 || n > count*size/2 {
			t.Errorf("%s: peeking at %d messages allocated %d bytes", path, seen, n)
		}
	}
	x.send("out", count, broker.Outgoing{Body: m.Body, Delay: time.Hour})
	wantLazyPeek("out")
	x.send("q", count, m)
	wantLazyPeek("q")

	for left := count; left > 0; {
		got, err := x.b.Receive(t.Context(), "q", model.ReceiveOptions{Max: count})
		x.ok(err)
		if n := len(got) * size; n == 0 || n > record.MaxExpandedBytes+2*size {
			t.Fatalf("one receive returned %d bytes", n)
		}
		x.settle("q", got, model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Mine"})
		left -= len(got)
	}
	wantLazyPeek(broker.FormatDeadLetterPath("q"))
	x.audit()
}
