package hosttest

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"parley"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
	"parley/internal/workflow"
)

func TestAWorkersWorkflowSnoozesOnlyIfItNamesItsDelay(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		inStep bool
		delay  *int64
	}{{true, new(int64(1))}, {true, nil}, {false, new(int64(1))}, {false, nil}} {
		redis := redistest.Borrow(t)
		x := rigOn(t, parley.Options{URL: redis.URL()})
		x.host()()
		x.start("j", "1")
		host, step := inclient.Of(x.client).WorkflowTasks(), []workflow.TaskCall{{Kind: "step", Name: "a"}}
		postpone := func(attempt int, delay *int64) {
			tasks, _, err := host.Receive(x.ctx, "in", "", 1, 10, time.Minute)
			x.check(err)
			task, failure := tasks[0], &workflow.TaskFailure{Kind: "postpone", Delay: delay}
			reply := func(r workflow.TaskReply) {
				r.Stamp = task.Stamp
				task, err = host.Reply(x.ctx, "in", tasks[0].LockToken, &r, func(string) error { return nil })
				x.check(err)
			}
			if !c.inStep {
				reply(workflow.TaskReply{Failure: failure})
				return
			}
			if attempt == 1 {
				reply(workflow.TaskReply{Calls: step})
			}
			reply(workflow.TaskReply{Result: &workflow.TaskResult{Call: 1, Attempt: attempt, Time: task.Time, Failure: failure}})
		}
		postpone(1, new(int64(1)))

		// A client's clock cannot be moved, so the record says that this has gone on for an hour.
		raw, record := redis.Client(t), regexp.MustCompile(`postponed_since=\d+&parley.postponements=1`)
		attempts := raw.Keys(x.ctx, "*:att").Val()[0]
		for field, value := range raw.HGetAll(x.ctx, attempts).Val() {
			aged := fmt.Sprintf("postponed_since=%d&parley.postponements=20", time.Now().Add(-time.Hour).UnixMilli())
			x.check(raw.HSet(x.ctx, attempts, field, record.ReplaceAllString(value, aged)).Err())
		}
		postpone(2, c.delay)
		q, err := x.Queue(x.ctx, "in")
		x.check(err)
		if isSnooze := c.delay != nil; (q.SnoozedMessage > 0) != isSnooze || (q.StalledMessage > 0) == isSnooze {
			t.Errorf("%+v: snoozed %d, stalled %d", c, q.SnoozedMessage, q.StalledMessage)
		}
	}
}
