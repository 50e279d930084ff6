package trail

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Trail stores the recent history of messages. Each queue has a stream of its steps, in the slot of its other keys, that expires after a long time without
// additions.
type Trail struct {
	conn  *conn.Client
	dir   *catalog.Directory
	calls atomic.Int64
}

// New returns the trail of the namespace of conn.
func New(conn *conn.Client, dir *catalog.Directory) *Trail { return &Trail{conn: conn, dir: dir} }

func (t *Trail) key(queue string) string { return t.conn.Keys().Prefix(queue) + "trail" }

// failuresKey names a stream with the steps of messages that have failed, which commits would evict from the trail within seconds.
func (t *Trail) failuresKey(queue string) string { return t.conn.Keys().Prefix(queue) + "failures" }

func isFailure(s *broker.Step) bool { return s.Reason != "" }

// isEnding reports whether s may say what has become of a message that has failed or was set apart.
func isEnding(s *broker.Step) bool {
	return s.Attempt > 1 || s.Resubmitted != 0 || slices.ContainsFunc(s.Batch, func(m broker.BatchedMessage) bool { return m.Resubmitted != 0 || m.Outcome != "" })
}

// streamsOf returns where a step is kept. Only a failure is in both streams, and readers skip its second copy.
func (t *Trail) streamsOf(queue string, s *broker.Step) []string {
	switch {
	case isFailure(s):
		return []string{t.key(queue), t.failuresKey(queue)}
	case isEnding(s):
		return []string{t.failuresKey(queue)}
	}
	return []string{t.key(queue)}
}

// batchedPerStep is how many messages of a batch take about as many bytes as a step. Streams are trimmed by their number of entries, so
// a batch is preceded by an empty entry for each so many. Readers skip those.
const batchedPerStep = 8

// home returns the queue that stores a step: the parent of a sub-queue, or the queue of a conversation's handle.
func (t *Trail) home(ctx context.Context, path string) (string, error) {
	if record.IsHandle(path) {
		return t.dir.QueueOfHandle(ctx, path)
	}
	return broker.ParsePath(path).Entity, nil
}

// isOfDeletedPlugin keeps the last errors of a template's plugin, which are stored with a delay, from a later plugin of its name.
func (t *Trail) isOfDeletedPlugin(queue string, s *broker.Step) bool {
	known := t.dir.Now()
	if e, exists := known.Queue(queue); exists {
		return e.IsPlugin && s.At.UnixMilli() < e.Created
	}
	_, matches := known.TemplateFor(queue)
	return matches
}

// keptStepsOfPlugin is for a template's plugin, of which there may be thousands. So few need no trimming by age, since their stream expires.
const keptStepsOfPlugin = 300

// KeepSteps appends steps to the trails of their queues. It is best effort: nothing depends on them.
func (t *Trail) KeepSteps(ctx context.Context, steps []broker.Step) error {
	// XADD trims either by count or by age, so calls alternate between the two.
	byAge := t.calls.Add(1)%2 == 0
	written := map[string]bool{}
	mayBeOfPlugin := func(s broker.Step) bool {
		_, matches := t.dir.Now().TemplateFor(s.Queue)
		return matches
	}
	if slices.ContainsFunc(steps, mayBeOfPlugin) {
		_ = t.dir.Load(ctx) // for isOfDeletedPlugin; the writes report an outage
	}
	_, err := t.conn.Redis().Pipelined(ctx, func(pipe redis.Pipeliner) error {
		for i := range steps {
			queue, err := t.home(ctx, steps[i].Queue)
			if err != nil || t.isOfDeletedPlugin(queue, &steps[i]) {
				continue // its queue is gone
			}
			text, err := json.Marshal(&steps[i])
			if err != nil {
				return err
			}
			add := redis.XAddArgs{Approx: true, Values: []any{"step", text}}
			kept := int64(model.KeptSteps)
			if entry, _ := t.dir.Now().Queue(queue); entry.IsPlugin {
				kept = keptStepsOfPlugin
			}
			if byAge && kept == model.KeptSteps {
				add.MinID = strconv.FormatInt(steps[i].At.Add(-model.KeptFor).UnixMilli(), 10)
			} else {
				add.MaxLen = kept
			}
			for _, add.Stream = range t.streamsOf(queue, &steps[i]) {
				for range min(len(steps[i].Batch)/batchedPerStep, int(kept)/2) {
					pipe.XAdd(ctx, &redis.XAddArgs{Stream: add.Stream, Values: []any{"step", ""}})
				}
				pipe.XAdd(ctx, &add)
				written[add.Stream] = true
			}
		}
		for key := range written {
			pipe.PExpire(ctx, key, model.KeptFor)
		}
		return nil
	})
	return t.conn.Fault("keep what happened to messages", err)
}

// readSteps is how many entries one call reads.
const readSteps = 1000

// Steps calls yield with the steps of all queues since then, those of a queue in their order, until it returns false.
func (t *Trail) Steps(ctx context.Context, since time.Time, yield func(*broker.Step) bool) error {
	queues, err := t.dir.QueueNames(ctx)
	if err != nil {
		return err
	}

	there, err := t.conn.PipeEach(ctx, queues, func(pipe redis.Pipeliner, queue string) *redis.IntCmd {
		return pipe.Exists(ctx, t.key(queue), t.failuresKey(queue))
	})
	if err != nil {
		return t.conn.Fault("look for what happened to messages", err)
	}
	for i, queue := range queues {
		if there[i].Val() == 0 {
			continue
		}
		seen := seenFailures{}
		for _, key := range []string{t.key(queue), t.failuresKey(queue)} {
			if more, err := t.stepsIn(ctx, queue, key, since, seen, yield); err != nil || !more {
				return err
			}
		}
	}
	return nil
}

// seenFailures has the stored texts of the failures that a reader has had from one of a queue's streams.
type seenFailures map[string]bool

// decode reports false for a copy, and for an entry that another version wrote in another form.
func (seen seenFailures) decode(entry redis.XMessage) (s broker.Step, ok bool) {
	text, _ := entry.Values["step"].(string)
	if seen[text] || json.Unmarshal([]byte(text), &s) != nil {
		return s, false
	}
	if isFailure(&s) {
		seen[text] = true
	}
	return s, true
}

// stepsIn goes through one stream of a queue.
func (t *Trail) stepsIn(ctx context.Context, queue, key string, since time.Time, seen seenFailures, yield func(*broker.Step) bool) (more bool, err error) {
	from := strconv.FormatInt(max(0, since.UnixMilli()), 10)
	for {
		page, err := t.conn.Redis().XRangeN(ctx, key, from, "+", readSteps).Result()
		if err != nil {
			return false, t.conn.Fault("read what happened to messages of "+queue, err)
		}
		for _, entry := range page {
			if s, ok := seen.decode(entry); ok && !yield(&s) {
				return false, nil
			}
		}
		if len(page) < readSteps {
			return true, nil
		}
		from = "(" + page[len(page)-1].ID
	}
}

// LatestSteps returns up to count steps of one queue, newest first. If there are more, the latest failures take the place of other steps.
func (t *Trail) LatestSteps(ctx context.Context, queue string, count int) (steps []broker.Step, err error) {
	seen := seenFailures{}
	for _, key := range []string{t.failuresKey(queue), t.key(queue)} {
		page, err := t.conn.Redis().XRevRangeN(ctx, key, "+", "-", int64(count)).Result()
		if err != nil {
			return nil, t.conn.Fault("read what happened to messages of "+queue, err)
		}
		for _, entry := range page {
			// A failure that an earlier release stored is only in the trail.
			if s, ok := seen.decode(entry); ok && (len(steps) < count || isFailure(&s)) {
				steps = append(steps, s)
			}
		}
	}
	slices.SortStableFunc(steps, func(a, b broker.Step) int { return b.At.Compare(a.At) })
	return steps[:min(len(steps), max(count, 0))], nil
}
