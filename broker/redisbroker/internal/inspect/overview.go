package inspect

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// QueuesTogether is how many queues are read in one round trip.
const QueuesTogether = 500

// EachQueue calls yield for every queue in name order until it returns false. It reads all of them in a few round trips. An error
// reading one queue is passed with its name and does not affect the others. Queues deleted meanwhile are omitted.
func (qs *Queues) EachQueue(ctx context.Context, yield func(name string, q broker.QueueInfo, err error) bool) error {
	names, err := qs.dir.QueueNames(ctx)
	if err != nil {
		return err
	}
	return qs.EachNamed(ctx, names, yield)
}

// EachNamed is EachQueue for those of the names that exist.
func (qs *Queues) EachNamed(ctx context.Context, names []string, yield func(name string, q broker.QueueInfo, err error) bool) error {
	seen := qs.askEach(ctx, names, "overview", qs.conn.Now())
	services := qs.dir.Now().ServicesByQueue()
	for _, n := range names {
		q, err := qs.overviewOf(ctx, n, seen[qs.conn.Keys().Prefix(n)])
		if broker.ExitCode(err) == broker.ExitNotFound {
			continue
		}
		q.Services = services[n]
		if !yield(n, q, err) {
			return nil
		}
	}
	return ctx.Err()
}

// askEach calls a read-only script for each named queue, and returns the replies by key prefix.
func (qs *Queues) askEach(ctx context.Context, names []string, script string, args ...any) map[string]conn.AnswerOf {
	var nodes sync.WaitGroup // an unreachable node does not block the others
	var mu sync.Mutex        // guards seen
	seen := make(map[string]conn.AnswerOf, len(names))
	for _, of := range qs.conn.ByNode(ctx, qs.conn.Keys().Prefixes(names)) {
		nodes.Go(func() {
			answers := qs.askNode(ctx, of, script, args)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(seen, answers)
		})
	}
	nodes.Wait()
	return seen
}

// askNode calls the script for one node's queues. If a whole batch gets no reply, it skips the rest, since each would time out too.
func (qs *Queues) askNode(ctx context.Context, prefixes []string, script string, args []any) map[string]conn.AnswerOf {
	seen := make(map[string]conn.AnswerOf, len(prefixes))
	for some := range slices.Chunk(prefixes, QueuesTogether) {
		away := true
		for i, a := range qs.conn.CallMany(ctx, script, some, args...) {
			seen[some[i]] = a
			away = away && server.Infrastructure(a.Err)
		}
		if !away {
			continue
		}
		for _, p := range prefixes {
			if _, asked := seen[p]; !asked {
				seen[p] = seen[some[0]]
			}
		}
		break
	}
	return seen
}

// overviewOf parses a reply of the overview script. If the queue has due work that no host has done, it promotes that first.
func (qs *Queues) overviewOf(ctx context.Context, name string, a conn.AnswerOf) (broker.QueueInfo, error) {
	p := qs.conn.Keys().Prefix(name)
	if f := conn.ToStrings(a.Value); a.Err == nil && len(f) > 1 && record.Int(f[1]) > 0 && record.Int(f[1]) <= record.Int(f[0]) {
		if a.Err = qs.promoter.Promote(ctx, p); a.Err == nil {
			a.Value, a.Err = qs.conn.Repeat(ctx, "overview", p+"meta", qs.conn.Now())
		}
	}
	q, err := qs.readOverview(ctx, name, a)
	if err == nil && q.Parked > 0 {
		q.ParkedFirst, err = qs.parkedGroups(ctx, p)
	}
	return q, err
}

// readOverview parses a reply of the overview script, without promoting anything.
func (qs *Queues) readOverview(ctx context.Context, name string, a conn.AnswerOf) (broker.QueueInfo, error) {
	if a.Err != nil {
		return broker.QueueInfo{}, qs.conn.Fault("look at queue "+name, a.Err)
	}
	e, err := qs.dir.QueueEntry(ctx, name)
	if err != nil {
		return broker.QueueInfo{}, err
	}
	q, ok := parseOverview(conn.ToStrings(a.Value), qs.dir.Now())
	if !ok {
		return q, broker.ErrUnknownEntity.With("queue %q is gone from Redis", name)
	}
	q.QueueSettings = e.Settings
	if e.Created > 0 {
		q.Created = time.UnixMilli(e.Created)
	}
	if e.Updated > 0 {
		q.Updated = time.UnixMilli(e.Updated)
	}
	err = qs.fillNextToken(ctx, qs.conn.Keys().Prefix(name), &q)
	return q, qs.conn.Fault("read the rate limits of queue "+name, err)
}

// parseOverview reads a reply of overview; ok is false when there is no such queue.
func parseOverview(f []string, known *catalog.Known) (q broker.QueueInfo, ok bool) {
	if len(f) < 40 {
		return q, false
	}
	q.At, q.Oldest, q.Readers, q.Open, q.Ended = record.Time(f[0]), record.Time(f[2]), int(record.Int(f[3])), record.Int(f[4]), record.Int(f[5])
	m := f[6:21]
	q.Status = broker.QueueStatus(m[0])
	q.Disabled = record.ParseDisabled(q.Status, m[1])
	c := broker.Counts{
		Ready: record.Int(m[2]), Locked: record.Int(m[3]), Retrying: record.Int(m[4]), Scheduled: record.Int(m[5]), Transmission: record.Int(m[6]), Retained: record.Int(m[7]),
		Deferred:           record.Int(m[13]),
		EarlySignals:       record.Int(m[14]),
		TransferDeadLetter: record.Int(f[24]) + record.Int(f[25]) + record.Int(f[26]),
	}
	q.DeadLetters = summed(broker.Counts{Ready: record.Int(f[21]), Locked: record.Int(f[22]), Retrying: record.Int(f[23])})
	c.DeadLetter = q.DeadLetters.Total
	q.Counts, q.Bytes, q.EntriesLost, q.Parked = summed(c), record.Int(m[8]), record.Int(m[9]), record.Int(m[10])
	q.Blocked = record.ParseBlocked(f[27])
	q.WaitingWorkflows, q.WorkflowFailedAt = record.Int(f[28]), record.Time(f[29])
	q.WaitingSince, q.WaitingSuspects, q.QuotaBytes = record.Time(f[30]), record.Int(f[31]), record.Int(f[32])
	q.Expired, q.ExpiredAt, q.StalledMessage = record.Int(f[33]), record.Time(f[34]), record.Int(f[35])
	q.SnoozedMessage, q.AwaitsNoReply = record.Int(f[36]), f[37] != ""
	for reason, target := range record.EachHold(f[38]) {
		q.Holds = append(q.Holds, broker.Hold{Reason: reason, Target: cmp.Or(known.QueueBehind(target), record.Unescape(target))})
	}
	for line := range strings.SplitSeq(f[39], "\n") {
		if s := strings.Split(line, "|"); len(s) == 4 {
			q.Skipping = append(q.Skipping, broker.SkippingSchedule{Name: record.Unescape(s[0]), Skipped: record.Int(s[1]), Last: record.Time(s[2]), SequenceNumber: record.Int(s[3])})
		}
	}
	for t := range slices.Chunk(f[40:], 3) {
		i := broker.TransmitInfo{Target: record.Unescape(t[0]), Waiting: record.Int(t[2])}
		i.NextTry, i.Status = record.ParseTransmission(t[1])
		q.Transmit = append(q.Transmit, i)
	}
	slices.SortFunc(q.Transmit, func(x, y broker.TransmitInfo) int { return strings.Compare(x.Target, y.Target) })
	return q, true
}
