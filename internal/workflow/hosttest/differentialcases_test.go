//go:build sdks

package hosttest

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/cases"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/workflow/journal"
)

// A program gets so many of its signals, and then a long time to finish.
const (
	retriedSignals = 20
	longEnough     = 1000 * time.Hour
)

// caseClock is in the future, because a host goes by its own clock when that is ahead of the broker's.
var caseClock = time.Now().UTC().Truncate(time.Hour).Add(24 * time.Hour)

// ending is what both ways of running a program must agree on.
type ending struct {
	Status, Result string
	Timeline       []string
}

func TestProgramsWithRetriesEndAlikeInACaseAndOnAHost(t *testing.T) {
	t.Parallel()
	x := &rig{TB: t}
	dir, generated := generateCases(t, "retried", *programs/10)
	wasm, err := pluginbuild.Compile(t.Context(), dir)
	x.check(err)
	plugin, err := guest.Load(t.Context(), wasm, guest.Options{CacheDir: compiled.Dir()})
	x.check(err)
	defer func() { _ = plugin.Close(t.Context()) }()
	runner, redis := openCases(t, wasm), redistest.Borrow(t)

	finished := 0
	for _, g := range generated {
		c := caseOf(&g)
		onHost := runOnHost(t, redis.URL(), plugin, &c)
		if diff := cmp.Diff(onHost, runAsCase(t, runner, &c)); diff != "" {
			t.Errorf("seed %d:\n%s\n- on a host, + in a case:\n%s", g.Seed, g.Source, diff)
		}
		if onHost.Status == string(broker.JobCompleted) {
			finished++
		}
	}
	if finished < len(generated)/2 {
		t.Errorf("only %d programs of %d have a result to compare", finished, len(generated))
	}
}

func TestInACaseASleepCanEndDuringABackoff(t *testing.T) {
	t.Parallel()
	x := &rig{TB: t}
	wasm, err := pluginbuild.Compile(t.Context(), "../testdata/typescript")
	x.check(err)
	runner := openCases(t, wasm)
	for id, want := range map[string]string{"inBackoff": `"fallback 1"`, "queuesBackoff": `["the sleep",2000]`} {
		c := cases.Case{Name: id, Steps: []cases.Step{{Messages: []cases.Message{{Content: cases.Content{MessageID: id}}}}}}
		x.equal(id, runAsCase(t, runner, &c).Result, want)
	}
}

func openCases(t *testing.T, wasm []byte) *cases.Runner {
	runner, err := cases.Open(wasm, compiled.Dir(), func(*config.Plugin) (guest.Options, error) { return guest.Options{}, nil })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(runner.Close)
	return runner
}

type childWork struct {
	Fails bool
	Value json.RawMessage
}

func caseOf(g *generatedCase) cases.Case {
	input := fmt.Sprintf(`{"seed": %d, "begin": %d}`, g.Seed, caseClock.UnixMilli()+1)
	c := cases.Case{Name: fmt.Sprint("seed", g.Seed), Steps: []cases.Step{{Messages: []cases.Message{{Content: cases.Content{Body: input}}}}}}
	for name, input := range g.Children {
		var work childWork
		_ = json.Unmarshal([]byte(input), &work) // the generator wrote it
		if mock := (cases.Mock{Child: name, Error: "it fails"}); work.Fails {
			c.Mocks = append(c.Mocks, mock)
		} else {
			c.Mocks = append(c.Mocks, cases.Mock{Child: name, Result: string(work.Value)})
		}
	}
	var last int64
	for _, s := range g.Signals[:retriedSignals] {
		after := time.Duration(s.At-last) * time.Millisecond
		c.Steps, last = append(c.Steps, cases.Step{After: config.Duration(after), Signal: &cases.Signal{Name: s.Name, Body: string(s.Value)}}), s.At
	}
	c.Steps = append(c.Steps, cases.Step{After: config.Duration(longEnough), Signal: &cases.Signal{Name: "end"}})
	return c
}

func runAsCase(t *testing.T, runner *cases.Runner, c *cases.Case) (end ending) {
	x := &rig{TB: t}
	file, err := cases.Parse("cases.yaml", fmt.Appendf(nil, "clock: %s\ncases: [{name: a, steps: [{messages: [{}]}]}]", caseClock.Format(time.RFC3339)))
	x.check(err)
	file.Cases[0] = *c
	x.check(runner.Each(t.Context(), file, func(string) bool { return true }, func(r *cases.Result) {
		last := r.Steps[len(r.Steps)-1]
		end = ending{last.Status, last.Result, last.Timeline}
	}))
	return end
}

// hostedJob is a workflow on a real host and Redis, whose clock stands still until the job rests.
type hostedJob struct {
	*rig
	clock atomic.Int64
}

func runOnHost(t *testing.T, url string, plugin host.Runner, c *cases.Case) ending {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	j := &hostedJob{rig: &rig{TB: t, ctx: ctx}}
	j.clock.Store(caseClock.UnixMilli())
	var err error
	j.Broker, err = redisbroker.Open(ctx, redisbroker.Options{URL: url, Namespace: c.Name, Now: j.clock.Load})
	j.check(err)
	defer func() { _ = j.Close() }()
	var definitions broker.Definitions
	for _, name := range []string{"in", "kids"} {
		q := broker.DefaultQueue(name, false)
		q.Jobs, q.OnDeadLetter = broker.DefaultJobs(), "park"
		definitions.Queues = append(definitions.Queues, q)
	}
	_, err = j.Apply(ctx, definitions, false)
	j.check(err)
	h, err := host.New(host.Config{
		Readers: j.Broker, Waker: j.Broker, Lease: 10 * longEnough, PollInterval: 50 * time.Millisecond, Log: slog.New(slog.DiscardHandler),
		Plugins: []host.PluginConfig{{Name: "in", Queue: "in", Runner: plugin}, {Name: "kids", Queue: "kids", Runner: childRunner{plugin}, MaxReaders: 1}},
	})
	j.check(err)
	stopped := make(chan error)
	go func() { stopped <- h.Run(ctx) }()
	defer func() { cancel(); <-stopped }()

	j.start("job", c.Steps[0].Messages[0].Body)
	for _, step := range c.Steps[1:] {
		j.runUntil(j.clock.Load()+time.Duration(step.After).Milliseconds(), false)
		j.signal("job", step.Signal.Name, step.Signal.Body)
		j.runUntil(j.clock.Load(), true)
	}
	job, timeline := j.rest()
	end := ending{Status: string(job.Status), Result: string(job.Result)}
	for _, s := range timeline {
		end.Timeline = append(end.Timeline, strings.Join([]string{s.Kind, s.Name, s.Status}, " "))
	}
	return end
}

// runUntil moves the clock as the manual says of a case's steps.
func (j *hostedJob) runUntil(end int64, awaitsRetries bool) {
	for {
		job, timeline := j.rest()
		isInBackoff := slices.ContainsFunc(timeline, func(s api.JobStep) bool { return s.Status == string(broker.JobRetrying) })
		isInReach := job.DueAt.UnixMilli() <= end || awaitsRetries && isInBackoff
		if job.DueAt.IsZero() || !isInReach {
			j.clock.Store(max(end, j.clock.Load()))
			return
		}
		j.clock.Store(job.DueAt.UnixMilli())
	}
}

// rest waits until the job has nothing to do at the current time.
func (j *hostedJob) rest() (job broker.Job, timeline []api.JobStep) {
	j.eventually("the job to rest", func() bool {
		_, err := j.Maintain(j.ctx)
		j.check(err)
		before, err := j.Job(j.ctx, "in", "job", "")
		j.check(err)
		history, err := journal.Read(j.ctx, j.Broker, "in", before.ID, before.UID)
		if err != nil {
			return false
		}
		job, err = j.Job(j.ctx, "in", "job", "")
		j.check(err)
		timeline = history.Timeline(&job)
		hasChild := slices.ContainsFunc(timeline, func(s api.JobStep) bool { return s.Child != nil && s.Status == string(broker.JobWaiting) })
		waits := job.Status == broker.JobWaiting || job.Status == broker.JobRetrying
		isDue := !job.DueAt.IsZero() && job.DueAt.UnixMilli() <= j.clock.Load()
		return cmp.Equal(before, job) && (job.Status.Done() || waits && !isDue && !hasChild)
	})
	return job, timeline
}

// childRunner ends a child as its input says, like the mock of a case.
type childRunner struct{ host.Runner }

func (childRunner) Run(_ context.Context, inv *host.Invocation) host.Result {
	var work childWork
	_ = json.Unmarshal(inv.Unit.Messages[0].Body, &work) // the generator wrote it
	s := model.Settlement{Unit: inv.Unit, Effects: []model.Effect{{Kind: model.EffectJobResult, Queue: inv.Queue, Value: work.Value}}}
	if work.Fails {
		s = model.Settlement{Unit: inv.Unit, Verdict: model.VerdictDeadLetter, Reason: "Fails"}
	}
	return host.Result{Settlement: s}
}
