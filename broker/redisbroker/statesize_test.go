package redisbroker

import (
	"errors"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

func putState(key string, size int) model.Effect {
	return model.Effect{Kind: model.EffectPutState, Key: key, Value: make([]byte, size)}
}

// commitState commits a new message of the session s with these effects. One that is rejected is purged.
func (x *rig) commitState(effects ...model.Effect) error {
	x.send("q", 1, broker.Outgoing{SessionID: "s"})
	d := x.receive("q", model.ReceiveOptions{})[0]
	_, rejected := x.b.Settle(x.t.Context(), "q", d.Token, model.Settlement{Unit: d.Unit, Effects: effects})
	_, err := x.b.Purge(x.t.Context(), "q")
	x.ok(err)
	return rejected
}

func TestStateStaysWithinItsLimit(t *testing.T) {
	x := newRig(t, nil)
	x.ok(x.commitState(putState("a", 300)))
	x.configure("q", func(q *broker.QueueSettings) { q.MaxStateSize = 100 })
	x.ok(x.commitState(putState("a", 200))) // still above the limit, but smaller
	x.ok(x.commitState(putState("b", 99), model.Effect{Kind: model.EffectDeleteState, Key: "a"}))
	if err := x.commitState(putState("c", 0)); !errors.Is(err, broker.ErrStateSize) {
		t.Errorf("101 bytes of state: got %v", err)
	}
	x.audit()
}

func TestLargeStateIsLoggedOnce(t *testing.T) {
	x, warnings := newRig(t, nil), 0
	x.opt.Log = func(msg string, _ ...any) { warnings += strings.Count(msg, "state is large") }
	x.b = x.open(t)
	for want, size := range []int{model.AdvisedStateSize - 1, model.AdvisedStateSize} {
		x.ok(x.commitState(putState("k", size)))
		x.send("q", 3, broker.Outgoing{SessionID: "s"})
		if x.drain("q", 1, 1, alwaysCommit); warnings != want {
			t.Errorf("%d warnings at %d bytes, want %d", warnings, size+1, want)
		}
	}
}
