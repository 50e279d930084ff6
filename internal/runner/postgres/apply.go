package postgres

import (
	"cmp"
	"context"

	"github.com/jackc/pgx/v5"

	"parley/internal/model"
)

// Limits of one read of receipts. Rows beyond bytesPerRead are discarded, so a sweep requests fewer at a time while they are large.
const (
	receiptsPerRead = 256
	bytesPerRead    = 4 << 20
)

// applyAll applies receipts in their order, and counts in queues those that must wait.
func (s *sweeper) applyAll(ctx context.Context, source string, lacking []listedReceipt, queues map[string]*queueSweep) (failed error) {
	var read []model.QueueReceipt // the leading receipts of lacking, with their effects
	for most := receiptsPerRead; len(lacking) > 0; {
		isHeld := s.recovery.Recovery != nil && s.recovery.isHeld
		if len(read) == 0 && !isHeld {
			var err error
			read, err = s.readReceipts(ctx, source, lacking[:min(most, len(lacking))])
			failed = cmp.Or(failed, s.recovery.holdOn(err))
			most = min(2*len(read), receiptsPerRead)
		}
		if len(read) == 0 {
			break
		}
		applied, err := s.applySome(ctx, read, lacking[0].Ordinal)
		if failed = cmp.Or(failed, err); applied == 0 {
			queues[lacking[0].Queue].waiting++
		}
		read, lacking = read[max(applied, 1):], lacking[max(applied, 1):]
	}
	for _, r := range lacking {
		queues[r.Queue].waiting++
	}
	return failed
}

// applySome applies one or more leading receipts, and returns how many are now applied or no longer exist.
func (s *sweeper) applySome(ctx context.Context, receipts []model.QueueReceipt, ordinal int64) (int, error) {
	stored := 0
	for stored < len(receipts) && receipts[stored].Effects != nil {
		stored++
	}
	if stored == 0 {
		return 1, nil
	}
	if s.recovery.Recovery != nil {
		return s.recovery.apply(ctx, receipts[:stored], ordinal)
	}
	applied, err := s.broker.ApplyReceipt(ctx, receipts[0].Queue, &receipts[0].DatabaseReceipt)
	if !applied {
		return 0, err
	}
	return 1, err
}

const readReceiptsSQL = `SELECT coalesce(r.grp, ''), r.effects, r.earlier
	FROM unnest($1::bigint[]) WITH ORDINALITY wanted (n, place) LEFT JOIN LATERAL parley.read_receipt(wanted.n) r ON true ORDER BY wanted.place`

// readReceipts reads at least the first receipt of listed. A receipt that another sweep has deleted is returned without effects. Deadlines are
// computed before the read, so that they expire before Redis can forget a receipt that is deleted after it.
func (d *Database) readReceipts(ctx context.Context, source string, listed []listedReceipt) ([]model.QueueReceipt, error) {
	receipts, numbers := make([]model.QueueReceipt, len(listed)), make([]int64, len(listed))
	for i, l := range listed {
		now, err := d.broker.QueueClock(ctx, l.Queue)
		if err != nil {
			return nil, err
		}
		receipts[i].Queue, numbers[i] = l.Queue, l.Number
		receipts[i].DatabaseReceipt = model.DatabaseReceipt{Source: source, Number: l.Number, Deadline: now.Add(d.opt.Horizon)}
	}
	count := 0
	_, err := d.collect(ctx, func(rows pgx.Rows) error {
		for size := 0; size < bytesPerRead && rows.Next(); count++ {
			r := &receipts[count]
			if err := rows.Scan(&r.Group, &r.Effects, &r.After); err != nil {
				break // rows.Err returns the error
			}
			size += len(r.Effects)
		}
		rows.Close()
		return rows.Err()
	}, readReceiptsSQL, numbers)
	if err != nil {
		return nil, err
	}
	return receipts[:count], nil
}

// apply reads one receipt and applies it.
func (d *Database) apply(ctx context.Context, source, queue string, number int64) (bool, error) {
	read, err := d.readReceipts(ctx, source, []listedReceipt{{Number: number, Queue: queue}})
	if err != nil || read[0].Effects == nil {
		return err == nil, err
	}
	return d.broker.ApplyReceipt(ctx, queue, &read[0].DatabaseReceipt)
}
