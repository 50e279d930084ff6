package redisbroker

import (
	"fmt"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

// Lua orders the keys of a table by their hashes, so the names of the queues must vary.
func TestAJobQueueWithMaxSizeDeliversWhatItsJobsSend(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x := newRig(t, nil)
	x.configure("shipping", func(q *broker.QueueSettings) { q.Jobs, q.OnDeadLetter, q.MaxSize = broker.DefaultJobs(), "park", 1<<30 })
	for i := range 60 {
		target := fmt.Sprint("target", i*i)
		x.configure(target, func(*broker.QueueSettings) {})
		for _, id := range []string{"first", "second"} {
			x.send("shipping", 1, broker.Outgoing{})
			send := model.Effect{Kind: model.EffectSendTo, Queue: target, Message: broker.Outgoing{MessageID: id}}
			x.settle("shipping", x.receive("shipping", model.ReceiveOptions{}), model.Settlement{Effects: []model.Effect{send}})
		}
		x.wantCounts(target, broker.Counts{Ready: 2})
		x.wantOrder(target, "first", "second")
	}
	x.audit()
}

// loseCounters has change store messages in a queue as release 0.4 could: without writing its meta.
func loseCounters(x *rig, queue string, change func()) {
	key, redis := x.b.conn.Keys().Prefix(queue)+"meta", x.server()
	before := redis.HGetAll(x.t.Context(), key).Val()
	change()
	x.ok(redis.HSet(x.t.Context(), key, before).Err())
}

func wantRepaired(x *rig, want int) {
	x.t.Helper()
	found, err := x.b.Audit(x.t.Context())
	x.ok(err)
	done, err := x.b.Repair(x.t.Context())
	x.ok(err)
	if len(found.Differences) < want || len(done.Repaired) < want || len(done.Differences) > 0 {
		x.t.Fatalf("audit found %+v; its repair: %+v", found.Differences, done)
	}
	x.audit()
}

func TestARepairEnqueuesTheMessagesThatAnEarlierReleaseExpelled(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for _, session := range []string{"", "s"} {
		loseCounters(x, "out", func() {
			x.send("out", 1, broker.Outgoing{MessageID: "lost" + session, SessionID: session, Body: []byte("3:a,")})
		})
		x.send("out", 1, broker.Outgoing{MessageID: "next" + session})
	}
	x.do(t, "XADD", x.b.conn.Keys().Prefix("out")+"s:5", "100-0", "of", "another program")
	x.send("out", 1, broker.Outgoing{MessageID: "last"})
	x.wantCounts("out", broker.Counts{Ready: 3, DeadLetter: 3})
	wantRepaired(x, 2)
	x.wantCounts("out", broker.Counts{Ready: 5, DeadLetter: 1})
	messages, err := x.b.Peek(t.Context(), "out", 0, 10)
	x.ok(err)
	if m := messages[4]; m.MessageID != "losts" || m.SessionID != "s" || string(m.Body) != "3:a," {
		t.Errorf("the last message is %+v", m)
	}
	x.wantOrder("out", "next", "nexts", "losts", "last", "lost")
}

func TestARepairStartsTheJobsThatAnEarlierReleaseExpelled(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.Jobs, q.OnDeadLetter = broker.DefaultJobs(), "park" })
	loseCounters(x, "q", func() { x.send("q", 1, broker.Outgoing{MessageID: "lost"}) })
	x.send("q", 1, broker.Outgoing{MessageID: "next"})
	wantRepaired(x, 1)
	x.wantOrder("q", "next", "lost")
	for _, id := range []string{"next", "lost"} {
		if job, err := x.b.Job(t.Context(), "q", id, ""); err != nil || job.Status != broker.JobCompleted {
			t.Errorf("job %s: %+v, %v", id, job, err)
		}
	}
	x.wantCounts("q", broker.Counts{})
}
