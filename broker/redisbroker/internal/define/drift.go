package define

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/record"
)

// A change is one atomic write of the catalog, followed by a step for each queue. A client that dies in between leaves drift. It is found
// by comparison and not by a marker, so that a slow client that overwrites a newer change is covered too.

// drift is a difference between the catalog and the queues, with the step that removes it.
type drift struct {
	broker.Difference
	fix func(context.Context) error
}

// queuesPerRead is how many queues are compared in one round trip.
const queuesPerRead = 100

// findDrift returns the drift of the queues in only, or of all if it is empty, in the order in which to fix it. It skips the plugins'
// queues that are as in checked, which may be nil. With an error it still returns the drift on the nodes that answered.
func (df *Definer) findDrift(ctx context.Context, known, checked *catalog.Known, only []string) (found []drift, failed error) {
	skipped := func(queue string) bool { return len(only) > 0 && !slices.Contains(only, queue) }
	add := func(more []drift, err error) {
		if found = append(found, more...); err != nil {
			failed = df.conn.Fault("compare queues with their definitions", err)
		}
	}
	queues := slices.DeleteFunc(known.QueueNames(), func(queue string) bool { return skipped(queue) || known.IsPluginAsIn(checked, queue) })
	for names := range slices.Chunk(topicsLast(known, slices.Clone(queues)), queuesPerRead) {
		add(df.queueDrift(ctx, known, names))
	}
	if len(queues) > 0 {
		add(df.runtimeScheduleDrift(ctx, queues))
	}
	add(df.undeletedQueues(ctx, known))
	add(df.serviceDrift(ctx, known))
	return slices.DeleteFunc(found, func(d drift) bool { return skipped(d.Queue) }), failed
}

// storedConfig is the configuration and schedules that a queue actually has in Redis.
type storedConfig struct {
	meta, services, priorities, schedules *redis.MapStringStringCmd
	armed                                 *redis.StringSliceCmd
}

func (df *Definer) queueDrift(ctx context.Context, known *catalog.Known, names []string) ([]drift, error) {
	stored, err := df.conn.PipeEach(ctx, df.conn.Keys().Prefixes(names), func(pipe redis.Pipeliner, prefix string) storedConfig {
		return storedConfig{
			pipe.HGetAll(ctx, prefix+"meta"), pipe.HGetAll(ctx, prefix+"svc"), pipe.HGetAll(ctx, prefix+"pr"), pipe.HGetAll(ctx, prefix+"sdr"),
			pipe.ZRange(ctx, prefix+"sd", 0, -1),
		}
	})
	var found []drift
	services := known.ServicesByQueue()
	for i, name := range names {
		if len(stored[i].meta.Val()) == 0 || stored[i].armed.Err() != nil { // maintenance creates a queue without keys, and audit reports it
			continue
		}
		want, got := stored[i].difference(df.configOf(name, known, services[name]), known, name)
		if want == got {
			continue
		}
		d := broker.Difference{Queue: name, Rule: "the queue runs with the settings of its definition", Want: want, Got: got}
		found = append(found, drift{d, func(ctx context.Context) error {
			if err := df.Configure(ctx, name, known, services[name]); err != nil {
				return err
			}
			return df.schedules.ArmQueueSchedules(ctx, name, known)
		}})
	}
	return found, err
}

// difference describes the first value that differs; want equals got when none does.
func (s *storedConfig) difference(c queueConfig, known *catalog.Known, queue string) (want, got string) {
	if isPartlyDeleted(s.meta.Val()) {
		return "a whole queue", "a partly deleted one"
	}
	settings, meta := hashOf(c.settings), map[string]string{}
	delete(settings, "asleep") // only its initial value is configured
	for field, value := range settings {
		has, ok := s.meta.Val()[field]
		if !ok && value == "0" { // the release that configured the queue lacked the setting
			has = value
		}
		meta[field] = has
	}
	schedules, running, armed := map[string]string{}, map[string]string{}, map[string]string{}
	for _, sc := range known.Schedules() {
		if name := record.Escape(sc.Name); known.QueueArming(sc.Name) == queue {
			schedules[name] = scheduleRecord(sc)
			running[name], armed[name] = broker.OnOff(!known.Mark(sc.Ref()).Paused), broker.OnOff(slices.Contains(s.armed.Val(), name))
		}
	}
	for _, part := range []struct {
		kind      string
		want, got map[string]string
	}{
		{"setting", settings, meta},
		{"service", hashOf(c.services), s.services.Val()},
		{"priority", hashOf(c.priorities), s.priorities.Val()},
		{"schedule", schedules, s.schedules.Val()},
		{"schedule", running, armed},
	} {
		if fields := differingFields(part.want, part.got); len(fields) > 0 {
			f := fields[0]
			return fmt.Sprintf("%s %s %q", part.kind, f, part.want[f]), fmt.Sprintf("%q", part.got[f])
		}
	}
	return "", ""
}

func hashOf(pairs []any) map[string]string {
	hash := map[string]string{}
	for pair := range slices.Chunk(pairs, 2) {
		hash[fmt.Sprint(pair[0])] = fmt.Sprint(pair[1])
	}
	return hash
}

func differingFields(a, b map[string]string) []string {
	fields := slices.AppendSeq(slices.Collect(maps.Keys(a)), maps.Keys(b))
	slices.Sort(fields)
	return slices.DeleteFunc(slices.Compact(fields), func(f string) bool {
		x, inA := a[f]
		y, inB := b[f]
		return x == y && inA == inB
	})
}

// undeletedQueues finds removed queues that still have keys. Deletion removes meta last.
func (df *Definer) undeletedQueues(ctx context.Context, known *catalog.Known) (found []drift, err error) {
	status := map[string]catalog.StatusCmd{}
	_, err = df.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for _, r := range known.Marked() {
			if r.Kind == broker.KindQueue && wasRemoved(known, r) {
				status[r.Name] = catalog.ReadStatus(ctx, pipe, df.conn.Keys().Prefix(r.Name))
			}
		}
		return nil
	})
	for _, name := range slices.Sorted(maps.Keys(status)) {
		if stored, _ := status[name].Result(); stored != "" {
			d := broker.Difference{Queue: name, Rule: "a deleted queue has no keys", Want: "none", Got: "some"}
			found = append(found, drift{d, func(ctx context.Context) error { return df.dropRemoved(ctx, name) }})
		}
	}
	return found, err
}

func wasRemoved(known *catalog.Known, r broker.Ref) bool {
	return known.Get(r) == nil && known.Mark(r).Removed != 0
}

// serviceDrift compares the routing table of the services. A removed service stays in it until its conversations have ended.
func (df *Definer) serviceDrift(ctx context.Context, known *catalog.Known) (found []drift, err error) {
	routes, err := df.conn.Redis().HGetAll(ctx, df.conn.Keys().Key("services")).Result()
	if err != nil {
		return nil, err
	}
	want := routesOf(known)
	for _, field := range differingFields(want, routes) {
		service, queue, got := record.Unescape(field), record.Unescape(want[field]), record.Unescape(routes[field])
		if queue != "" {
			d := broker.Difference{Queue: queue, Rule: "service " + service + " is routed to its queue", Want: queue, Got: got}
			found = append(found, drift{d, func(ctx context.Context) error { return df.writeServices(ctx, known) }})
		} else if wasRemoved(known, broker.Ref{Kind: broker.KindService, Name: service}) {
			d := broker.Difference{Queue: got, Rule: "the conversations of a deleted service have ended", Want: "none", Got: service}
			found = append(found, drift{d, func(ctx context.Context) error { return df.retirer.endService(ctx, service, got) }})
		}
	}
	return found, nil
}
