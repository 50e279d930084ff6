// Package receipts applies the effects that database transactions committed, and remembers which it has applied.
package receipts

import (
	"context"
	"slices"
	"strconv"
	"time"

	"parley/broker/redisbroker/internal/conn"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/server"
)

// Receipts does the work of model.Receipts.
type Receipts struct {
	conn *conn.Client
}

// New returns the receipts of the namespace of conn.
func New(conn *conn.Client) *Receipts { return &Receipts{conn: conn} }

func (rs *Receipts) appliedKey(queue, source string) string {
	return rs.conn.Keys().Prefix(queue) + "ap:" + source
}

// AppliedAt implements model.Receipts.
func (rs *Receipts) AppliedAt(ctx context.Context, queue, source string, numbers []int64) ([]time.Time, error) {
	times := make([]time.Time, 0, len(numbers))
	for page := range slices.Chunk(numbers, record.BudgetEntries) {
		members := make([]string, len(page))
		for i, n := range page {
			members[i] = strconv.FormatInt(n, 10)
		}
		scores, err := rs.conn.Redis().ZMScore(ctx, rs.appliedKey(queue, source), members...).Result()
		if err != nil {
			return nil, rs.conn.Fault("read the applied receipts of queue "+queue, err)
		}
		for _, ms := range scores {
			var at time.Time
			if ms > 0 {
				at = time.UnixMilli(int64(ms))
			}
			times = append(times, at)
		}
	}
	return times, nil
}

// GroupIsCurrent implements model.Receipts. It needs no script: the lock is read last, and a reader that still has it has had it throughout.
func (rs *Receipts) GroupIsCurrent(ctx context.Context, queue, reader, group, source string, numbers []int64) (holds, applied bool, err error) {
	pipe := rs.conn.Redis().Pipeline()
	for _, n := range numbers {
		pipe.ZScore(ctx, rs.appliedKey(queue, source), strconv.FormatInt(n, 10))
	}
	lock := pipe.HGet(ctx, rs.conn.Keys().Prefix(queue)+"lock", group)
	commands, _ := pipe.Exec(ctx)
	applied = true
	for i, command := range commands {
		if err := command.Err(); server.IsNil(err) {
			applied = applied && i == len(numbers)
		} else if err != nil {
			return false, false, rs.conn.Fault("check the lock of a group on queue "+queue, err)
		}
	}
	return record.ParseLock(lock.Val()).Holder == reader, applied, nil
}

// ForgetReceipts implements model.Receipts.ForgetReceipts.
func (rs *Receipts) ForgetReceipts(ctx context.Context, queue, source string, before time.Time) error {
	for {
		reply, err := rs.conn.Repeat(ctx, "forget_receipts", rs.conn.Keys().Prefix(queue)+"meta", "", source, before.UnixMilli(), record.BudgetEntries)
		if dropped, _ := reply.(int64); err != nil || dropped < record.BudgetEntries {
			return rs.conn.Fault("forget the receipts of queue "+queue, err)
		}
	}
}
