package postgres

import (
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// crash ends the lease of a host that has received a message, and has committed it or not. On a busy machine, a short lease would end too soon.
func (r *rig) crash(committed bool) {
	d := r.receive(1)
	if committed {
		d.claim().commit()
	}
	if must(r.redis.Client(r).Do(r.Context(), "ZADD", "{shop/in}:rd", "XX", "CH", time.Now().UnixMilli(), d.reader.Name()).Int()) != 1 {
		r.Fatal("the reader has no lease")
	}
	redistest.Eventually(r, "the crash to be counted", func() bool {
		_, _ = r.b.Maintain(r.Context())
		return must(r.b.Queue(r.Context(), "in")).Counts.Locked == 0
	})
}

func TestTheInboxDecidesBeforeALimit(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for name, settings := range map[string]string{
		"deliveries": "max_delivery_count: 1, on_dead_letter: end, poison_message_handling: {status: off}",
		"poison":     "poison_message_handling: {status: on, rollbacks: 1}",
		"queue-wide": "poison_message_handling: {status: on, rollbacks: 1, scope: queue}",
	} {
		limitActed := func(r *rig) bool {
			return r.bodies(deadLetters) != "" || r.bodies("home") != "" || must(r.b.Queue(r.Context(), "in")).Status != broker.QueueActive
		}
		t.Run(name+"/committed", func(t *testing.T) {
			r := newRig(t)
			r.apply("queues: [{name: in, " + settings + "}]")
			r.dialog("a")
			if r.crash(true); limitActed(r) {
				t.Fatal("a committed message was reported as failed")
			}
			r.sweep()
			r.wantBodies("in", "")
			r.send("s", "b") // unlike a dialog's message, it is left to its redelivery
			r.crash(true)
			r.sweep()
			r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
			if r.want("a b", "a b"); limitActed(r) {
				t.Fatal("a committed message was reported as failed")
			}
		})
		t.Run(name+"/not committed", func(t *testing.T) {
			r := newRig(t)
			r.apply("queues: [{name: in, " + settings + "}]")
			r.dialog("a")
			if r.crash(false); limitActed(r) {
				t.Fatal("the limit acted before the inbox was asked")
			}
			r.receive(1).claim().wantSkipped(model.VerdictRollback).settle()
			m := append(r.messages(deadLetters), r.messages("in")...)[0]
			if m.Dead != nil {
				m.LastError, m.Attempts = m.Dead.LastError, m.Dead.Attempts
			}
			if !limitActed(r) || m.DeliveryCount != 1 || len(m.Attempts) != 1 || len(m.Properties) != 0 || !strings.HasPrefix(m.LastError, "HostCrash: the host died") {
				t.Fatalf("got %+v", m)
			}
			if m.Dead == nil {
				r.check(r.b.SetStatus(t.Context(), "in", broker.QueueActive))
				r.receive(1).claim().commit().settle()
			}
		})
	}
}

func TestACrashBelowTheLimitIsFollowedByAnAttempt(t *testing.T) {
	tier.Slow(t)
	r := newRig(t)
	r.send("", "a")
	r.crash(false)
	r.receive(1).claim().commit().settle()
	r.want("a", "a")
}
