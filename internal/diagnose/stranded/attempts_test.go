package stranded

import (
	"cmp"
	"context"
	"sync/atomic"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/testkit/redistest"
)

// workshop has the queue "jobs" with one message, a worker, and a clock that the test moves.
type workshop struct {
	shop
	now       atomic.Int64
	committed int64 // lately
	gap       int   // how many points in the middle of the history have no samples
}

func (w *workshop) ReadHistory(ctx context.Context, r model.HistoryResolution, queues ...string) (broker.TrafficHistory, error) {
	history, err := w.Broker.ReadHistory(ctx, r, queues...)
	history.Queues = map[string][]broker.Traffic{"jobs": {{}, {Committed: w.committed}}} // samples follow the real clock
	for i := range history.Sampled {
		if i == 0 || i > w.gap {
			history.Sampled[i] = r.Step
		}
	}
	return history, err
}

func newWorkshop(t *testing.T, hasJobs bool) *workshop {
	w := new(workshop)
	w.now.Store(time.Now().UnixMilli())
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t), Now: w.now.Load})
	w.T, w.Broker = t, b
	w.ok(err)
	t.Cleanup(func() { _ = b.Close() })
	q := broker.DefaultQueue("jobs", false)
	if hasJobs {
		q.Jobs, q.OnDeadLetter = broker.DefaultJobs(), "park"
	}
	_, err = b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
	w.ok(err)
	_, err = b.Send(t.Context(), "jobs", broker.Outgoing{MessageID: "a"})
	w.ok(err)
	return w
}

func (w *workshop) setExpectedDuration(d time.Duration) {
	q := w.queue().QueueSettings
	q.ExpectedDuration = d
	_, err := w.Apply(w.Context(), broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
	w.ok(err)
}

func (w *workshop) receive() (token string) {
	got, err := w.Receive(w.Context(), "jobs", model.ReceiveOptions{Max: 1})
	if w.ok(err); len(got) != 1 {
		w.Fatal("the job is not ready")
	}
	return got[0].Token
}

func (w *workshop) queue() *broker.QueueInfo {
	q, err := w.Queue(w.Context(), "jobs")
	w.ok(err)
	return &q
}

func TestAMessageThatIsPostponedAgainAndAgainIsStalled(t *testing.T) {
	t.Parallel()
	const pause = 30 * time.Second
	requested := func(description string) model.Settlement {
		s, _ := convert.StoredSettlement(api.Settlement{Action: api.ActionPostpone, Description: description}, "jobs")
		return s
	}
	for _, c := range []struct {
		how  model.Settlement
		want time.Duration
	}{
		{model.Settlement{Verdict: model.VerdictPostpone, FailReason: model.ReasonJournalMismatch}, time.Minute},
		{requested("UnknownMessageType: no handler"), time.Minute},
		{requested("the API is busy"), 15 * time.Minute},
	} {
		for _, hasJobs := range []bool{true, false} {
			w := newWorkshop(t, hasJobs)
			expect := func(when any, isStalled bool) {
				if found, err := Postponed(t.Context(), w, w.queue()); err != nil || (found != nil) != isStalled {
					t.Fatalf("%+v, with jobs %v, after %v: %+v, %v", c.how, hasJobs, when, found, err)
				}
			}
			c.how.Pause = pause - time.Second
			for elapsed := time.Duration(0); elapsed <= c.want; elapsed += pause {
				_, err := w.Settle(t.Context(), "jobs", w.receive(), c.how)
				w.ok(err)
				expect(elapsed, elapsed == c.want)
				w.now.Add(pause.Milliseconds())
			}
			token := w.receive()
			_, err := w.Send(t.Context(), "jobs", broker.Outgoing{MessageID: "b"})
			w.ok(err)
			_, err = w.Settle(t.Context(), "jobs", token, model.Settlement{Verdict: model.VerdictCommit})
			w.ok(err)
			expect("its commit", false)
		}
	}
}

func TestAHandlerThatNamesItsDelayIsStalledOnlyInAnOutageOrNearItsLimit(t *testing.T) {
	t.Parallel()
	const delay = 2 * time.Minute
	for _, c := range []struct {
		name            string
		messages        int
		committed       int64
		gap             int
		maxPostponement time.Duration
		expected        time.Duration
		want            time.Duration // 0: never
	}{
		{name: "one polls", messages: 1},
		{name: "several poll, and others finish", messages: 5, committed: 1},
		{name: "several wait, and none finishes", messages: 5, want: 18 * time.Minute},
		{name: "several poll, and the history has a gap", messages: 5, gap: 5},
		{name: "several poll for as long as expected", messages: 5, expected: 40 * time.Minute, maxPostponement: 48 * time.Minute},
		{name: "one polls for longer than expected", messages: 1, committed: 1, expected: 16 * time.Minute, want: 16 * time.Minute},
		{name: "one nears its limit", messages: 1, committed: 1, maxPostponement: 48 * time.Minute, want: 24 * time.Minute},
	} {
		w := newWorkshop(t, false)
		w.committed, w.gap = c.committed, c.gap
		w.setExpectedDuration(c.expected)
		for range c.messages - 1 {
			_, err := w.Send(t.Context(), "jobs", broker.Outgoing{})
			w.ok(err)
		}
		snooze, err := convert.StoredSettlement(api.Settlement{Action: api.ActionPostpone, Delay: new(delay - time.Second)}, "jobs")
		w.ok(err)
		snooze.MaxPostponement = c.maxPostponement
		for elapsed := time.Duration(0); elapsed <= 30*time.Minute; elapsed += delay {
			for range c.messages {
				_, err := w.Settle(t.Context(), "jobs", w.receive(), snooze)
				w.ok(err)
			}
			isStalled := c.want > 0 && elapsed >= c.want
			q := w.queue()
			const messageThatHasLeft = 1000
			for _, q.StalledMessage = range []int64{q.StalledMessage, cmp.Or(q.StalledMessage, messageThatHasLeft)} {
				if found, err := Postponed(t.Context(), w, q); err != nil || (found != nil) != isStalled {
					t.Fatalf("%s, after %v, with %d marked as stalled: %+v, %v", c.name, elapsed, q.StalledMessage, found, err)
				}
			}
			w.now.Add(delay.Milliseconds())
		}
		w.setExpectedDuration(time.Hour)
		if found, err := Postponed(t.Context(), w, w.queue()); err != nil || found != nil {
			t.Errorf("%s, once an hour is expected: %+v, %v", c.name, found, err)
		}
	}
}

func TestALongAttemptOfAHostIsStalled(t *testing.T) {
	t.Parallel()
	monitors := []model.MonitorReport{{Limits: model.AttemptLimits{Time: time.Hour}}}
	type settings struct {
		hasJobs  bool
		expected time.Duration
	}
	for c, want := range map[settings]time.Duration{
		{true, 0}: 5 * time.Minute, {false, 0}: 30 * time.Minute, {true, 40 * time.Minute}: 40 * time.Minute, {false, 20 * time.Minute}: 20 * time.Minute,
	} {
		w := newWorkshop(t, c.hasJobs)
		w.setExpectedDuration(c.expected)
		reader, err := w.OpenReader(t.Context(), "jobs", model.ReaderOptions{Slots: 1, Limit: 1})
		w.ok(err)
		_, err = reader.Turn(t.Context(), model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})
		w.ok(err)
		for _, elapsed := range []time.Duration{want - time.Minute, want + time.Minute} {
			q := w.queue()
			q.At = q.At.Add(elapsed)
			if found, err := LongAttempt(t.Context(), w, q, monitors); err != nil || (found != nil && found.Host) != (elapsed > want) {
				t.Errorf("%+v, after %v: %+v, %v", c, elapsed, found, err)
			}
		}
	}
}

func TestAnAttemptWithoutProgressIsStalled(t *testing.T) {
	t.Parallel()
	w := newWorkshop(t, true)
	token := w.receive()
	isStalledAfter := func(d time.Duration) bool {
		q := w.queue()
		q.At = q.At.Add(d) // a lock's age is by the real clock
		found, err := LongAttempt(t.Context(), w, q, nil)
		w.ok(err)
		return found != nil && found.Job.ID == "a"
	}
	if isStalledAfter(4*time.Minute) || !isStalledAfter(6*time.Minute) {
		t.Errorf("want it stalled after five minutes: %+v", w.queue().Holders)
	}
	w.now.Add(30_000)
	_, err := w.ReportJobs(t.Context(), "jobs", []model.JobReport{{Token: token, Progress: []byte("1")}})
	w.now.Add(-30_000)
	const soon = 5*time.Minute + 10*time.Second
	if w.ok(err); isStalledAfter(soon) {
		t.Error("it is stalled although it has reported progress")
	}
	_, err = w.CancelJob(t.Context(), "jobs", "a", "")
	if w.ok(err); !isStalledAfter(soon) {
		t.Error("it is not stalled although it ignores its cancellation")
	}
}
