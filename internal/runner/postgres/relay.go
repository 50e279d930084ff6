package postgres

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"

	"parley/broker"
	"parley/internal/model"
)

// The bounds of one batch, which is one script call in Redis.
const (
	relayRows  = 500
	relayBytes = 1 << 20
)

// relayRetry is the least time before a row that is marked for retry is tried again.
const relayRetry = 5 * time.Second

// relay handles the next batch of a queue's new rows, and reports whether there were any.
func (d *Database) relay(ctx context.Context, queue string) (bool, error) {
	batch, err := d.relayBatch(ctx, queue, false)
	return err == nil && len(batch.sent)+len(batch.staying) > 0, err
}

// retry handles the next batch of a queue's marked rows, and reports whether it sent any.
func (d *Database) retry(ctx context.Context, queue string) (bool, error) {
	batch, err := d.relayBatch(ctx, queue, true)
	return err == nil && len(batch.sent) > 0, err
}

// relayBatch turns rows into one receipt, in one transaction, and applies it. From then on they are as safe as a handler's effects.
func (d *Database) relayBatch(ctx context.Context, queue string, marked bool) (batch checkedRows, err error) {
	if caughtUp, err := d.catchUp(ctx, queue); !caughtUp {
		return batch, err
	}
	d.relays.begun.Add(1)
	defer func() { d.relays.end(len(batch.sent) > 0) }()
	r, batch, err := d.commitBatch(ctx, queue, marked)
	if err != nil || r.Effects == nil {
		return batch, err
	}
	applied, err := d.broker.ApplyReceipt(ctx, queue, &r)
	if !applied {
		d.unapplied.Store(queue, receiptName{r.Source, r.Number})
	}
	return batch, err
}

type receiptName struct {
	source string
	number int64
}

// catchUp reports whether this host's last receipt for a queue is applied. Until it is, as on a full Redis, further rows stay in the
// outbox, where operators see them.
func (d *Database) catchUp(ctx context.Context, queue string) (bool, error) {
	stored, waiting := d.unapplied.Load(queue)
	if !waiting {
		return true, nil
	}
	name := stored.(receiptName)
	applied, err := d.apply(ctx, name.source, queue, name.number)
	if applied {
		d.relays.sent.Add(1)
		d.unapplied.CompareAndDelete(queue, name)
	} else if err == nil { // the receipt waits for an earlier one
		d.hurrySweep()
	}
	return applied, err
}

func (d *Database) commitBatch(ctx context.Context, queue string, marked bool) (r model.DatabaseReceipt, batch checkedRows, err error) {
	conn, err := d.pool.Acquire(ctx)
	if err != nil {
		return r, batch, err
	}
	defer conn.Release()
	defer func() {
		if !conn.Conn().IsClosed() && conn.Conn().PgConn().TxStatus() != noTransaction {
			_, _ = conn.Exec(ctx, "ROLLBACK")
		}
	}()
	scope := scopeOf(d.opt.schema.lockName(queue), "outbox")
	rows, err := d.takeRows(ctx, conn, queue, scope, marked)
	if err != nil || len(rows) == 0 {
		return r, batch, err
	}
	if batch, err = d.check(ctx, queue, rows); err != nil {
		return r, batch, err
	}
	r.Source = sessionOf(conn.Conn()).source
	if err := d.fillReceipt(ctx, &r, queue, nil, batch.effects); err != nil {
		return r, batch, err
	}
	var commit pgx.Batch
	commit.Queue(d.opt.schema.in("SELECT number, earlier FROM parley.finish_rows($1, $2, $3, $4, $5, $6, $7, $8)"),
		rows[0].token, queue, scope, batch.sent, r.Effects, batch.staying, batch.errors, milliseconds(relayRetry)).
		QueryRow(func(row pgx.Row) error { return row.Scan(&r.Number, &r.After) })
	if batch.quotaBytes > 0 {
		if err := conn.SendBatch(ctx, &commit).Close(); err != nil {
			return r, batch, err
		}
		if fits, err := d.stillFits(ctx, queue, &r, batch.quotaBytes); !fits {
			return model.DatabaseReceipt{}, checkedRows{}, err
		}
		commit = pgx.Batch{}
	}
	commit.Queue(commitSQL)
	err = conn.SendBatch(ctx, &commit).Close()
	return r, batch, err
}

// stillFits reports whether a queue has room for an uncommitted batch. A relay gives up the lock at its commit and applies its receipt
// afterwards, so the room that check saw may have been promised to the batch before.
func (d *Database) stillFits(ctx context.Context, queue string, r *model.DatabaseReceipt, bytes int64) (bool, error) {
	if len(r.After) > 0 {
		applied, err := d.broker.AppliedAt(ctx, queue, r.Source, r.After)
		if err != nil || slices.ContainsFunc(applied, time.Time.IsZero) {
			return false, err
		}
	}
	q, err := d.broker.Queue(ctx, queue)
	return err == nil && (q.MaxSize == 0 || q.QuotaBytes+bytes <= int64(q.MaxSize)), err
}

func (d *Database) takeRows(ctx context.Context, conn *pgxpool.Conn, queue string, scope int64, marked bool) (taken []outboxRow, err error) {
	var batch pgx.Batch
	batch.Queue(beginSQL)
	const takeSQL = "SELECT " + outboxColumns + " FROM (SELECT token, held, place, (taken).* FROM parley.take_rows($1, $2, $3, $4, $5)) rows"
	batch.Queue(d.opt.schema.in(takeSQL), queue, scope, marked, relayRows, relayBytes).
		Query(func(rows pgx.Rows) error {
			taken, err = pgx.CollectRows(rows, scanOutboxRow)
			return err
		})
	err = conn.SendBatch(ctx, &batch).Close()
	return taken, err
}

// checkedRows are the rows of a batch, sorted into those to send and those that stay.
type checkedRows struct {
	sent    []pgtype.TID
	effects []model.Effect
	staying []pgtype.TID
	errors  []*string // why the broker would reject each; nil if it only waits for an earlier row of its session

	quotaBytes int64 // that sent needs of the queue's max_size; 0 if it has none
}

// check fails only if the broker does not answer.
func (d *Database) check(ctx context.Context, queue string, rows []outboxRow) (batch checkedRows, err error) {
	q, closed := d.target(ctx, queue)
	now, err := d.broker.QueueClock(ctx, queue)
	if err != nil {
		return batch, err
	}
	used := q.QuotaBytes
	blocked := map[string]bool{} // by session id
	for i := range rows {
		row := &rows[i]
		if row.held || blocked[row.message.SessionID] {
			batch.staying, batch.errors = append(batch.staying, row.place), append(batch.errors, nil)
			continue
		}
		e, err := row.effect(queue, now)
		if closed != nil {
			err = closed
		} else if err == nil {
			err = d.broker.CheckEffect(ctx, nil, &e)
		}
		if err == nil && q.MaxSize > 0 && used+int64(e.Message.Size()) > int64(q.MaxSize) {
			err = broker.ErrQuota.With("queue %q is full", queue)
		}
		switch {
		case model.Unanswered(err):
			return batch, err
		case err != nil:
			batch.staying, batch.errors = append(batch.staying, row.place), append(batch.errors, new(storableText(err)))
			blocked[row.message.SessionID] = row.message.SessionID != ""
		default:
			used += int64(e.Message.Size())
			batch.sent, batch.effects = append(batch.sent, row.place), append(batch.effects, e)
		}
	}
	if q.MaxSize > 0 {
		batch.quotaBytes = used - q.QuotaBytes
	}
	return batch, nil
}

// target returns a queue's info, or why it accepts no rows at all.
func (d *Database) target(ctx context.Context, queue string) (broker.QueueInfo, error) {
	allowed := len(d.opt.OutboxQueues) == 0 || slices.ContainsFunc(d.opt.OutboxQueues, func(pattern string) bool {
		prefix, wildcard := strings.CutSuffix(pattern, "*")
		return pattern == queue || wildcard && strings.HasPrefix(queue, prefix)
	})
	if !allowed {
		return broker.QueueInfo{}, broker.ErrInvalid.With("%.300q is not in outbox_queues of database %s", queue, d.opt.Name)
	}
	q, err := d.broker.Queue(ctx, queue)
	if err == nil && !q.Status.CanSend() {
		err = broker.ErrQueueDisabled.With("queue %q is %s", queue, q.Status)
	} else if q.FullSubscription != "" {
		err = broker.ErrQuota.With("topic %q is full, since %s is", queue, q.FullSubscription)
	}
	return q, err
}

// storableText makes an error fit a text column.
func storableText(err error) string {
	const most = 1000
	text := strings.ReplaceAll(oneLine(err), "\x00", "")
	return strings.ToValidUTF8(text[:min(len(text), most)], "")
}
