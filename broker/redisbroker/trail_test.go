package redisbroker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// steps are all that is kept since then.
func steps(t *testing.T, b *Broker, since time.Time) (all []broker.Step) {
	t.Helper()
	if err := b.Steps(t.Context(), since, func(s *broker.Step) bool { all = append(all, *s); return true }); err != nil {
		t.Fatal(err)
	}
	return all
}

// TestTheTrailIsBounded: steps come back as they were, of every queue, and the old ones go by number and by age.
func TestTheTrailIsBounded(t *testing.T) {
	tier.Slow(t)
	for server, url := range map[string]string{"real": redistest.Shared(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		t.Run(server, func(t *testing.T) {
			tier.NoRaceIfEmbedded(t)
			b, err := Open(t.Context(), Options{URL: url, Namespace: redistest.Namespace(t)})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = b.Close() })
			queues := broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("a", false), broker.DefaultQueue("b", false)}}
			if _, err := b.Apply(t.Context(), queues, false); err != nil {
				t.Fatal(err)
			}
			now := time.Now().UTC().Truncate(time.Millisecond)
			want := []broker.Step{
				{Kind: model.StepAttempt, At: now, Queue: "a", MessageID: "m 1", Number: 7, Attempt: 2, Outcome: "rolled_back", Reason: "HostCrash", Text: "no | 100%\n"},
				{Kind: model.StepSend, At: now, Queue: "b", MessageID: "m2", SpanID: "s", Sent: []broker.SentStep{{To: "c", SpanID: "t"}}},
				{Kind: model.StepAttempt, At: now, Queue: "b/$DeadLetterQueue", MessageID: "m3"},
			}
			if err := b.KeepSteps(t.Context(), want); err != nil {
				t.Fatal(err)
			}
			if d := cmp.Diff(want, steps(t, b, now.Add(-time.Hour))); d != "" {
				t.Errorf("steps (-want +got):\n%s", d)
			}
			if got := steps(t, b, now.Add(time.Hour)); len(got) != 0 {
				t.Errorf("steps of the next hour: %v", got)
			}
			many := make([]broker.Step, 1500)
			for i := range many {
				many[i] = broker.Step{Kind: model.StepAttempt, At: now, Queue: "a", MessageID: fmt.Sprint(i)}
			}
			for range 12 {
				if err := b.KeepSteps(t.Context(), many); err != nil {
					t.Fatal(err)
				}
			}
			if got := len(steps(t, b, time.Time{})); got < model.KeptSteps || got > model.KeptSteps+3*len(many) {
				t.Errorf("of 18,000 steps %d are kept", got)
			}
			latest, err := b.LatestSteps(t.Context(), "a", 10)
			for _, kept := range [][]broker.Step{steps(t, b, time.Time{}), latest} {
				failures := slices.DeleteFunc(kept, func(s broker.Step) bool { return s.Reason == "" })
				if d := cmp.Diff(want[:1], failures); d != "" || err != nil {
					t.Errorf("failures after 18,000 commits: %v (-want +got):\n%s", err, d)
				}
			}
			if left, err := b.conn.Redis().PTTL(t.Context(), b.conn.Keys().Prefix("a")+"trail").Result(); err != nil || left <= 0 || left > model.KeptFor {
				t.Errorf("the steps go after %v (%v), want 24 h", left, err)
			}
		})
	}
}

func TestCommitsEvictNoEndingOfAMessageThatHasFailed(t *testing.T) {
	t.Parallel()
	b, err := Open(t.Context(), Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	if _, err := b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("a", false)}}, false); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	keep := func(steps ...broker.Step) {
		if err := b.KeepSteps(t.Context(), steps); err != nil {
			t.Fatal(err)
		}
	}
	commit := broker.Step{Kind: model.StepAttempt, At: now, Queue: "a", Attempt: 1, Outcome: "committed"}
	retry, resubmit, batch := commit, commit, commit
	retry.Attempt, resubmit.Resubmitted, batch.Batch = 2, 1, make([]broker.BatchedMessage, 999)
	keep(retry, resubmit)
	if got := steps(t, b, now.Add(-time.Hour)); len(got) != 2 {
		t.Errorf("got %d steps, want each ending once", len(got))
	}
	for range 3 { // calls trim by count and by age in turns
		keep(slices.Repeat([]broker.Step{batch}, 100)...)
	}
	keep(batch)
	all := steps(t, b, now.Add(-time.Hour))
	if endings := slices.DeleteFunc(slices.Clone(all), func(s broker.Step) bool { return s.Batch != nil }); len(endings) != 2 || len(all) > 200 {
		t.Errorf("%d endings are left of 2, among %d steps of 1,000 messages each", len(endings), len(all))
	}
}

func TestOneBatchEvictsOnlyItsShareOfTheTrail(t *testing.T) {
	t.Parallel()
	b, err := Open(t.Context(), Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = b.Close() })
	if _, err := b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("a", false)}}, false); err != nil {
		t.Fatal(err)
	}
	commit := broker.Step{Kind: model.StepAttempt, At: time.Now(), Queue: "a", Attempt: 1, Outcome: "committed"}
	batch := commit
	batch.Batch = make([]broker.BatchedMessage, 99)
	for _, kept := range [][]broker.Step{slices.Repeat([]broker.Step{commit}, 3000), {batch}, {batch}} { // calls trim by count and by age in turns
		if err := b.KeepSteps(t.Context(), kept); err != nil {
			t.Fatal(err)
		}
	}
	if got := len(steps(t, b, time.Time{})); got != 3002 {
		t.Errorf("%d steps are left of 3,002", got)
	}
}
