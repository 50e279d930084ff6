package redisbroker

import (
	"fmt"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestRenewWhileAResumeHasNoAnswer: the resume was done, so the old name is gone, and that says nothing; a reader that then gives up
// gives back what the new name holds.
func TestRenewWhileAResumeHasNoAnswer(t *testing.T) {
	tier.Slow(t)
	// A call that has no answer is given up after a third of the lease.
	for answered, lease := range map[bool]time.Duration{true: model.MaxLease, false: 1200 * time.Millisecond} {
		for server, url := range map[string]func() (string, string){
			"real":     func() (string, string) { s := redistest.Shared(t); return s.URL(), s.Addr() },
			"embedded": func() (string, string) { s := redistest.StartEmbedded(t); return s.URL(), s.Addr() },
		} {
			t.Run(fmt.Sprintf("%s, answered %v", server, answered), func(t *testing.T) {
				tier.NoRaceIfEmbedded(t)
				t.Parallel()
				direct, addr := url()
				_, fx := newHarness(t, direct, nil)
				applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("q", false)}})
				x := &lost{fixture: fx, t: t}
				x.send("s", "m0")
				p := redistest.NewProxy(t, addr)
				fx.opt.URL = p.URL()
				b := fx.open(t)
				o, err := b.OpenReader(t.Context(), "q", model.ReaderOptions{Slots: 1, Limit: 100, Lease: lease})
				if err != nil {
					t.Fatal(err)
				}
				p.CutReply(redistest.Command("EVALSHA", b.conn.DigestOf("turn")))
				held := p.HoldReply(redistest.Command("EVALSHA", b.conn.DigestOf("resume")))
				type answer struct {
					rep model.TurnReply
					err error
				}
				done := make(chan answer, 1)
				go func() {
					rep, err := o.Turn(t.Context(), oneSlot())
					done <- answer{rep, err}
				}()
				held.Await(t)
				if err := o.Renew(t.Context()); err != nil {
					t.Errorf("renew while the resume has no answer: %v", err)
				}
				if answered {
					held.Release()
				}
				a := <-done
				// Without an answer the call is made again within the lease, or the turn fails; either way nothing is counted.
				if answered && (a.err != nil || len(a.rep.Units) != 1) || a.err == nil && len(a.rep.Units) != 1 {
					t.Errorf("the turn: %d units, %v", len(a.rep.Units), a.err)
				}
				if err := o.Close(t.Context()); err != nil {
					t.Fatal(err)
				}
				s, err := fx.b.Snapshot(t.Context(), "q")
				if err != nil || len(s.Readers)+s.Attempts != 0 {
					t.Errorf("left after it closed: readers %v, %d counts, %v", s.Readers, s.Attempts, err)
				}
				d, err := fx.b.Receive(t.Context(), "q", model.ReceiveOptions{Max: 1})
				if err != nil || len(d) != 1 {
					t.Errorf("received at once after it: %+v, %v; want m0", d, err)
				}
			})
		}
	}
}

// TestNamesSurviveARollback: a client that connects after the namespace's numbers were lost is not taken for an earlier one, whose
// settlements are still remembered.
func TestNamesSurviveARollback(t *testing.T) {
	for server, url := range map[string]string{"real": redistest.Shared(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(server, func(t *testing.T) {
			tier.NoRaceIfEmbedded(t)
			_, fx := newHarness(t, url, nil)
			applyDefinitions(t, fx.b, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("q", false)}})
			x := &lost{fixture: fx, t: t}
			x.send("", "m0", "m1")
			for i, s := range []model.Settlement{
				{Verdict: model.VerdictCommit}, {Verdict: model.VerdictDeadLetter, Reason: "r"},
			} {
				fx.do(t, "DEL", fx.b.conn.Keys().Key("boot"))
				b := fx.open(t)
				d, err := b.Receive(t.Context(), "q", model.ReceiveOptions{Max: 1})
				if err != nil || len(d) != 1 {
					t.Fatal(d, err)
				}
				s.Unit = d[0].Unit
				res, err := b.Settle(t.Context(), "q", d[0].Token, s)
				if want := []model.Consequence{model.Committed, model.DeadLettered}[i]; err != nil || res.Consequence != want {
					t.Errorf("settlement %d: consequence %d, %v; want %d", i, res.Consequence, err, want)
				}
			}
			q, err := fx.b.Queue(t.Context(), "q")
			if err != nil || q.Counts.Locked != 0 || q.Counts.DeadLetter != 1 {
				t.Errorf("left: %+v, %v; want one dead letter", q.Counts, err)
			}
		})
	}
}
