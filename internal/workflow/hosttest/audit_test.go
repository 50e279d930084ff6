package hosttest

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
	"parley/sdk/flow"
)

// setJob stands in the place of a command, for redistest.SetJobFields.
const setJob = "set job"

// damageable returns a rig, and what runs a command on its Redis.
func damageable(t *testing.T, cluster bool) (*rig, func(command ...any)) {
	t.Parallel()
	var url string
	var client redistest.Client
	if cluster {
		c := redistest.StartCluster(t)
		url, client = "redis-cluster://"+c.Addrs()[0], c.Client(t)
	} else {
		s := redistest.Borrow(t)
		url, client = s.URL(), s.Client(t)
	}
	x := rigOn(t, parley.Options{URL: url})
	return x, func(command ...any) {
		if command[0] != setJob {
			x.check(client.Do(x.ctx, command...).Err())
			return
		}
		var fields []string
		for _, word := range command[2:] {
			fields = append(fields, word.(string))
		}
		redistest.SetJobFields(t, client, command[1].(string), fields...)
	}
}

// auditFinds checks that an audit reports want, and returns what a repair leaves.
func (x *rig) auditFinds(want string) (left []broker.Difference) {
	x.Helper()
	report, err := x.Audit(x.ctx)
	x.check(err)
	if got := fmt.Sprintf("%+v", report.Differences); !strings.Contains(got, want) {
		x.Fatalf("the audit found %s, want %q", got, want)
	}
	report, err = x.Repair(x.ctx)
	x.check(err)
	return report.Differences
}

func TestARepairRestoresTheTimerOfAWorkflow(t *testing.T) {
	const queue = "{default/in}:"
	for name, damage := range map[string]func(do func(...any), message int64){
		"its record is newer": func(do func(...any), message int64) {
			do("ZADD", queue+"sch", time.Now().Add(time.Hour).UnixMilli(), message)
		},
		"no timer": func(do func(...any), message int64) { do("ZREM", queue+"sch", message) },
		"no message": func(do func(...any), message int64) {
			do("ZREM", queue+"sch", message)
			do("ZREM", queue+"schn", message)
			do("HDEL", queue+"schm", message)
		},
	} {
		t.Run(name, func(t *testing.T) {
			x, do := damageable(t, false)
			handler := parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
				w.Sleep("nap", 3*time.Second)
				return "awake", nil
			})
			handler = parley.ByType{"napper": handler} // only the journal has the type of a lost message
			stop := x.host(handler)
			x.startType("napper", "o", "")
			job := x.await("o", "waiting")
			stop()
			damage(do, job.SequenceNumber)
			x.equal("left", x.auditFinds("a waiting workflow has its timer"), "[]")
			x.host(handler)
			x.await("o", `completed: "awake"`)
		})
	}
}

func TestAnAuditNamesACompletedJobWithAnOpenJournal(t *testing.T) {
	x, do := damageable(t, false)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (any, error) { return nil, nil }))
	x.start("o", "")
	x.await("o", "completed")
	do(setJob, "{default/in}:job:1", "flow", "1,,0,0,0,100,1,position.")
	left := x.auditFinds("job o with a closed journal")
	if len(left) != 1 || !strings.Contains(left[0].Got, "no repair can mend") {
		t.Errorf("a repair left %+v", left)
	}
	do(setJob, "{default/in}:job:1", "flow", ",completed,1,0,0,100,1,position.")
}

func TestARepairCancelsChildrenWithoutAParent(t *testing.T) {
	for name, cluster := range map[string]bool{"one server": false, "cluster": true} {
		t.Run(name, func(t *testing.T) {
			x, do := damageable(t, cluster)
			family(x)
			x.eventually("a clean audit of a settled family", func() bool {
				info, err := x.Queue(x.ctx, "in")
				return err == nil && info.Counts.Transmission == 0
			})
			report, err := x.Repair(x.ctx)
			x.equal("repaired in a whole family", []any{report.Repaired, err}, "[[] <nil>]")
			do(setJob, "{default/in}:job:1", "flow", ",,0,0,0,100,1,position.") // so the purge forgets them, as a second one used to
			_, err = x.Purge(x.ctx, "in")
			x.check(err)
			x.equal("left", x.auditFinds("awaited by job o of queue in"), "[]")
			x.childrenAreUndone()
		})
	}
}

func TestAnAuditOfLiveWorkflowsFindsNothing(t *testing.T) {
	tier.Matrix(t)
	onBothTopologies(t, func(x *rig) {
		x.host(parley.Workflow(func(w *flow.Workflow, n int) (any, error) {
			flow.Children[any](w, "part", "kids", []int{n, 1000})
			w.Sleep("a moment", time.Duration(n)*time.Millisecond)
			return awaitSignal(w, "end"), nil
		}), parley.Workflow(func(w *flow.Workflow, n int) (any, error) {
			w.Sleep("a moment", time.Duration(n)*time.Millisecond)
			return nil, nil
		}))
		const parents = 60
		audit := func() {
			report, err := x.Audit(x.ctx)
			x.equal("differences", []any{report.Differences, err}, "[[] <nil>]")
		}
		for i := range parents {
			x.start(fmt.Sprint(i), fmt.Sprint(i%20))
			audit()
			if i%2 == 0 {
				x.signal(fmt.Sprint(i), "end", "")
			} else {
				_, err := x.ForceCancelJob(x.ctx, "in", fmt.Sprint(i), "")
				x.check(err)
			}
		}
		x.eventually("their ends", func() bool {
			audit()
			return x.jobs("in", broker.JobCompleted)+x.jobs("in", broker.JobCancelled) == parents
		})
	})
}
