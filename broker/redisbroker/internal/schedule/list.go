package schedule

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
	"parley/internal/model"
)

// entriesPerRead keeps one command near the byte budget of a script, even if every message has the greatest size.
const entriesPerRead = record.BudgetBytes / model.MaxScheduleBody / 2

// readAll returns an entry per name, the zero one where there is no schedule.
func (r *Registry) readAll(ctx context.Context, names []string) (entries []entry, err error) {
	for some := range slices.Chunk(names, entriesPerRead) {
		stored, err := r.conn.Redis().HMGet(ctx, r.key("schedules"), some...).Result()
		if err != nil {
			return nil, r.conn.Fault("read the schedules", err)
		}
		for _, s := range conn.ToStrings(stored) {
			entries = append(entries, parseEntry(s))
		}
	}
	return entries, nil
}

// Existing returns those of names that are run-time schedules.
func (r *Registry) Existing(ctx context.Context, names []string) (existing []string, err error) {
	entries, err := r.readAll(ctx, names)
	for i, e := range entries {
		if e.exists() {
			existing = append(existing, names[i])
		}
	}
	return existing, err
}

// NamesOn returns the first limit names that sort later than after, of the schedules of the given queues.
func (r *Registry) NamesOn(ctx context.Context, queues []string, after string, limit int) (names []string, err error) {
	const queuesPerRead = 50
	for some := range slices.Chunk(queues, queuesPerRead) {
		pages, err := r.conn.PipeEach(ctx, some, func(pipe redis.Pipeliner, queue string) *redis.StringSliceCmd {
			stop := "(" + queue + "\v" // the byte after the separator
			if len(names) == limit {
				stop = "(" + queue + "\n" + names[limit-1]
			}
			return pipe.ZRangeArgs(ctx, redis.ZRangeArgs{Key: r.key("schedules:by_queue"), ByLex: true, Start: "(" + queue + "\n" + after, Stop: stop, Count: int64(limit)})
		})
		if err != nil {
			return nil, r.conn.Fault("list the schedules", err)
		}
		for _, page := range pages {
			for _, member := range page.Val() {
				_, name, _ := strings.Cut(member, "\n")
				names = append(names, name)
			}
		}
		slices.Sort(names)
		names = slices.Compact(names) // a schedule may move between two reads
		names = names[:min(len(names), limit)]
	}
	return names, nil
}

// SchedulePage returns up to limit schedules of both kinds whose names sort later than the cursor after, and the next page's cursor (""
// on the last page). include selects schedules by their queue; nil takes all.
func (r *Registry) SchedulePage(ctx context.Context, after string, limit int, include func(queue string) bool) (page []broker.ScheduleInfo, next string, err error) {
	if limit < 1 {
		return nil, "", broker.ErrInvalid.With("a page has at least 1 schedule, not %d", limit)
	}
	if err := r.dir.Load(ctx); err != nil {
		return nil, "", err
	}
	known := r.dir.Now()
	var names []string
	if include == nil {
		include = func(string) bool { return true }
		names, err = r.conn.Redis().ZRangeArgs(ctx, redis.ZRangeArgs{Key: r.key("schedules:names"), ByLex: true, Start: "(" + after, Stop: "+", Count: int64(limit + 1)}).Result()
		err = r.conn.Fault("list the schedules", err)
	} else {
		names, err = r.NamesOn(ctx, slices.DeleteFunc(known.QueueNames(), func(queue string) bool { return !include(queue) }), after, limit+1)
	}
	if err != nil {
		return nil, "", err
	}
	for _, s := range known.Schedules() {
		if s.Name > after && include(known.QueueArming(s.Name)) {
			names = append(names, s.Name)
		}
	}
	if slices.Sort(names); len(names) > limit {
		names, next = names[:limit], names[limit-1]
	}
	page, err = r.Describe(ctx, names)
	return slices.DeleteFunc(page, func(s broker.ScheduleInfo) bool { return !include(s.Queue) }), next, err // it may have moved meanwhile
}

// Schedule returns one schedule, from a config file or set at run time. Errors: broker.ErrUnknownEntity.
func (r *Registry) Schedule(ctx context.Context, name string) (broker.ScheduleInfo, error) {
	if err := r.dir.Load(ctx); err != nil {
		return broker.ScheduleInfo{}, err
	}
	found, err := r.Describe(ctx, []string{name})
	switch {
	case err != nil:
		return broker.ScheduleInfo{}, err
	case len(found) == 0:
		return broker.ScheduleInfo{}, r.notFound(name)
	}
	return found[0], nil
}

// Describe returns the schedules of either kind that have these names, with their last and next runs.
func (r *Registry) Describe(ctx context.Context, names []string) ([]broker.ScheduleInfo, error) {
	known, infos := r.dir.Now(), make([]broker.ScheduleInfo, 0, len(names))
	entries, err := r.readAll(ctx, names)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		if s, ok := known.Get(broker.Ref{Kind: broker.KindSchedule, Name: name}).(broker.Schedule); ok {
			infos = append(infos, broker.ScheduleInfo{Schedule: s, Queue: known.QueueArming(name), Paused: known.Mark(s.Ref()).Paused})
		} else if entries[i].exists() {
			infos = append(infos, entries[i].info(name))
		}
	}
	return infos, r.addRuns(ctx, infos)
}

func (r *Registry) addRuns(ctx context.Context, infos []broker.ScheduleInfo) error {
	next, last := make([]*redis.FloatCmd, len(infos)), make([]*redis.StringCmd, len(infos))
	unsent := make([]*redis.SliceCmd, len(infos))
	_, err := r.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i := range infos {
			prefix, name := r.conn.Keys().Prefix(infos[i].Queue), record.Escape(infos[i].Name)
			armed, ran, state := prefix+"sd", prefix+"sdl", prefix+"sds"
			if infos[i].Runtime {
				armed, ran, state = prefix+"rsd", prefix+"rsdl", prefix+"rsds"
			}
			next[i], last[i] = pipe.ZScore(ctx, armed, name), pipe.HGet(ctx, ran, name)
			unsent[i] = pipe.HMGet(ctx, state, name+"|skipped", name+"|missed")
		}
		return nil
	})
	if err != nil && !server.IsNil(err) {
		return r.conn.Fault("look at the schedules", err)
	}
	for i := range infos {
		if at := int64(next[i].Val()); at > 0 {
			infos[i].Next = time.UnixMilli(at).UTC()
			infos[i].Runs = promote.Upcoming(&infos[i].Schedule, infos[i].Next)
		}
		infos[i].Last = record.Time(last[i].Val())
		if counts := conn.ToStrings(unsent[i].Val()); len(counts) == 2 {
			infos[i].Skipped, infos[i].Missed = record.Int(counts[0]), record.Int(counts[1])
		}
	}
	return nil
}
