package postgres

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"parley/broker"
)

// The relay's pace, and the bounds of one batch, which is one script call in Redis.
const (
	relayInterval = 100 * time.Millisecond
	relayRetry    = 5 * time.Second // of a rejected row
	relayRows     = 500
	relayBytes    = 1 << 20
)

func (d *Database) runRelay(ctx context.Context) {
	trouble := troubleLog{log: d.opt.Log, task: "the outbox relay"}
	for busy := false; busy && ctx.Err() == nil || pause(ctx, relayInterval); {
		busy = false
		err := d.eachQueue(ctx, true, func(ctx context.Context, queue string) error {
			sent, err := d.relay(ctx, queue)
			busy = busy || sent
			return err
		})
		if trouble.note(ctx, err); err != nil && !busy {
			pause(ctx, time.Second)
		}
	}
}

// relay turns the next rows of a queue into one receipt, in one transaction, and applies it. From then on the rows are as safe as a
// handler's effects. It reports whether it sent something.
func (d *Database) relay(ctx context.Context, queue string) (sent bool, err error) {
	conn, err := d.pool.Acquire(ctx)
	if err != nil {
		return false, err
	}
	defer conn.Release()
	defer func() {
		if !conn.Conn().IsClosed() && conn.Conn().PgConn().TxStatus() != 'I' {
			_, _ = conn.Exec(ctx, "ROLLBACK")
		}
	}()
	scope := scopeOf(queue, "outbox")
	rows, err := takeRows(ctx, conn, queue, scope)
	if err != nil || len(rows) == 0 {
		return false, err
	}
	batch, err := d.check(ctx, queue, rows)
	if err != nil {
		return false, err
	}
	r := broker.DatabaseReceipt{Source: sessionOf(conn.Conn()).source}
	if err := d.fillReceipt(ctx, &r, queue, nil, batch.effects); err != nil {
		return false, err
	}
	var commit pgx.Batch
	commit.Queue("SELECT number, earlier FROM parley.relay_outbox($1, $2, $3, $4, $5, $6, $7)",
		queue, scope, batch.sent, r.Effects, batch.rejected, batch.errors, milliseconds(relayRetry)).
		QueryRow(func(row pgx.Row) error { return row.Scan(&r.Number, &r.After) })
	commit.Queue(commitSQL)
	if err := conn.SendBatch(ctx, &commit).Close(); err != nil || r.Effects == nil {
		return false, err
	}
	if sent, err = d.broker.ApplyReceipt(ctx, queue, &r); !sent {
		d.hurrySweep()
	}
	return sent, err
}

func takeRows(ctx context.Context, conn *pgxpool.Conn, queue string, scope int64) (taken []outboxRow, err error) {
	var batch pgx.Batch
	batch.Queue(beginSQL)
	batch.Queue("SELECT "+outboxColumns+" FROM parley.take_outbox($1, $2, $3, $4)", queue, scope, relayRows, relayBytes).Query(func(rows pgx.Rows) error {
		taken, err = pgx.CollectRows(rows, scanOutboxRow)
		return err
	})
	err = conn.SendBatch(ctx, &batch).Close()
	return taken, err
}

// checkedRows are the rows of a batch, sorted into those to send and those that the broker would reject.
type checkedRows struct {
	sent     []int64
	effects  []broker.Effect
	rejected []int64
	errors   []string
}

// check fails only if the broker does not answer.
func (d *Database) check(ctx context.Context, queue string, rows []outboxRow) (batch checkedRows, err error) {
	q, closed := d.target(ctx, queue)
	used := q.QuotaBytes
	blocked := map[string]bool{} // sessions
	for i := range rows {
		row := &rows[i]
		if blocked[row.message.SessionID] {
			continue
		}
		e, err := row.effect(queue)
		if closed != nil {
			err = closed
		} else if err == nil {
			err = d.broker.CheckEffect(ctx, nil, &e)
		}
		if err == nil && q.MaxSize > 0 && used+int64(e.Message.Size()) > int64(q.MaxSize) {
			err = broker.ErrQuota.With("queue %q is full", queue)
		}
		switch {
		case broker.Unanswered(err):
			return batch, err
		case err != nil:
			batch.rejected, batch.errors = append(batch.rejected, row.number), append(batch.errors, storableText(err))
			blocked[row.message.SessionID] = row.message.SessionID != ""
		default:
			used += int64(e.Message.Size())
			batch.sent, batch.effects = append(batch.sent, row.number), append(batch.effects, e)
		}
	}
	return batch, nil
}

// target returns why a queue takes no rows at all, if so.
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
	}
	return q, err
}

// storableText makes an error fit a text column.
func storableText(err error) string {
	const most = 1000
	text := strings.ReplaceAll(oneLine(err), "\x00", "")
	return strings.ToValidUTF8(text[:min(len(text), most)], "")
}

// measureOutbox adds the outbox's lag and stuck rows to r.
func (d *Database) measureOutbox(ctx context.Context, r *broker.DatabaseReport) error {
	return d.eachQueue(ctx, true, func(ctx context.Context, queue string) error {
		var lagMS, stuck int64
		var first []byte
		err := d.pool.QueryRow(ctx, "SELECT lag_ms, stuck, first_stuck FROM parley.outbox_state($1, $2)", queue, broker.MaxStuckRows-len(r.Stuck)).Scan(&lagMS, &stuck, &first)
		r.OutboxLag, r.StuckRows = max(r.OutboxLag, time.Duration(lagMS)*time.Millisecond), r.StuckRows+stuck
		if err != nil || first == nil {
			return err
		}
		var rows []broker.StuckRow
		err = json.Unmarshal(first, &rows)
		r.Stuck = append(r.Stuck, rows...)
		return err
	})
}
