package stranded

import (
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/testkit/redistest"
)

// workshop has the job queue "jobs" with one job, a worker, and a clock that the test moves.
type workshop struct {
	shop
	now atomic.Int64
}

func newWorkshop(t *testing.T) *workshop {
	w := new(workshop)
	w.now.Store(time.Now().UnixMilli())
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t), Now: w.now.Load})
	w.T, w.Broker = t, b
	w.ok(err)
	t.Cleanup(func() { _ = b.Close() })
	q := broker.DefaultQueue("jobs", false)
	q.Jobs, q.OnDeadLetter = broker.DefaultJobs(), "park"
	_, err = b.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{q}}, false)
	w.ok(err)
	_, err = b.Send(t.Context(), "jobs", broker.Outgoing{MessageID: "a"})
	w.ok(err)
	return w
}

func (w *workshop) receive() (token string) {
	got, err := w.Receive(w.Context(), "jobs", broker.ReceiveOptions{Max: 1})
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

func TestAJobThatIsPostponedAgainAndAgainIsStalled(t *testing.T) {
	t.Parallel()
	const pause = 30 * time.Second
	for reason, want := range map[string]time.Duration{broker.ReasonJournalMismatch: time.Minute, broker.ReasonRemoteUnavailable: 15 * time.Minute} {
		w := newWorkshop(t)
		for elapsed := time.Duration(0); elapsed <= want; elapsed += pause {
			_, err := w.Settle(t.Context(), "jobs", w.receive(), broker.Settlement{Verdict: broker.VerdictPostpone, FailReason: reason, Pause: pause - time.Second})
			w.ok(err)
			if found, err := Postponed(t.Context(), w, w.queue()); err != nil || (found != nil) != (elapsed == want) {
				t.Fatalf("%s, after %v: %+v, %v", reason, elapsed, found, err)
			}
			w.now.Add(pause.Milliseconds())
		}
	}
}

func TestAnAttemptWithoutProgressIsStalled(t *testing.T) {
	t.Parallel()
	w := newWorkshop(t)
	token := w.receive()
	isStalledAfter := func(d time.Duration) bool {
		q := w.queue()
		q.At = q.At.Add(d) // a lock's age is by the real clock
		found, err := LongAttempt(t.Context(), w, q)
		w.ok(err)
		return found != nil && found.Job.ID == "a"
	}
	if isStalledAfter(4*time.Minute) || !isStalledAfter(6*time.Minute) {
		t.Errorf("want it stalled after five minutes: %+v", w.queue().Holders)
	}
	w.now.Add(30_000)
	_, err := w.ReportJobs(t.Context(), "jobs", []broker.JobReport{{Token: token, Progress: []byte("1")}})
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
