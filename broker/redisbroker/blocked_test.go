package redisbroker

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// eventsAbout counts the events of a type that name a task of a queue.
func (x *rig) eventsAbout(kind, queue, task string) (n int) {
	x.ok(x.b.Events(x.t.Context(), broker.EventQuery{Queues: []string{queue}, Types: []string{kind}}, func(e broker.Event) bool {
		if e.Fields["task"] == task {
			n++
		}
		return true
	}))
	return n
}

func (x *rig) wantBlocked(queue, task, reason string) {
	x.t.Helper()
	got := x.info(queue).Blocked
	if len(got) != 1 || got[0].Task != task || !strings.Contains(got[0].Reason, reason) || got[0].Since.IsZero() {
		x.t.Errorf("%s reports %+v; want %q blocked by %q", queue, got, task, reason)
	}
	if n := x.eventsAbout("maintenance_blocked", queue, task); n != 1 {
		x.t.Errorf("%d events say that %q is blocked, want 1", n, task)
	}
}

func (x *rig) wantResumed(queue, task string) {
	x.t.Helper()
	if got, n := x.info(queue).Blocked, x.eventsAbout("maintenance_resumed", queue, task); len(got) > 0 || n != 1 {
		x.t.Errorf("%s reports %+v, and %d events say that %q resumed", queue, got, n, task)
	}
	x.audit()
}

func TestAHostLogsEachBlockageOnce(t *testing.T) {
	x := newRig(t, nil)
	var mu sync.Mutex
	var lines []string
	x.opt.Log = func(msg string, args ...any) {
		mu.Lock()
		defer mu.Unlock()
		if strings.HasPrefix(msg, "maintenance") {
			lines = append(lines, fmt.Sprint(msg, args))
		}
	}
	x.b = x.open(t)
	x.configure("q", forwardToOut)
	x.ok(x.b.SetStatus(t.Context(), "out", broker.QueueOff))
	x.send("q", 1, broker.Outgoing{})
	for range 4 {
		x.after(time.Minute)
	}
	x.ok(x.b.SetStatus(t.Context(), "out", broker.QueueActive))
	x.after(time.Minute)
	x.after(time.Second)
	mu.Lock()
	defer mu.Unlock()
	want := []string{
		"maintenance is blocked[queue q task transmission to queue:out reason the queue out is off]",
		"maintenance resumed[queue q task transmission to queue:out]",
	}
	if !slices.Equal(lines, want) {
		t.Errorf("logged %q, want %q", lines, want)
	}
}

func TestAFailedTaskIsReportedUntilAnyHostSucceeds(t *testing.T) {
	x := newRig(t, nil)
	x.configure("q", func(q *broker.QueueSettings) { q.ForwardDeadTo = "out" })
	x.ok(x.b.SetStatus(t.Context(), "out", broker.QueueDisabled))
	x.send("q", 1, broker.Outgoing{})
	x.settle("q", x.receive("q", model.ReceiveOptions{}), model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Bad"})
	x.after(time.Second)
	x.wantBlocked("q", "forward dead letters", "disabled")
	x.b = x.open(t)
	x.ok(x.b.SetStatus(t.Context(), "out", broker.QueueActive))
	x.after(time.Second)
	x.after(time.Second)
	x.wantResumed("q", "forward dead letters")
}
