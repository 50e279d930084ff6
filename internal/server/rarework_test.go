package server

import (
	"fmt"
	"regexp"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// clockedRig is a host on the embedded server, whose clock a test moves.
type clockedRig struct {
	*templateRig
	ahead time.Duration
}

func newClockedRig(t *testing.T, yaml string) *clockedRig {
	c, err := client.OpenEmbedded(t.Context(), client.Options{})
	noError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return &clockedRig{templateRig: &templateRig{reloadRig: newReloadRig(t).start(yaml, Options{Client: c}), admin: admin.New(c)}}
}

func (x *clockedRig) advance(d time.Duration) {
	x.ahead += d
	x.broker.SetClockAhead(x.ahead)
}

// wantIncident checks the incident of the queue q in a section of the runbook, and that the metric agrees. An empty pattern wants none.
func (x *clockedRig) wantIncident(section, pattern string, metric func(*model.QueueMeasures) *bool) {
	x.t.Helper()
	q, err := x.admin.Queue(x.t.Context(), "q")
	x.must(err)
	got := ""
	for _, i := range q.Incidents {
		if i.Runbook == section {
			got += i.Title + ". " + i.Cause + ". " + i.Remedy
		}
	}
	if (got == "") != (pattern == "") || !regexp.MustCompile(pattern).MatchString(got) {
		x.t.Errorf("got the incident %q, want %q", got, pattern)
	}
	redistest.Eventually(x.t, "the metric to agree", func() bool { // on a busy machine its search can run out of time
		m, err := x.measure(x.t.Context())
		x.must(err)
		return metric(&m.Queues[0]) != nil && *metric(&m.Queues[0]) == (pattern != "")
	})
}

func TestAScheduleThatSkipsRunAfterRunNamesTheOneThatBlocks(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		settings, remedy string
		isRuntime        bool
	}{
		"plain":    {"", "parley message dead-letter q 1", false},
		"jobs":     {", jobs: {}", `parley job cancel q sync@\d+`, false},
		"run time": {"", "parley message dead-letter q 1", true},
		"expected": {", expected_duration: 240h", "", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			yaml := "queues: [{name: q" + c.settings + "}]\n"
			if !c.isRuntime {
				yaml += "schedules: [{name: sync, cron: '@every 24h', queue: q, overlap: skip}]"
			}
			x, ctx := newClockedRig(t, yaml), t.Context()
			if c.isRuntime {
				_, _, err := x.admin.SetSchedule(ctx, broker.RuntimeSchedule{Name: "sync", Cron: "@every 24h", Queue: "q", Overlap: broker.OverlapSkip})
				x.must(err)
			}
			passDays := func(days int, pattern string) {
				t.Helper()
				for range days {
					x.advance(24*time.Hour + time.Minute)
					redistest.Eventually(t, "the run to be sent or skipped", func() bool {
						now := x.info("q").At // that promotes what is due
						s, err := x.broker.Schedule(ctx, "sync")
						return err == nil && s.Next.Sub(now) > time.Hour
					})
				}
				x.wantIncident("A schedule skips its runs", pattern, func(q *model.QueueMeasures) *bool { return q.HasBlockedSchedule })
			}
			passDays(3, "")
			if c.remedy == "" {
				passDays(2, "")
				return
			}
			passDays(1, `Schedule sync skips its runs. It has skipped 3 in a row, because its run sync@\d+ on q is unfinished.*`+c.remedy)
			got, err := x.broker.Receive(ctx, "q", model.ReceiveOptions{Max: 1})
			x.must(err)
			_, err = x.broker.Settle(ctx, "q", got[0].Token, model.Settlement{Verdict: model.VerdictCommit})
			x.must(err)
			passDays(0, "")
			passDays(3, "") // the next run begins another series
			passDays(1, "skipped 3 in a row")
			x.must(x.broker.PauseSchedule(ctx, "sync", true))
			passDays(0, "")
		})
	}
}

func TestAWorkflowThatFailsOnceADayIsAnIncident(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x := newClockedRig(t, fmt.Sprintf("host: {cache: CACHE}\nqueues: [{name: q, jobs: {}, retry: {initial: 0s}}]\nplugins: [{name: p, queue: q, source: %q}]",
		compiled.PluginFile(t, "../../tracing/testdata/order")))
	run := func(id, address string, then time.Duration, pattern string) {
		t.Helper()
		x.send("q", broker.Outgoing{MessageID: id, Body: []byte(address)})
		redistest.Eventually(t, id+" to end", func() bool {
			job, err := x.admin.Client().Job(t.Context(), api.JobRef{Queue: "q", ID: id})
			return err == nil && job.Status.Done()
		})
		x.advance(then)
		x.wantIncident("Jobs or workflow steps fail", pattern, func(q *model.QueueMeasures) *bool { return q.HasLoneFailure })
	}
	run("monday", `"home"`, 23*time.Hour, "")
	run("tuesday", `"nowhere"`, 23*time.Hour, "The latest workflow of q has failed. Job tuesday failed .* ago.*parley job rerun q tuesday")
	run("wednesday", `"home"`, time.Minute, "")
	run("busy", `"nowhere"`, 10*time.Minute, "") // a success just before it
}

func TestPausedSchedulesHideNoBlockedOne(t *testing.T) {
	t.Parallel()
	const count = 12
	yaml := "queues: [{name: q}]\nschedules:\n"
	for n := range count {
		yaml += fmt.Sprintf("- {name: s%02d, cron: '@every 24h', queue: q, overlap: skip}\n", n)
	}
	x, ctx := newClockedRig(t, yaml), t.Context()
	for range 4 {
		x.advance(24*time.Hour + time.Minute)
		for n := range count {
			redistest.Eventually(t, "the run to be sent or skipped", func() bool {
				now := x.info("q").At // that promotes what is due
				s, err := x.broker.Schedule(ctx, fmt.Sprintf("s%02d", n))
				return err == nil && s.Next.Sub(now) > time.Hour
			})
		}
	}
	for n := range count - 1 {
		x.must(x.broker.PauseSchedule(ctx, fmt.Sprintf("s%02d", n), true))
	}
	if got := x.info("q").Skipping; len(got) != 1 || got[0].Name != "s11" {
		t.Errorf("the schedules that skip are %+v, want s11", got)
	}
}
