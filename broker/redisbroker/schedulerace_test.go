package redisbroker

import (
	"maps"
	"strconv"
	"testing"

	"parley/broker"
)

// scheduleFile defines exactly the given schedules, name to cron spec, on the queue q.
func scheduleFile(schedules map[string]string) broker.Definitions {
	d := broker.Definitions{Origin: broker.Origin{Source: "file", Prune: true}}
	for name, cron := range schedules {
		d.Schedules = append(d.Schedules, broker.Schedule{Name: name, Cron: cron, ToQueue: "q"})
	}
	return d
}

func TestASlowApplyDoesNotUndoNewerSchedules(t *testing.T) {
	type schedules = map[string]string
	const hourly, daily = "@every 1h", "@every 24h"
	for name, c := range map[string]struct {
		before              string // the script call of the slow apply that the newer one overtakes
		first, slow, newest schedules
	}{
		"adds":          {"configure", nil, schedules{"a": hourly}, schedules{"a": hourly, "b": daily}},
		"alters":        {"schedule", nil, schedules{"a": hourly}, schedules{"a": daily}},
		"brings back":   {"schedule", schedules{"a": hourly, "b": daily}, schedules{"a": hourly}, schedules{"a": hourly, "b": daily}},
		"removes first": {"schedule", nil, schedules{"a": hourly}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			x := newRig(t, nil)
			peer, prefix := x.open(t), x.b.conn.Keys().Prefix("q")
			applyDefinitions(t, peer, scheduleFile(c.first))
			state := func() map[string]string {
				all := x.server().HGetAll(t.Context(), prefix+"sdl").Val()
				for _, z := range x.server().ZRangeWithScores(t.Context(), prefix+"sd", 0, -1).Val() {
					all["next "+z.Member.(string)] = strconv.FormatFloat(z.Score, 'f', 0, 64)
				}
				return all
			}
			var want map[string]string
			x.wire.choose = func(script string) Fault {
				if script == c.before && want == nil {
					applyDefinitions(t, peer, scheduleFile(c.newest))
					for name := range c.newest {
						x.do(t, "HSET", prefix+"sdl", name, "1") // a last run, which a removal would forget
					}
					want = state()
					x.clock.Add(1000) // a schedule that is armed again gets another time
				}
				return NoFault
			}
			applyDefinitions(t, x.b, scheduleFile(c.slow))
			if got := state(); want == nil || len(want) != 2*len(c.newest) || !maps.Equal(got, want) {
				t.Errorf("the queue has %v; the newer apply left %v", got, want)
			}
			x.audit()
		})
	}
}

func TestSchedulesConvergeAfterACrashBetweenCalls(t *testing.T) {
	x := newRig(t, nil)
	old, current := map[string]string{}, map[string]string{}
	for i := range 150 {
		old["old"+strconv.Itoa(i)], current["new"+strconv.Itoa(i)] = "@every 1h", "@every 1h"
	}
	applyDefinitions(t, x.b, scheduleFile(old))
	x.opt.PatchScript = func(name, source string) string {
		if name != "schedule" {
			return source
		}
		return "if ARGV[6] == '' then return redis.error_reply('ERR interrupted') end\n" + source // the second call starts with a removal
	}
	_, err := x.open(t).Apply(t.Context(), scheduleFile(current), false)
	armed := func() int64 { return x.server().ZCard(t.Context(), x.b.conn.Keys().Prefix("q")+"sd").Val() }
	if err == nil || armed() != 250 {
		t.Fatalf("the interrupted apply left %d schedules: %v", armed(), err)
	}
	_, err = x.b.definer.Reconcile(t.Context())
	if err != nil || armed() != 150 {
		t.Errorf("%d schedules are armed: %v", armed(), err)
	}
	x.audit()
}
