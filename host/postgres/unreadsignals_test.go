package postgres

import (
	"testing"

	"parley/broker"
	"parley/internal/testkit/tier"
)

func TestAnUnreadSignalBecomesADeadLetterHoweverItsWorkflowEnds(t *testing.T) {
	tier.Slow(t)
	signal := func(r *rig) {
		must(r.b.SendWith(r.Context(), "work", broker.SendOptions{AsSignal: "paid"}, broker.Outgoing{MessageID: "a", Body: []byte("1")}))
	}
	for name, end := range map[string]func(*rig){
		"cancelled before its first delivery": func(r *rig) {
			signal(r)
			must(r.b.CancelJob(r.Context(), "work", "a", ""))
		},
		"by a receipt": func(r *rig) {
			written := r.redis.Written(r)
			r.step("last", broker.JobCompleted).settle()
			r.recoverFrom(written, func() { signal(r) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newJobRig(t, "")
			r.start("a", "")
			end(r)
			r.wantBodies("work/$Transfer/$DeadLetterQueue", "1")
		})
	}
}
