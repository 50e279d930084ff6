package inspect

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/layout"
	"parley/broker/redisbroker/internal/promote"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Queues shows the counts, the state and the holders of queues.
type Queues struct {
	conn     *conn.Client
	dir      *catalog.Directory
	promoter *promote.Promoter
	messages *Messages
	resting  restingPlugins
}

// NewQueues returns a Queues. Its only side effect is to promote due messages.
func NewQueues(conn *conn.Client, dir *catalog.Directory, promoter *promote.Promoter, messages *Messages) *Queues {
	return &Queues{conn: conn, dir: dir, promoter: promoter, messages: messages}
}

// Queue returns one queue, or ErrUnknownEntity.
func (qs *Queues) Queue(ctx context.Context, name string) (broker.QueueInfo, error) {
	if sub := broker.ParsePath(name); sub.Sub != broker.SubNone {
		name = sub.Entity
	}
	if _, err := qs.dir.QueueEntry(ctx, name); err != nil {
		return broker.QueueInfo{}, err
	}
	p := qs.conn.Keys().Prefix(name)
	if err := qs.promoter.Promote(ctx, p); err != nil {
		return broker.QueueInfo{}, err
	}
	v, err := qs.conn.Repeat(ctx, "overview", p+"meta", qs.conn.Now())
	i, err := qs.overviewOf(ctx, name, conn.AnswerOf{Value: v, Err: err})
	if err != nil {
		return i, err
	}
	if i.Topic != nil || i.Subscription != nil || i.DetectDuplicates {
		err = qs.fillSent(ctx, p, &i)
	}
	if err == nil && i.Jobs.On() {
		i.FinishedJobs, err = qs.finishedJobs(ctx, name)
	}
	if err != nil || i.Topic != nil { // a topic has no lock holders
		return i, err
	}
	i.Services = qs.dir.Now().ServicesByQueue()[name]
	if i.Holders, err = qs.holders(ctx, p, i.At, i.Counts.Locked); err != nil {
		return i, err
	}
	if i.Fairness.Key != "" {
		if err := qs.fillLargestKeys(ctx, p, &i); err != nil {
			return i, qs.conn.Fault("count the messages of each key of queue "+name, err)
		}
	}
	i.DeadReasons, err = qs.reasons(ctx, p)
	return i, err
}

// fillSent adds the counts of sent messages that were dropped instead of stored, and why a topic takes no more.
func (qs *Queues) fillSent(ctx context.Context, prefix string, i *broker.QueueInfo) error {
	v, err := qs.conn.Redis().HMGet(ctx, prefix+"meta", "unrouted", "dups", "filter_errors", "stopped").Result()
	if err != nil {
		return qs.conn.Fault("look at queue "+i.Name, err)
	}
	f := conn.ToStrings(v)
	i.Unrouted, i.Duplicates, i.FilterErrors = record.Int(f[0]), record.Int(f[1]), record.Int(f[2])
	if i.Bytes+i.Counts.Ready*record.RelayOverhead >= record.RelayBytes {
		i.FullSubscription = record.Unescape(f[3])
	}
	return nil
}

// CountsOf are the counts in the metas of a queue, its dead-letter queue and its transfer dead-letter queue.
func CountsOf(m, dead, trans map[string]string) broker.Counts {
	c := broker.Counts{
		Ready: record.Int(m["ready"]), Locked: record.Int(m["locked"]), Retrying: record.Int(m["retrying"]), Scheduled: record.Int(m["scheduled"]),
		Deferred: record.Int(m["deferred"]), EarlySignals: record.Int(m[layout.MetaEarlyCount]),
		Transmission: record.Int(m["tx"]), Retained: record.Int(m["retained"]), DeadLetter: allDead(dead), TransferDeadLetter: allDead(trans),
	}
	return summed(c)
}

// allDead returns a sub-queue's message count from its meta, including dead letters in backoff after a failed attempt.
func allDead(sub map[string]string) int64 {
	return record.Int(sub["ready"]) + record.Int(sub["locked"]) + record.Int(sub["retrying"])
}

// summed fills in the total.
func summed(c broker.Counts) broker.Counts {
	c.Total = c.Ready + c.Locked + c.Retrying + c.Scheduled + c.Deferred + c.DeadLetter + c.TransferDeadLetter + c.Transmission + c.EarlySignals
	return c
}

// reasonsRead is about how many reasons of a queue are read.
const reasonsRead = 1000

// reasons counts the dead letters of the queue with that prefix by their reasons.
func (qs *Queues) reasons(ctx context.Context, prefix string) ([]broker.ReasonCount, error) {
	var hashes [2][]string
	for i, key := range []string{"d:reasons", "reasons"} {
		var err error
		if hashes[i], _, err = qs.conn.Redis().HScan(ctx, prefix+key, 0, "", reasonsRead).Result(); err != nil {
			return nil, qs.conn.Fault("count dead letters by reason", err)
		}
	}
	all := countReasons(hashes[0], hashes[1])
	return all[:min(len(all), model.MaxReasonCounts)], nil
}

// countReasons joins the counts of the present and of all dead letters, each given as alternating reason and count. The most frequent is first.
func countReasons(now, ever []string) []broker.ReasonCount {
	present, total := conn.ToMap(now), conn.ToMap(ever)
	reasons := maps.Clone(present)
	maps.Copy(reasons, total)

	all := make([]broker.ReasonCount, 0, len(reasons))
	for reason := range reasons {
		all = append(all, broker.ReasonCount{Reason: record.Unescape(reason), Now: record.Int(present[reason]), Ever: record.Int(total[reason])})
	}
	slices.SortFunc(all, func(a, b broker.ReasonCount) int {
		return cmp.Or(cmp.Compare(b.Now, a.Now), cmp.Compare(b.Ever, a.Ever), cmp.Compare(a.Reason, b.Reason))
	})
	return all
}
