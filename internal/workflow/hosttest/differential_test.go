//go:build sdks

package hosttest

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/compiled"
	"parley/internal/workflow"
)

var (
	firstSeed = flag.Int("first-seed", 1, "of TestDifferential")
	programs  = flag.Int("programs", 150, "how many TestDifferential generates")
)

type generatedCase struct {
	Seed    int
	Source  string
	Signals []struct {
		At    int64
		Name  string
		Value json.RawMessage
	}
	Children map[string]string // by name: the input, as JSON
	Want     []string          // nil: it waits for ever
}

// generateCases returns the folder of the programs. Their steps are serial, parallel or retried.
func generateCases(t *testing.T, steps string, count int) (string, []generatedCase) {
	x, dir := &rig{TB: t}, t.TempDir()
	x.check(os.CopyFS(dir, os.DirFS("../testdata/differential")))
	node := exec.CommandContext(t.Context(), "node", "generate.mjs", strconv.Itoa(*firstSeed), strconv.Itoa(count), steps)
	node.Dir, node.Stderr = dir, t.Output()
	out, err := node.Output()
	x.check(err)
	var cases []generatedCase
	x.check(json.Unmarshal(out, &cases))
	return dir, cases
}

// TestDifferential runs generated programs on Node, as a plugin, and as a plugin that is replayed from its start in every delivery.
func TestDifferential(t *testing.T) {
	t.Parallel()
	x := &rig{TB: t}
	dir, cases := generateCases(t, "serial", *programs)
	wasm, err := pluginbuild.Compile(t.Context(), dir)
	x.check(err)
	plugin, err := guest.Load(t.Context(), wasm, guest.Options{CacheDir: compiled.Dir()})
	x.check(err)
	defer func() { _ = plugin.Close(t.Context()) }()

	finished := 0
	for _, c := range cases {
		if c.Want != nil {
			finished++
		}
		for _, cold := range []bool{false, true} {
			job := &simulatedJob{plugin: plugin, now: time.UnixMilli(1_800_000_000_000), started: map[string]bool{}}
			if got, err := job.play(t.Context(), &c, cold); err != nil || !slices.Equal(got, c.Want) {
				t.Fatalf("seed %d, cold %v: %v\n%s\ngot:\n%s\nwant:\n%s", c.Seed, cold, err, c.Source, strings.Join(got, "\n"), strings.Join(c.Want, "\n"))
			}
		}
	}
	if finished < *programs*9/10 {
		t.Errorf("only %d programs of %d have a result to compare", finished, *programs)
	}
}

// simulatedJob is the broker of one job, on a virtual clock.
type simulatedJob struct {
	workflow.Store // nil: the job has one version and no trial

	plugin *guest.Plugin
	now    time.Time
	unit   *model.Unit

	pages   [][]byte
	last    *model.JournalCommit
	mail    []model.JobMail // by time, with that of the future
	started map[string]bool
	failure model.Settlement
}

func (j *simulatedJob) start(c *generatedCase) {
	for i, s := range c.Signals {
		j.post(s.At, model.JobMail{Kind: model.MailSignal, ID: strconv.Itoa(i), Name: s.Name, Data: s.Value})
	}
	j.unit = &model.Unit{Messages: []broker.Message{{MessageID: "job", JobUID: "1", Body: []byte(strconv.Itoa(c.Seed))}}}
}

func (j *simulatedJob) play(ctx context.Context, c *generatedCase, cold bool) (result []string, err error) {
	j.start(c)
	m, engine := &j.unit.Messages[0], &workflow.Engine{Store: j}
	for {
		s, _, err := engine.Deliver(ctx, workflow.Delivery{
			Queue: "in", Unit: j.unit, Code: j, Now: j.clock, Check: func(context.Context, *model.Effect) error { return nil },
		})
		switch {
		case s.Verdict == model.VerdictRollback && s.HasOwnLimit:
			m.DeliveryCount, j.failure = 1, s
		case err != nil || s.Verdict != model.VerdictCommit:
			return nil, fmt.Errorf("%v %s%s: %w", s.Verdict, s.FailText, s.Description, err)
		default:
			if m.DeliveryCount, err = 0, j.commit(s.Effects); err != nil {
				return nil, err
			}
			if j.last.Outcome != "" {
				return result, json.Unmarshal(j.last.Result, &result)
			}
			if !j.awaitDelivery() {
				return nil, nil
			}
		}
		if m.Journal = new(j.head()); cold {
			engine = &workflow.Engine{Store: j}
		}
	}
}

func (j *simulatedJob) clock() time.Time { return j.now }

func (j *simulatedJob) post(afterMS int64, mail model.JobMail) {
	mail.At = j.now.Add(time.Duration(afterMS) * time.Millisecond)
	j.mail = append(j.mail, mail)
	slices.SortStableFunc(j.mail, func(a, b model.JobMail) int { return a.At.Compare(b.At) })
}

func (j *simulatedJob) commit(effects []model.Effect) error {
	for _, e := range effects {
		switch id := e.Message.MessageID; {
		case e.Kind == model.EffectJournal:
			if j.last, j.mail = e.Journal, j.mail[len(e.Journal.Read):]; e.Journal.Page != nil {
				j.pages = append(j.pages, e.Journal.Page)
			}
		case e.Kind != model.EffectChild:
			return fmt.Errorf("%s: %s", e.Reason, e.Text)
		case e.Text == model.ChildCancel:
			j.post(0, model.JobMail{Kind: string(broker.JobCancelled), ID: id})
		case !j.started[id]:
			var work struct {
				Takes int64
				Fails bool
				Value json.RawMessage
			}
			if err := json.Unmarshal(e.Message.Body, &work); err != nil {
				return err
			}
			status := broker.JobCompleted
			if j.started[id] = true; work.Fails {
				status = broker.JobFailed
			}
			j.post(work.Takes, model.JobMail{Kind: string(status), ID: id, Data: work.Value})
		}
	}
	return nil
}

// awaitDelivery moves the clock to the next one, and reports whether there is any.
func (j *simulatedJob) awaitDelivery() bool {
	next := j.last.Wake
	if len(j.mail) > 0 && (next.IsZero() || j.mail[0].At.Before(next)) {
		next = j.mail[0].At
	}
	if next.After(j.now) {
		j.now = next
	}
	return !next.IsZero()
}

func (j *simulatedJob) arrived() []model.JobMail {
	return slices.DeleteFunc(slices.Clone(j.mail), func(m model.JobMail) bool { return m.At.After(j.now) })
}

func (j *simulatedJob) head() broker.JournalHead {
	return broker.JournalHead{Now: j.now, Pages: len(j.pages), Position: j.last.Position, Digest: j.last.Digest, HasMail: len(j.arrived()) > 0}
}

func (j *simulatedJob) QueueClock(context.Context, string) (time.Time, error) { return j.now, nil }

func (j *simulatedJob) ReadJournal(_ context.Context, _, _ string, first int, _ bool) (model.JournalPart, error) {
	return model.JournalPart{JournalHead: j.head(), Read: j.pages[first:], Mail: j.arrived(), LastReason: j.failure.FailReason, LastText: j.failure.FailText}, nil
}

func (j *simulatedJob) Run(ctx context.Context, _ string, call *workflow.Call) (model.Settlement, string) {
	return j.plugin.Run(ctx, &host.Invocation{Queue: "in", Unit: j.unit, Attempt: 1, Now: j.clock, Workflow: call, Progress: func(takes []byte) {
		ms, _ := strconv.Atoi(string(takes))
		j.now = j.now.Add(time.Duration(ms) * time.Millisecond)
	}}).Settlement, ""
}

func (*simulatedJob) Current(pinned string) (string, bool) { return pinned, false }
func (*simulatedJob) Hold(context.Context, string) error   { return nil }
