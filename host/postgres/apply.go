package postgres

import (
	"cmp"
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"parley/broker"
)

// receiptsPerRead bounds for how long a sweep holds a connection. The rows are streamed, so it does not bound memory.
const receiptsPerRead = 200

// sweptReceipt is a receipt that Redis lacks.
type sweptReceipt struct {
	broker.DatabaseReceipt
	queue   string
	ordinal int64
}

// applyAll applies receipts in their order, and counts in queues those that must wait.
func (s *sweeper) applyAll(ctx context.Context, source string, lacking []listedReceipt, queues map[string]*queueSweep) (failed error) {
	for _, r := range lacking {
		queues[r.Queue].waiting++
	}
	for some := range slices.Chunk(lacking, receiptsPerRead) {
		if s.recovery.Recovery != nil && s.recovery.isHeld {
			break
		}
		err := s.readReceipts(ctx, source, some, func(r *sweptReceipt) {
			applied, err := s.applySwept(ctx, r)
			if failed = cmp.Or(failed, err); applied {
				queues[r.queue].waiting--
			}
		})
		failed, s.recovery.isHeld = cmp.Or(failed, err), s.recovery.isHeld || err != nil
	}
	return failed
}

func (s *sweeper) applySwept(ctx context.Context, r *sweptReceipt) (bool, error) {
	switch {
	case r.Effects == nil: // another sweep has deleted it
		return true, nil
	case s.recovery.Recovery != nil:
		return s.recovery.apply(ctx, r)
	}
	return s.broker.ApplyReceipt(ctx, r.queue, &r.DatabaseReceipt)
}

const readReceiptsSQL = `SELECT wanted.place, coalesce(r.grp, ''), r.effects, r.earlier
	FROM unnest($1::bigint[]) WITH ORDINALITY wanted (n, place) LEFT JOIN LATERAL parley.read_receipt(wanted.n) r ON true ORDER BY wanted.place`

// readReceipts calls visit for each of listed, in order. The deadlines are taken first, so they have passed before Redis can forget a
// receipt that was deleted since.
func (d *Database) readReceipts(ctx context.Context, source string, listed []listedReceipt, visit func(*sweptReceipt)) error {
	receipts, numbers := make([]sweptReceipt, len(listed)), make([]int64, len(listed))
	for i, l := range listed {
		now, err := d.broker.QueueClock(ctx, l.Queue)
		if err != nil {
			return err
		}
		receipts[i] = sweptReceipt{broker.DatabaseReceipt{Source: source, Number: l.Number, Deadline: now.Add(d.opt.Horizon)}, l.Queue, l.Ordinal}
		numbers[i] = l.Number
	}
	_, err := d.collect(ctx, func(rows pgx.Rows) error {
		var place int
		var stored broker.DatabaseReceipt
		_, err := pgx.ForEachRow(rows, []any{&place, &stored.Group, &stored.Effects, &stored.After}, func() error {
			r := receipts[place-1]
			r.Group, r.Effects, r.After = stored.Group, stored.Effects, stored.After
			visit(&r)
			return nil
		})
		return err
	}, readReceiptsSQL, numbers)
	return err
}

// apply reads one receipt and applies it.
func (d *Database) apply(ctx context.Context, source, queue string, number int64) (applied bool, err error) {
	unread := d.readReceipts(ctx, source, []listedReceipt{{Number: number, Queue: queue}}, func(r *sweptReceipt) {
		if applied = r.Effects == nil; !applied {
			applied, err = d.broker.ApplyReceipt(ctx, queue, &r.DatabaseReceipt)
		}
	})
	return applied, cmp.Or(unread, err)
}
