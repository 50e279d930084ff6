package activitylog

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/internal/model"
)

func (s *Store) pointKey(plugin string, step time.Duration, start time.Time) string {
	return s.conn.Keys().Key("stats:" + fmt.Sprintf("%s:%d:%d", escape(plugin), step/time.Second, start.Unix()))
}

// PutPoints replaces what one writer has stored of these points. Each writer has a field of its own, so a repeat counts nothing twice.
func (s *Store) PutPoints(ctx context.Context, plugin, writer string, points []model.PluginPoint) error {
	_, err := s.conn.Redis().TxPipelined(ctx, func(pipe redis.Pipeliner) error {
		for _, p := range points {
			key, kept := s.pointKey(plugin, p.Resolution.Step, p.Start), time.Duration(p.Resolution.Points+1)*p.Resolution.Step
			pipe.HSet(ctx, key, writer, p.Data)
			pipe.PExpire(ctx, key, kept)
			if s.conn.Embedded() { // the embedded server's keys never expire
				pipe.Del(ctx, s.pointKey(plugin, p.Resolution.Step, p.Start.Add(-kept)))
			}
		}
		return nil
	})
	return s.conn.Fault("record the statistics of plugin "+plugin, err)
}

// Points returns what all writers have stored of the r.Points points that begin at start, oldest first.
func (s *Store) Points(ctx context.Context, plugin string, r model.HistoryResolution, start time.Time) ([]model.PluginPoint, error) {
	startOf := func(i int) time.Time { return start.Add(time.Duration(i) * r.Step) }
	replies, err := s.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i := range r.Points {
			pipe.HGetAll(ctx, s.pointKey(plugin, r.Step, startOf(i)))
		}
		return nil
	})
	var points []model.PluginPoint
	for i, reply := range replies {
		for _, data := range reply.(*redis.MapStringStringCmd).Val() {
			points = append(points, model.PluginPoint{Resolution: r, Start: startOf(i), Data: []byte(data)})
		}
	}
	return points, s.conn.Fault("read the statistics of plugin "+plugin, err)
}

// Forget deletes some activity logs, and the statistics of a plugin.
func (s *Store) Forget(ctx context.Context, plugin string, logs []string) error {
	now, err := s.Now(ctx)
	if err != nil {
		return err
	}
	var keys []string
	for _, name := range logs {
		keys = append(keys, s.key(name), s.key(name)+":index")
	}
	for _, r := range model.HistoryResolutions() {
		for i := -1; i <= r.Points+2; i++ { // a point expires Points+1 steps after its last write
			keys = append(keys, s.pointKey(plugin, r.Step, now.Truncate(r.Step).Add(-time.Duration(i)*r.Step)))
		}
	}
	return s.conn.Fault("delete the logs and statistics of plugin "+plugin, s.conn.Redis().Unlink(ctx, keys...).Err())
}
