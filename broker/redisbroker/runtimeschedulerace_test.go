package redisbroker

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// armedOn returns those of the queues that would run the schedule.
func (x *rig) armedOn(name string, queues ...string) []string {
	return slices.DeleteFunc(queues, func(queue string) bool {
		return x.server().ZScore(x.t.Context(), x.b.conn.Keys().Prefix(queue)+"rsd", name).Err() != nil
	})
}

// beforeCall runs f in front of the nth script call of the fixture's client, and reports later whether there was one.
func (x *rig) beforeCall(n int, f func()) (happened func() bool) {
	calls := 0
	x.wire.choose = func(string) Fault {
		if calls++; calls == n {
			x.wire.choose = nil
			f()
		}
		return NoFault
	}
	return func() bool {
		x.wire.choose = nil
		return calls == n
	}
}

// stepsOfAMove are its script calls: put, read, move, set, remove, done.
const stepsOfAMove = 6

func TestAMoveSurvivesTheDeathOfItsClientAtEveryStep(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for step := 2; step <= stepsOfAMove; step++ {
		name := strconv.Itoa(step)
		x.setSchedule(everyMinute(name, "q"))
		planned := x.schedule(name).Next
		x.clock.Add(30_000)
		ctx, kill := context.WithCancel(t.Context())
		killed := x.beforeCall(step, kill)
		if _, err := x.b.SetSchedule(ctx, everyMinute(name, "out"), nil); !killed() || err == nil {
			t.Fatalf("step %d: the client did not die: %v", step, err)
		}
		if armed := x.armedOn(name, "q", "out"); len(armed) > 1 {
			t.Errorf("step %d: armed on %v", step, armed)
		}
		redistest.Eventually(t, "a host completes the move", func() bool {
			x.after(0)
			return x.server().Exists(t.Context(), x.b.conn.Keys().Key("schedules:pending")).Val() == 0
		})
		x.after(31 * time.Second)
		x.runs("q", 0)
		if got, want := x.runs("out", step-1)[step-2].MessageID, fmt.Sprint(name, "@", planned.UnixMilli()); got != want {
			t.Errorf("step %d: ran as %s, want %s", step, got, want)
		}
		x.ok(x.b.DeleteSchedule(t.Context(), name, nil))
	}
	x.audit()
}

func TestASlowMoveDoesNotUndoANewerChange(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	peer := x.open(t)
	for _, newer := range []string{"q", "out", "to", ""} {
		for step := 2; step <= stepsOfAMove; step++ {
			x.setSchedule(everyMinute("a", "q"))
			var want []string
			overtaken := x.beforeCall(step, func() {
				if newer == "" {
					x.ok(peer.DeleteSchedule(t.Context(), "a", nil))
					return
				}
				s := everyMinute("a", newer)
				s.Body, want = "newer", []string{newer}
				_, err := peer.SetSchedule(t.Context(), s, nil)
				x.ok(err)
			})
			x.setSchedule(everyMinute("a", "out"))
			if got := x.armedOn("a", "q", "out", "to"); !overtaken() || !slices.Equal(got, want) {
				t.Errorf("overtaken at step %d: armed on %v, want %v", step, got, want)
			}
			x.audit()
		}
	}
}

func TestAGuardSeesTheQueueThatTheChangeReplaces(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	peer := x.open(t)
	x.setSchedule(everyMinute("a", "q"))
	x.beforeCall(1, func() {
		_, err := peer.SetSchedule(t.Context(), everyMinute("a", "to"), nil)
		x.ok(err)
	})
	_, err := x.b.SetSchedule(t.Context(), everyMinute("a", "out"), func(queue string) error {
		if queue == "to" {
			return broker.ErrForbidden
		}
		return nil
	})
	if !errors.Is(err, broker.ErrForbidden) || x.schedule("a").Queue != "to" {
		t.Errorf("got %v, and the schedule is on %s", err, x.schedule("a").Queue)
	}
}

func TestAQueueIsNotDeletedUnderANewSchedule(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	peer := x.open(t)
	x.setSchedule(everyMinute("first", "out")) // raises the format, which would move the catalog
	x.wire.choose = func(script string) Fault {
		if script == "define" {
			_, err := peer.SetSchedule(t.Context(), everyMinute("a", "q"), nil)
			x.ok(err)
		}
		return NoFault
	}
	x.wantError(x.b.DeleteQueue(t.Context(), "q"), broker.ErrInUse, "run time")
	x.after(61 * time.Second)
	x.runs("q", 1)
}

// On a Cluster, a failover takes the latest writes of one slot and leaves those of the others.
func TestSchedulesConvergeAfterOneSideLostWrites(t *testing.T) {
	t.Parallel()
	for side, want := range map[string][]string{"*:schedules*": {"changed@q", "deleted@q"}, "*:rsd*": {"added@q", "changed@out"}} {
		x, ctx := newRig(t, nil), t.Context()
		x.setSchedule(everyMinute("changed", "q"))
		x.setSchedule(everyMinute("deleted", "q"))
		saved := map[string]string{}
		for _, key := range x.server().Keys(ctx, side).Val() {
			saved[key] = x.server().Dump(ctx, key).Val()
		}
		x.setSchedule(everyMinute("changed", "out"))
		x.setSchedule(everyMinute("added", "q"))
		x.ok(x.b.DeleteSchedule(ctx, "deleted", nil))
		x.ok(x.server().Del(ctx, x.server().Keys(ctx, side).Val()...).Err())
		for key, value := range saved {
			x.do(t, "RESTORE", key, 0, value)
		}
		if report, err := x.b.Audit(ctx); err != nil || len(report.Differences) != 2 {
			t.Errorf("%s: audit found %v: %v", side, report.Differences, err)
		}
		_, err := x.b.Repair(ctx)
		x.ok(err)
		var got []string
		for _, name := range []string{"added", "changed", "deleted"} {
			for _, queue := range x.armedOn(name, "q", "out") {
				got = append(got, name+"@"+queue)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", side, got, want)
		}
		x.audit()
	}
}

func TestAQueueThatLostItsKeysGetsItsSchedulesBack(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for _, name := range numbered(501) { // more than a page
		x.setSchedule(everyMinute(name, "out"))
	}
	lose(t, x.b, "out")
	redistest.Eventually(t, "all are armed", func() bool {
		x.after(0)
		return x.server().ZCard(t.Context(), x.b.conn.Keys().Prefix("out")+"rsd").Val() == 501
	})
	x.audit()
}

func TestConcurrentScheduleChangesOnACluster(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	x := &rig{clusterFixture(t, redistest.StartCluster(t)), t}
	names, queues := []string{"a", "b", "c"}, []string{"work", "home"}
	var clients sync.WaitGroup
	for seed := range uint64(4) {
		b, random := x.open(t), rand.New(rand.NewPCG(seed, 0))
		clients.Go(func() {
			for i := range 150 {
				var err error
				switch s := everyMinute(names[random.IntN(3)], queues[random.IntN(2)]); random.IntN(6) {
				case 0:
					err = b.DeleteSchedule(t.Context(), s.Name, nil)
				case 1:
					err = b.PauseSchedule(t.Context(), s.Name, i%2 == 0)
				default:
					s.Body = strconv.Itoa(i)
					_, err = b.SetSchedule(t.Context(), s, nil)
				}
				if err != nil && !errors.Is(err, broker.ErrUnknownEntity) {
					t.Error(err)
				}
			}
		})
	}
	clients.Wait()
	for _, name := range names {
		var want []string
		if s, err := x.b.Schedule(t.Context(), name); err == nil && !s.Paused {
			want = []string{s.Queue}
		}
		if got := x.armedOn(name, slices.Clone(queues)...); !slices.Equal(got, want) {
			t.Errorf("%s is armed on %v, want %v", name, got, want)
		}
	}
	x.audit()
}
