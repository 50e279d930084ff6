package redisbroker

import (
	"bytes"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// The proxy has the limit of ElastiCache Serverless.
func TestTheLargestBatchAndCommitFitAnArgumentLimit(t *testing.T) {
	t.Parallel()
	const limit, largest = 3999, 1000
	p := redistest.NewProxy(t, redistest.Start(t).Addr())
	var rejected atomic.Int64
	refuseAll(p, func(words []string) bool { return len(words) > limit && rejected.Add(1) > 0 }, "ERR too many arguments")
	b := realTime(t, p.URL()).b
	defineQueues(t, b, 0, "q", "out")

	batch, effects := make([]broker.Outgoing, largest), make([]model.Effect, largest)
	for i := range batch {
		batch[i].Body = bytes.Repeat(fmt.Appendf(nil, "%d:\x00\xff", i), i%3)
		effects[i] = model.Effect{Kind: model.EffectSendTo, Queue: "out", Message: batch[i]}
	}
	for _, repeat := range []bool{false, true} {
		sent, err := b.SendWith(t.Context(), "out", broker.SendOptions{IdempotencyKey: "k"}, batch...)
		if err != nil || sent.Replayed != repeat {
			t.Fatalf("replayed %v, %v", sent.Replayed, err)
		}
	}

	// A busy reader commits and fetches in one transaction, and the last commit is a script of its own.
	const commits = 4
	r, unit := holdOne(t, b, time.Minute)
	_, err := b.Send(t.Context(), "q", batch[:commits-1]...)
	must(t, err)
	for i := range commits {
		var request model.TurnRequest
		if i < commits-1 {
			request = oneSlot()
		}
		request.Settle = []model.Settlement{{Unit: unit, Effects: effects}}
		reply, err := r.Turn(t.Context(), request)
		if must(t, err); len(reply.Units) > 0 {
			unit = reply.Units[0]
		}
	}

	const want = (1 + commits) * largest
	arrived, err := b.Peek(t.Context(), "out", 0, 2*want)
	if err != nil || len(arrived) != want {
		t.Fatalf("%d messages arrived, want %d: %v", len(arrived), want, err)
	}
	for i := range arrived {
		if !bytes.Equal(arrived[i].Body, batch[i%largest].Body) {
			t.Fatalf("message %d has the body %q", i, arrived[i].Body)
		}
	}
	if clean(t, b); rejected.Load() != 1 {
		t.Errorf("%d commands were rejected, want only the probe", rejected.Load())
	}
}
