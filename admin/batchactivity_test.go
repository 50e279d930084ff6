package admin

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/diagnose/activity"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// recordAttempts gives the recorder of the plugin p on the queue q to record, and returns once all is stored.
func recordAttempts(t *testing.T, record func(host.Recorder)) *Admin {
	a := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	must(t, a.CreateQueue(t.Context(), "q"))
	must(t, a.broker.PublishHost(t.Context(), model.HostReport{Name: "h", Monitors: []model.MonitorReport{{Queue: "q", Plugin: "p"}}}, time.Hour))
	r := activity.Start(activity.Options{Store: a.broker.Activity(), Host: "h", Storage: activity.DefaultStorage, Redact: strings.Clone, Log: slog.New(slog.DiscardHandler)})
	record(r.Plugin("p", "q"))
	r.Close(context.Background())
	return a
}

func batchOf(first, size int) *host.Invocation {
	inv := &host.Invocation{Queue: "q", Attempt: 1, Unit: &model.Unit{}}
	for n := first; n < first+size; n++ {
		inv.Unit.Messages = append(inv.Unit.Messages, broker.Message{MessageID: fmt.Sprint("m", n), SequenceNumber: int64(n)})
	}
	return inv
}

func retrying(inv *host.Invocation, index int, took time.Duration) *host.Result {
	return &host.Result{Elapsed: took, Settlement: model.Settlement{Unit: inv.Unit, Effects: []model.Effect{{Kind: model.EffectRetry, Index: index, Text: "later"}}}}
}

func TestTheLinesOfABatchAreFoundByEachOfItsMessages(t *testing.T) {
	t.Parallel()
	a := recordAttempts(t, func(r host.Recorder) {
		first, second := batchOf(1, 1000), batchOf(1001, 2)
		r.Logged(first, model.LogLine{Text: "a"})
		r.Logged(second, model.LogLine{Text: "b"})
		r.Logged(first, model.LogLine{Text: "c"})
		r.Ended(first, retrying(first, 0, time.Millisecond))
	})
	for id, want := range map[string]string{"m1": "a;c;attempt 1 failed: Retried: later;", "m2": "a;c;", "m1000": "a;c;", "m1002": "b;", "m1003": ""} {
		for _, last := range []int{0, 5} {
			got := ""
			must(t, a.PluginLogs(t.Context(), api.PluginLogsRequest{Plugin: "p", MessageID: id, Last: last}, func(l api.PluginLogLine) bool {
				got += l.Text + ";"
				return true
			}))
			if got != want {
				t.Errorf("the last %d lines of %s are %q, want %q", last, id, got, want)
			}
		}
	}
}

func TestASlowAttemptIsSlowAlsoIfItFailed(t *testing.T) {
	t.Parallel()
	a := recordAttempts(t, func(r host.Recorder) {
		batch, alone := batchOf(1, 10), batchOf(11, 1)
		r.Ended(batch, retrying(batch, 4, time.Second))
		r.Ended(alone, &host.Result{Elapsed: 9 * time.Second, Settlement: model.Settlement{Unit: alone.Unit, Verdict: model.VerdictRollback, FailReason: "Trap"}})
	})
	for only, want := range map[string]int{api.AttemptsSlow: 2, api.AttemptsFailed: 2, "": 3} {
		found, err := a.RecentAttempts(t.Context(), api.AttemptsRequest{Only: only})
		must(t, err)
		reasons := map[string]string{"m1": "", "m5": model.ReasonRetried, "m11": "Trap"}
		for _, attempt := range found.Attempts {
			if attempt.Reason != reasons[attempt.MessageID] {
				t.Errorf("%q: %s has the reason %q", only, attempt.MessageID, attempt.Reason)
			}
		}
		if len(found.Attempts) != want {
			t.Errorf("%q: got %d attempts, want %d", only, len(found.Attempts), want)
		}
	}
}

func TestABadRowInEachBatchIsNoIncident(t *testing.T) {
	t.Parallel()
	for badRows, want := range map[int]string{1: "", 80: "1600 of 2000 messages failed"} {
		a := recordAttempts(t, func(r host.Recorder) {
			for n := range 20 {
				inv, res := batchOf(100*n, 100), &host.Result{}
				for i := range badRows {
					res.Settlement.Effects = append(res.Settlement.Effects, model.Effect{Kind: model.EffectRetry, Index: i})
				}
				r.Ended(inv, res)
			}
		})
		plugin, err := a.Plugin(t.Context(), api.PluginRequest{Plugin: "p"})
		must(t, err)
		q, err := a.Queue(t.Context(), "q")
		must(t, err)
		if list := failingAttempts(&q, &evidence{plugin: plugin}, ""); (len(list) > 0) != (want != "") || !strings.Contains(fmt.Sprint(list), want) {
			t.Errorf("with %d bad rows: got %v", badRows, list)
		}
	}
}
