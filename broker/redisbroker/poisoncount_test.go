package redisbroker

import (
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// queueScopeRig has a queue q that five rollbacks in a row turn OFF, of whichever messages.
func queueScopeRig(t *testing.T) *rig {
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) {
		q.MaxDelivery, q.Poison.On, q.Poison.Scope, q.Poison.Rollbacks = 100, true, "queue", 5
	})
	return x
}

func TestOneCrashIsOneRollbackOfItsQueue(t *testing.T) {
	t.Parallel()
	holdAndDie := map[string]func(*rig){
		"the readers of a host": func(x *rig) {
			for range 2 {
				r, err := x.b.OpenReader(x.t.Context(), "q", model.ReaderOptions{Slots: 6, Limit: 12, Lease: time.Minute})
				x.ok(err)
				_, err = r.Turn(x.t.Context(), model.TurnRequest{Free: []int{0, 1, 2, 3, 4, 5}, Empty: 6})
				x.ok(err)
				x.after(time.Second)
			}
		},
		"the locks of a worker": func(x *rig) {
			for range 12 {
				x.receive("q", model.ReceiveOptions{Lock: time.Minute})
				x.after(time.Second)
			}
		},
	}
	for name, crash := range holdAndDie {
		for _, besideLongLock := range []bool{false, true} {
			t.Run(name, func(t *testing.T) {
				x := queueScopeRig(t)
				x.send("q", 13, broker.Outgoing{})
				if besideLongLock {
					x.receive("q", model.ReceiveOptions{Lock: time.Hour})
				}
				for crashes := 1; crashes <= 5; crashes++ {
					crash(x)
					for range 13 {
						x.after(5 * time.Second)
					}
					if isOff := x.info("q").Status == broker.QueueOff; isOff != (crashes == 5) {
						t.Fatalf("after %d crashes the queue is %s", crashes, x.info("q").Status)
					}
				}
			})
		}
	}
}

func TestACommitOnTheFastPathEndsTheRollbacksOfItsQueue(t *testing.T) {
	t.Parallel()
	x := queueScopeRig(t)
	for range 2 {
		x.send("q", 6, broker.Outgoing{})
		x.settle("q", x.receive("q", model.ReceiveOptions{Max: 4}), model.Settlement{Verdict: model.VerdictRollback, Pause: time.Hour})
		if status := x.info("q").Status; status != broker.QueueActive {
			t.Fatalf("the queue is %s after four rollbacks in a row", status)
		}
		x.wantOrder("q", "4", "5")
	}
}
