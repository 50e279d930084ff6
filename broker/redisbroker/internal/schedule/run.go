package schedule

import (
	"context"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/text/english"
)

// RunSchedule sends one run of s, a result of Schedule, now, even if it is paused. Its next run stays. It returns the run's planned time.
// Errors: broker.ErrQueueDisabled; broker.ErrQueueInUse if it would overlap an unfinished run;
// broker.ErrUnknownEntity if the schedule has left s.Queue.
func (r *Registry) RunSchedule(ctx context.Context, s *broker.ScheduleInfo) (time.Time, error) {
	flags := r.conn.Direct()
	if s.Runtime {
		flags += "r"
	}
	answer, err := r.conn.RepeatStrings(ctx, "schedule_run", r.conn.Keys().Prefix(s.Queue)+"meta",
		r.conn.Now(), flags, r.conn.CallNumber(), record.Escape(s.Name), record.Escape(r.conn.Actor(ctx)))
	switch {
	case err != nil:
		return time.Time{}, err
	case answer[0] == "OK":
		return record.Time(answer[1]), nil
	case answer[0] == "UNFINISHED":
		return time.Time{}, broker.ErrQueueInUse.With("schedule %q did not run, since it has overlap: skip and its last run, %s@%s, is unfinished in queue %q",
			s.Name, s.Name, answer[1], s.Queue).WithHint(": wait for that run, or cancel or delete it")
	case answer[0] == "FULL":
		return time.Time{}, broker.ErrQuota.With("schedule %q did not run, since queue %s: receive or purge some of it, or raise its max_size", s.Name, record.Unescape(answer[1]))
	case answer[0] == "OFF":
		return time.Time{}, broker.ErrQueueDisabled.With("schedule %q did not run, since queue %q is %s", s.Name, s.Queue, answer[1]).
			WithHint(": turn it on with %s", english.Command("queue enable %s", s.Queue))
	}
	return time.Time{}, broker.ErrUnknownEntity.With("schedule %q did not run, since it is being changed or removed: try again", s.Name)
}
