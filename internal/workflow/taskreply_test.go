package workflow

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

// storedJob keeps what the rounds of one job commit.
type storedJob struct {
	Store // nil: the job has no relatives
	model.JournalPart
}

func (s *storedJob) QueueClock(context.Context, string) (time.Time, error) { return s.Now, nil }

func (s *storedJob) ReadJournal(_ context.Context, _, _ string, first int, _ bool) (model.JournalPart, error) {
	return model.JournalPart{JournalHead: s.JournalHead, LastReason: s.LastReason, Read: s.Read[min(first, len(s.Read)):]}, nil
}

func (s *storedJob) apply(effects []model.Effect) {
	for _, e := range effects {
		if c := e.Journal; c != nil {
			if s.Position, s.Digest, s.Pages = c.Position, c.Digest, c.Pages; c.Page != nil {
				s.Read = append(s.Read[:c.Pages-1], c.Page)
			}
		}
	}
}

func TestTheStepsOfAJobThatKeepsKillingItsWorkerRunInTurn(t *testing.T) {
	job, unit := new(storedJob), &model.Unit{Messages: []broker.Message{{MessageID: "j", JobUID: "1"}}}
	job.Now, job.LastReason = time.UnixMilli(1_800_000_000_000), model.ReasonLeaseLost
	engine, lease := &Engine{Store: job}, Lease{Settings: &broker.QueueSettings{MaxDelivery: 10}, Unit: unit, Now: job.Now}
	round, _ := engine.Task(t.Context(), lease, 10)
	job.apply(round.Checkpoint)
	unit.Messages[0].Journal = &job.JournalHead
	round, err := engine.Complete(t.Context(), lease, &TaskReply{Stamp: round.Task.Stamp, Calls: []TaskCall{{Kind: "step", Name: "a"}, {Kind: "step", Name: "b"}}})
	for crashes, want := range []int{2, 2, 2, 1} {
		if err != nil || len(round.Task.Steps) != want {
			t.Fatalf("after %d crashes: steps %v, error %v; want %d steps", crashes, round.Task.Steps, err, want)
		}
		job.apply(round.Checkpoint)
		unit.Messages[0].DeliveryCount++
		round, err = engine.Task(t.Context(), lease, 10)
	}
}

// FuzzTaskReply plays one reply for each line. Whatever the engine accepts must leave a journal that reads back, and a worker with something to do.
func FuzzTaskReply(f *testing.F) {
	const calls = `{"calls":[{"kind":"undo","name":"u"},{"kind":"step","name":"a","number":2},{"kind":"step","name":"b","options":{"timeout":5}}]}` + "\n"
	const result = `{"result":{"call":2,"attempt":1,"time":1,`
	f.Add(calls + result + `"fed":true,"data":"1"},"calls":[{"kind":"throw","cause":"{}"}]}` + "\n" + `{"result":{"call":3,"attempt":1}}`)
	f.Add(calls + result + `"failure":{"kind":"error","delay":5},"backoff":{"initial":1}},"lost":[3]}` + "\n" + `{"yield":true}`)
	f.Add(calls + result + `"effects":[{"kind":"send","queue":"q","message":{"body":"x"}}]},"failure":{"kind":"mismatch"}}`)
	f.Add(`{"calls":[{"kind":"signal","name":"s"},{"kind":"child","name":"c","queue":"q"}],"lost":[1]}` + "\n" + `{"calls":[{"kind":"restart"}]}`)
	f.Fuzz(func(t *testing.T, lines string) {
		job, unit := new(storedJob), &model.Unit{Messages: []broker.Message{{MessageID: "j", JobUID: "1"}}}
		job.Now = time.UnixMilli(1_800_000_000_000)
		engine, lease := &Engine{Store: job}, Lease{
			Settings: &broker.QueueSettings{MaxDelivery: 2}, Unit: unit, Now: job.Now,
			Check: func(context.Context, *model.Effect) error { return nil }, Authorize: func(string) error { return nil },
		}
		round, _ := engine.Task(t.Context(), lease, 2)
		job.apply(round.Checkpoint)
		unit.Messages[0].Journal = &job.JournalHead
		for line := range strings.Lines(lines) {
			reply := TaskReply{Stamp: round.Task.Stamp}
			if round.Task.Done || json.Unmarshal([]byte(line), &reply) != nil {
				return
			}
			next, err := engine.Complete(t.Context(), lease, &reply)
			if err != nil {
				continue
			}
			round = next
			if job.apply(round.Checkpoint); round.Settlement != nil {
				job.apply(round.Settlement.Effects)
			}
			journal, err := journal.Read(t.Context(), job, "q", "j", "1")
			if err != nil {
				t.Fatal(err)
			}
			journal.Timeline(new(broker.Job))
			isIdle := len(round.Task.Steps) == 0 && round.Task.ReplyAfter == nil
			if round.Task.Done != (round.Settlement != nil) || (isIdle && !round.Task.Done) {
				t.Fatalf("the worker would hold its lock for ever: %+v", round)
			}
		}
	})
}
