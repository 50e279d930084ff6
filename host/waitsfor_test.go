package host

import (
	"context"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/model"
)

type fitsOnly struct {
	Runner
	attempts int
}

func (f fitsOnly) MaxAttempts() int { return f.attempts }

type busyPool struct{ Database }

func (busyPool) WaitingForConnection() bool { return true }
func (busyPool) RefusedConnections() bool   { return false }

type fullServer struct{ Database }

func (fullServer) RefusedConnections() bool { return true }

func TestAHostReportsTheResourceThatItLacks(t *testing.T) {
	t.Parallel()
	q := broker.QueueInfo{Status: broker.QueueActive, Counts: broker.Counts{Ready: 1}, At: time.Now(), WaitingSince: time.Now().Add(-time.Minute)}
	for _, c := range []struct {
		database     Database
		fit, running int
		want         string
	}{
		{nil, 0, 8, "max_queue_readers"},
		{nil, 20, 8, "max_queue_readers"},
		{nil, 5, 4, "memory_budget"},
		{nil, 1, 2, "memory_budget"},
		{nil, 5, 1, ""},
		{busyPool{}, 20, 8, "max_connections"},
		{busyPool{}, 20, 0, ""},
	} {
		info := MonitorInfo{Running: c.running, MaxReaders: 8, MemoryHolders: "plugin big holds"}
		info.waitsFor = waitsFor(c.database, fitsOnly{attempts: c.fit}, &info)
		got := ""
		if held := bottleneck.Find(&q, []model.MonitorReport{newMonitorReport(&info)}, false); held != nil {
			got = held.Setting
			if strings.Contains(held.Detail, "plugin big holds") != (got == "memory_budget") {
				t.Errorf("%+v: the detail is %q", c, held.Detail)
			}
		}
		if got != c.want {
			t.Errorf("%+v: got %q", c, got)
		}
	}
	if bottleneck.Find(&q, nil, true) != nil || bottleneck.Find(&q, nil, false) == nil {
		t.Error("only a queue that no worker polls lacks a consumer")
	}
	q.Counts = broker.Counts{Retrying: 1}
	refused := model.MonitorReport{WaitsFor: waitsFor(fullServer{}, nil, &MonitorInfo{MaxReaders: 8})}
	if held := bottleneck.Find(&q, []model.MonitorReport{refused}, false); held == nil || held.Limit != bottleneck.Connections {
		t.Errorf("with PostgreSQL at its limit: got %+v", held)
	}
	q.Counts, q.Oldest, q.WaitingSince = broker.Counts{Locked: 3}, q.WaitingSince, time.Time{}
	for waitsFor, isHeld := range map[string]bool{"": false, bottleneck.MemoryIsFull: false, bottleneck.Connections: true, bottleneck.Memory: true} {
		if held := bottleneck.Find(&q, []model.MonitorReport{{Running: 3, MaxReaders: 3, WaitsFor: waitsFor}}, false); (held != nil) != isHeld {
			t.Errorf("with all messages locked and waiting for %q: got %+v", waitsFor, held)
		}
	}
}

type outOfMemory struct{ Runner }

func (outOfMemory) Inspect() Inspection { return Inspection{WaitsForMemory: true} }

type twoVersions struct{ Wrapper }

func (twoVersions) Run(context.Context, *Invocation) Result { return Result{} }

func TestAnAttemptThatWaitsForMemoryIsReported(t *testing.T) {
	t.Parallel()
	r := twoVersions{Wrapper{fitsOnly{attempts: 20}, outOfMemory{}}}
	if got := waitsFor(nil, r, &MonitorInfo{Running: 1, MaxReaders: 8, Inspection: inspect(r)}); got != bottleneck.Memory {
		t.Errorf("got %q", got)
	}
}
