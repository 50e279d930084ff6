package timeseries

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/hosts"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// A point is a hash from queue number to traffic. Numbers are never reused, so a deleted queue needs no cleanup. It has two more fields.
const (
	totalField   = "total"
	sampledField = "sampled" // milliseconds
)

// fieldsPerCall bounds the size of one command or transaction. A field holds at most the names of a host and a queue, and five numbers.
const fieldsPerCall = 1000

// History records and reads the traffic history of a namespace.
type History struct {
	conn  *conn.Client
	dir   *catalog.Directory
	hosts *hosts.Hosts

	lastTried atomic.Int64 // the latest interval that this client tried to claim
}

// New returns the history of the namespace of conn.
func New(conn *conn.Client, dir *catalog.Directory, hosts *hosts.Hosts) *History {
	return &History{conn: conn, dir: dir, hosts: hosts}
}

func (h *History) key(name string) string { return h.conn.Keys().Key("history:" + name) }

func (h *History) pointKey(step time.Duration, start time.Time) string {
	return h.key(fmt.Sprintf("%d:%d", step/time.Second, start.Unix()))
}

func (h *History) now(ctx context.Context) (time.Time, error) {
	return h.conn.TimeWithin(ctx, h.key(""), time.Minute)
}

// latestPoint is the start of the point that a sample taken at now belongs to: a sample describes the interval before it.
func latestPoint(now time.Time, step time.Duration) time.Time {
	return now.Add(-model.HistoryInterval).Truncate(step)
}

// Read implements model.History.
func (h *History) Read(ctx context.Context, r model.HistoryResolution, queues []string) (broker.TrafficHistory, error) {
	if !slices.ContainsFunc(model.HistoryResolutions(), func(kept model.HistoryResolution) bool {
		return kept.Step == r.Step && r.Points > 0 && r.Points <= kept.Points
	}) {
		return broker.TrafficHistory{}, broker.ErrInvalid.With("no history of %d points of %v is kept; choose one of %v", r.Points, r.Step, model.HistoryResolutions())
	}
	if err := h.dir.Fresh(ctx); err != nil {
		return broker.TrafficHistory{}, err
	}
	now, err := h.now(ctx)
	if err != nil {
		return broker.TrafficHistory{}, err
	}
	out := broker.TrafficHistory{
		Start: latestPoint(now, r.Step).Add(-time.Duration(r.Points-1) * r.Step), Step: r.Step,
		Sampled: make([]time.Duration, r.Points), Total: make([]broker.Traffic, r.Points), Queues: map[string][]broker.Traffic{},
	}
	fields, names := []string{sampledField, totalField}, map[string]string{}
	for _, queue := range queues {
		if number := h.dir.Now().NumberOf(queue); number != "" {
			fields, names[number] = append(fields, number), queue
		}
	}
	keys := make([]string, r.Points)
	for i := range keys {
		keys[i] = h.pointKey(r.Step, out.Start.Add(time.Duration(i)*r.Step))
	}
	err = h.eachField(ctx, keys, fields, func(point int, field, value string) {
		switch field {
		case sampledField:
			out.Sampled[point] = time.Duration(record.Int(value)) * time.Millisecond
		case totalField:
			out.Total[point] = decode(value)
		default:
			if out.Queues[names[field]] == nil {
				out.Queues[names[field]] = make([]broker.Traffic, r.Points)
			}
			out.Queues[names[field]][point] = decode(value)
		}
	})
	return out, err
}

// eachField visits those of the fields that exist in the hashes at keys.
func (h *History) eachField(ctx context.Context, keys, fields []string, visit func(key int, field, value string)) error {
	for chunk := range slices.Chunk(fields, fieldsPerCall) {
		replies, err := h.conn.PipeEach(ctx, keys, func(pipe redis.Pipeliner, key string) *redis.SliceCmd { return pipe.HMGet(ctx, key, chunk...) })
		if err != nil {
			return h.conn.Fault("read the traffic history", err)
		}
		for i, reply := range replies {
			for k, value := range reply.Val() {
				if text, ok := value.(string); ok {
					visit(i, chunk[k], text)
				}
			}
		}
	}
	return nil
}

// addToPoints adds one sample to the current point of each resolution. Only the client that claimed the interval writes, so this needs no script.
func (h *History) addToPoints(ctx context.Context, now time.Time, covered time.Duration, sample map[string]broker.Traffic) error {
	resolutions := model.HistoryResolutions()
	fields := slices.AppendSeq([]string{sampledField}, maps.Keys(sample))
	keys, stored := make([]string, len(resolutions)), make([]map[string]string, len(resolutions))
	for i, r := range resolutions {
		keys[i], stored[i] = h.pointKey(r.Step, latestPoint(now, r.Step)), map[string]string{}
	}
	if err := h.eachField(ctx, keys, fields, func(i int, field, value string) { stored[i][field] = value }); err != nil {
		return err
	}
	for i, r := range resolutions {
		// The covered time goes first, so that a sample that is cut short shows too little traffic and not too much.
		values := []any{sampledField, record.Int(stored[i][sampledField]) + covered.Milliseconds()}
		for field, traffic := range sample {
			values = append(values, field, encode(merge(decode(stored[i][field]), traffic)))
		}
		kept := time.Duration(r.Points+1) * r.Step
		err := h.setFields(ctx, keys[i], values, kept)
		if err == nil && h.conn.Embedded() { // its keys never expire
			err = h.conn.Redis().Del(ctx, h.pointKey(r.Step, latestPoint(now, r.Step).Add(-kept)), h.claimKey(now.Add(-maxGap))).Err()
		}
		if err != nil {
			return h.conn.Fault("record the traffic history", err)
		}
	}
	return nil
}

// setFields writes pairs of field and value to a hash. Each part is a transaction with the expiry, so that no key is ever left without one.
func (h *History) setFields(ctx context.Context, key string, pairs []any, ttl time.Duration) error {
	for part := range slices.Chunk(pairs, 2*fieldsPerCall) {
		_, err := h.conn.Redis().TxPipelined(ctx, func(pipe redis.Pipeliner) error {
			pipe.HSet(ctx, key, part...)
			pipe.PExpire(ctx, key, ttl)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// merge combines consecutive samples of one queue.
func merge(a, b broker.Traffic) broker.Traffic {
	merged := sum(a, b)
	merged.Backlog = max(a.Backlog, b.Backlog)
	return merged
}

// sum combines simultaneous samples.
func sum(a, b broker.Traffic) broker.Traffic {
	return broker.Traffic{
		Enqueued: a.Enqueued + b.Enqueued, Committed: a.Committed + b.Committed, Failed: a.Failed + b.Failed,
		DeadLettered: a.DeadLettered + b.DeadLettered, Backlog: a.Backlog + b.Backlog,
	}
}

func encode(t broker.Traffic) string {
	return fmt.Sprintf("%d,%d,%d,%d,%d", t.Enqueued, t.Committed, t.Failed, t.DeadLettered, t.Backlog)
}

// decode ignores numbers that a later build appends.
func decode(text string) (t broker.Traffic) {
	for _, n := range []*int64{&t.Enqueued, &t.Committed, &t.Failed, &t.DeadLettered, &t.Backlog} {
		var number string
		number, text, _ = strings.Cut(text, ",")
		*n, _ = strconv.ParseInt(number, 10, 64)
	}
	return t
}
