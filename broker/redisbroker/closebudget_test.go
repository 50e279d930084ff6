package redisbroker

import (
	"slices"
	"testing"

	"parley/broker"
	"parley/internal/testkit/tier"
)

func TestClosingAReaderOfDialogsKeepsTheBudget(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x := newRig(t, metered)
	const dialogs = 12
	for i := range dialogs + 1 {
		e := x.dialog(0)
		_, err := x.b.SendOn(t.Context(), e.Handle, broker.Outgoing{Body: make([]byte, 1<<20)})
		x.ok(err)
		if i == dialogs { // one shared group makes the queue look for the conversation of each message
			x.ok(x.b.Move(t.Context(), e.FarHandle, "11111111-1111-4111-8111-111111111111", 0))
		}
	}
	r, req := x.reader("to", dialogs+1, 1)
	for len(req.Free) > 0 {
		rep, err := r.Turn(t.Context(), req)
		x.ok(err)
		for _, u := range rep.Units {
			req.Free = slices.DeleteFunc(req.Free, func(slot int) bool { return slot == u.Slot })
		}
		req.Empty = len(req.Free)
	}
	x.wantBoundedCalls(func() { x.ok(r.Close(t.Context())) })
	x.wantCounts("to", broker.Counts{Ready: dialogs + 1})
	x.audit()
}
