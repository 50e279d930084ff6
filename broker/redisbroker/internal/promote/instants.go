package promote

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model/cronspec"
)

// FirstInstant encodes a spec's first firing time for scripts/lazy/instant.lua. An interval is relative to the script's clock; a calendar
// time includes the time from which it was computed.
func (pr *Promoter) FirstInstant(ctx context.Context, prefix, spec, zone string) (string, error) {
	now, err := pr.conn.TimeWithin(ctx, prefix, conn.FreshClock)
	if err != nil {
		return "", err
	}
	s, err := ParseCron(spec, zone, now)
	if err != nil {
		return "", err
	}
	if every := s.Interval(); every > 0 {
		return "~" + strconv.FormatInt(every.Milliseconds(), 10), nil
	}
	next, _ := s.Next(now)
	if next.IsZero() {
		return "", broker.ErrTimerValue.With("cron spec %q never fires", spec)
	}
	return strconv.FormatInt(next.UnixMilli(), 10) + "@" + strconv.FormatInt(now.UnixMilli(), 10), nil
}

// FirstInstantOfNew is FirstInstant for a spec that is not stored yet, and so must not be ambiguous.
func (pr *Promoter) FirstInstantOfNew(ctx context.Context, prefix, spec, zone string) (string, error) {
	if err := cronspec.CheckNew(spec); err != nil {
		return "", broker.ErrTimerValue.With("%v", err)
	}
	return pr.FirstInstant(ctx, prefix, spec, zone)
}

// ParseCron parses a spec in a time zone. Errors: broker.ErrTimerValue.
func ParseCron(spec, zone string, now time.Time) (cronspec.Schedule, error) {
	s, err := cronspec.Parse(spec, zone, now)
	if err != nil {
		return s, broker.ErrTimerValue.With("%v", err)
	}
	return s, nil
}

// cronOf reads the spec and the zone at the start of a record of a timer or a schedule.
func cronOf(v string, now time.Time) (cronspec.Schedule, error) {
	spec, zone := record.ParseCron(v)
	return ParseCron(spec, zone, now)
}

// rearm sets the next firing of repeating timers and schedules. fired has four strings for each: kind, name, spec|zone|… and planned time.
// now is the server's time in the reply that listed them.
func (pr *Promoter) rearm(ctx context.Context, prefix string, now time.Time, fired []string) error {
	if len(fired) == 0 {
		return nil
	}
	type firing struct{ kind, spec, planned string }
	next := map[firing]string{} // many timers share a spec and an instant
	args := []any{pr.conn.Now()}
	for timer := range slices.Chunk(fired, 4) {
		name, f := timer[1], firing{timer[0], timer[2], timer[3]}
		if next[f] == "" {
			next[f] = pr.nextRun(now, name, f.spec, f.planned)
		}
		args = append(args, f.kind, name, f.planned, next[f])
	}
	args = slices.Insert(args, 5, any(now.UnixMilli())) // the script takes it after the first timer
	_, err := pr.conn.Repeat(ctx, "rearm", prefix+"meta", args...)
	return pr.conn.Fault("arm a repeating timer", err)
}

// nextRun is when a timer fires after the run that was planned, in ms; "" for never. If it has missed runs, their number follows.
func (pr *Promoter) nextRun(now time.Time, name, spec, planned string) string {
	s, err := cronOf(spec, now)
	if err == nil {
		at := record.Time(strings.Trim(planned, "=!"))
		next := s.Following(at, now)
		// arm_cron stores when it was set, if the client's first instant had passed. Its first run follows that, however late this call is.
		if hasNotRun := s.Interval() == 0 && at.Nanosecond() != 0 && at.Before(now); hasNotRun {
			next, _ = s.Next(at)
		}
		if !next.IsZero() {
			missed := ""
			if hasFired := at.Nanosecond() == 0 && !strings.HasPrefix(planned, "="); hasFired {
				if count := s.Count(at, now); count > 0 {
					missed = " " + strconv.FormatInt(count, 10)
				}
			}
			return strconv.FormatInt(next.UnixMilli(), 10) + missed
		}
	}
	pr.conn.Log("a repeating timer stops", "timer", name, "error", err)
	return ""
}

// armAgain is how long after firing scripts/due.lua reports a timer again if no client has re-armed it.
const armAgain = 5 * time.Second

// replanChunk is how many repeating timers are checked in one call.
const replanChunk = record.BudgetEntries / 4

// replan reschedules timers that are armed further from now than their spec allows, because the server's clock was set back.
func (pr *Promoter) replan(ctx context.Context, prefix string, now time.Time) error {
	for kind, records := range map[string]string{"sd": "sdr", "rsd": "rsdr", "tm": "tmc"} {
		var cursor uint64
		for {
			kv, next, err := pr.conn.Redis().HScan(ctx, prefix+records, cursor, "*", replanChunk).Result()
			if err != nil {
				return pr.conn.Fault("plan timers again", err)
			}
			if err := pr.replanSome(ctx, prefix, now, kind, kv); err != nil {
				return err
			}
			if cursor = next; cursor == 0 {
				break
			}
		}
	}
	_, err := pr.conn.Repeat(ctx, "rearm", prefix+"meta", pr.conn.Now(), "all", "", "", "", now.UnixMilli())
	return pr.conn.Fault("plan timers again", err)
}

// replanSome is replan for the alternating names and records in kv. It also re-arms a timer that fired before the clock was set back.
func (pr *Promoter) replanSome(ctx context.Context, prefix string, now time.Time, kind string, kv []string) error {
	armed, fired := make([]*redis.FloatCmd, len(kv)/2), make([]*redis.StringCmd, len(kv)/2)
	_, err := pr.conn.Redis().Pipelined(ctx, func(p redis.Pipeliner) error {
		for i := range armed {
			armed[i], fired[i] = p.ZScore(ctx, prefix+kind, kv[2*i]), p.HGet(ctx, prefix+kind+"n", kv[2*i])
		}
		return nil
	})
	if err != nil && !server.IsNil(err) {
		return pr.conn.Fault("plan timers again", err)
	}
	var tooFar []string
	for i := range armed {
		at := int64(armed[i].Val())
		s, err := cronOf(kv[2*i+1], now)
		planned, far := "="+strconv.FormatInt(at, 10), err != nil || s.TooFar(time.UnixMilli(at), now)
		if fired[i].Err() == nil {
			planned, far = fired[i].Val(), at > now.Add(armAgain).UnixMilli()
		}
		if armed[i].Err() == nil && far {
			tooFar = append(tooFar, kind, kv[2*i], kv[2*i+1], planned)
		}
	}
	return pr.rearm(ctx, prefix, now, tooFar)
}
