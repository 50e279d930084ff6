package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestABatchOfTokensTakesOneCallToReceiveAndOneToSettle(t *testing.T) {
	t.Parallel()
	const size = 64
	for name, opt := range map[string]model.ReceiveOptions{
		"plain":    {Max: size},
		"sessions": {Max: size, NextSession: true, MaxSessions: size},
	} {
		t.Run(name, func(t *testing.T) {
			x := newRig(t, nil)
			for i := range 2 * size {
				x.send("q", 1, broker.Outgoing{SessionID: sessionIf(opt.NextSession, i)})
			}
			commit := model.Settlement{Verdict: model.VerdictCommit}
			x.settle("q", x.receive("q", opt), commit) // loads the scripts, and finds the backlog

			x.ok(x.server().ConfigResetStat(t.Context()).Err())
			x.settle("q", x.receive("q", opt), commit)
			if calls := x.calls("evalsha") + x.calls("eval"); calls != 2 {
				t.Errorf("%d script calls, want 2", calls)
			}
			if calls := x.calls("zrem") + x.calls("hdel"); !opt.NextSession && calls >= size {
				t.Errorf("%d calls of ZREM and HDEL, want a few for the whole batch", calls)
			}
			x.wantCounts("q", broker.Counts{})
			x.audit()
		})
	}
}

func TestAReceiveFromABacklogFindsExpiredLocks(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.Retry.Initial = 0 })
	x.send("q", 40, broker.Outgoing{})
	x.receive("q", model.ReceiveOptions{Max: 20, Lock: 10 * time.Millisecond})
	x.clock.Add(11) // too little for the last promotion to be old
	x.receive("q", model.ReceiveOptions{Max: 40})
	x.audit()
}
