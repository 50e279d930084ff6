package activitylog

import (
	"context"
	"fmt"
	"slices"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

const day = 24 * time.Hour

// AddUsage adds a writer's batch to today's usage. A repeat of its number, or of an earlier one, adds nothing.
func (s *Store) AddUsage(ctx context.Context, writer string, number int64, batch []model.PluginUsage) error {
	args := []any{s.conn.Now(), writer, number, ((model.UsageDays + 1) * day).Milliseconds()}
	for _, u := range batch {
		args = append(args, record.Escape(u.Plugin), fmt.Sprint(u.Attempts, u.Failed, u.Messages, u.HandlerTime.Microseconds(), u.Fuel, u.HTTPCalls))
	}
	_, err := s.conn.Run(ctx, "usage_add", s.conn.Keys().Key("version"), args...)
	return s.conn.Fault("record the plugins' usage", err)
}

// Usage returns one UTC day's usage of a plugin. For "" it passes the sorted names of all that have any to choose, and reads those that this returns.
func (s *Store) Usage(ctx context.Context, on time.Time, plugin string, choose func(names []string) []string) (found []model.PluginUsage, err error) {
	key, names := s.conn.Keys().Key(fmt.Sprint("usage:", on.Unix()/int64(day.Seconds()))), []string{plugin}
	if plugin == "" {
		names, err = s.conn.Redis().HKeys(ctx, key).Result()
		for i := range names {
			names[i] = record.Unescape(names[i])
		}
		slices.Sort(names)
	}
	names = choose(names)
	if err != nil || len(names) == 0 {
		return nil, s.conn.Fault("read the plugins' usage", err)
	}

	stored, err := s.conn.Redis().HMGet(ctx, key, record.EscapeAll(names)...).Result()
	for i, counts := range conn.ToStrings(stored) {
		if counts == "" {
			continue
		}
		u := model.PluginUsage{Plugin: names[i]}
		if _, err := fmt.Sscan(counts, &u.Attempts, &u.Failed, &u.Messages, &u.HandlerTime, &u.Fuel, &u.HTTPCalls); err != nil {
			return nil, broker.ErrCorrupt.With("the usage of plugin %s in %s: %v", u.Plugin, key, err)
		}
		u.HandlerTime *= time.Microsecond
		found = append(found, u)
	}
	return found, s.conn.Fault("read the plugins' usage", err)
}
