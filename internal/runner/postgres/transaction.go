package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// transaction implements host.Transaction.
type transaction struct {
	inbox       *Inbox
	pooled      *pgxpool.Conn
	source      string
	path, queue string // the unit's path, which may be a sub-queue, and the queue that it belongs to
	unit        *model.Unit
	keys        []messageKey // of each message of unit
	scopes      []int64

	token         []byte
	earlier       []int64        // the latest receipts of its scopes
	fresh         []int          // indexes of the messages that the handler gets
	repeatedFates []model.Effect // of messages that an earlier transaction handled

	mu         sync.Mutex // guards the fields below: a native handler can outlive its attempt
	closed     bool       // the handler may no longer use the connection
	inUse      bool       // a statement of the handler is running, or its rows are open
	statements tracedStatements
	anyFailed  bool  // a statement of the handler failed, even if only on the client side
	dirty      bool  // the session may have state of the handler's
	stale      bool  // the connection's prepared statements are outdated
	lastError  error // the last error of the handler's statements
	outage     error // the last transient error
	fatal      error // rules out a commit, whatever the handler does
}

// fate is what a handler did with a message other than consume it.
type fate struct {
	Deferred    bool           `json:"deferred,omitempty"`
	Reason      []byte         `json:"reason,omitempty"` // bytes, because jsonb rejects some characters
	Description []byte         `json:"description,omitempty"`
	Forwarded   int64          `json:"forwarded,omitempty"` // forwardedAt of the message, or if it was retried its turnOf
	Retry       *time.Duration `json:"retry,omitempty"`     // the pause of a retry
}

func newTransaction(in *Inbox, pooled *pgxpool.Conn, inv *host.Invocation) *transaction {
	tx := &transaction{inbox: in, pooled: pooled, source: sessionOf(pooled.Conn()).source, path: inv.Queue, queue: broker.ParsePath(inv.Queue).Entity, unit: inv.Unit}
	tx.statements.meter, _ = inv.Trace.(statementMeter)
	for i := range inv.Unit.Messages {
		tx.keys = append(tx.keys, keyOf(in.db.opt.Namespace, inv.Queue, &inv.Unit.Messages[i]))
	}
	tx.scopes = scopesOf(in.db.opt.schema.lockName(tx.queue), inv.Unit)
	return tx
}

// skipHandled chooses the messages for the handler. The others are consumed, or dead-lettered or deferred as the earlier
// transaction decided.
func (tx *transaction) skipHandled(handled map[string]*fate) {
	for i, key := range tx.keys {
		var f *fate
		was := slices.Index(tx.keys, key) < i // a second copy, after Redis lost writes
		if !was && len(handled) > 0 {
			f, was = handled[keyText(key)]
		}
		switch {
		case !was:
			tx.fresh = append(tx.fresh, i)
		case f == nil:
		case f.Retry != nil:
			tx.repeatedFates = append(tx.repeatedFates, model.Effect{Kind: model.EffectRetry, Index: i, Text: string(f.Description), After: *f.Retry})
		case f.Deferred:
			tx.repeatedFates = append(tx.repeatedFates, model.Effect{Kind: model.EffectDefer, Index: i})
		default:
			tx.repeatedFates = append(tx.repeatedFates, model.Effect{Kind: model.EffectDeadLetter, Index: i, Reason: string(f.Reason), Text: string(f.Description)})
		}
	}
}

// Unit implements host.Transaction.
func (tx *transaction) Unit() *model.Unit {
	if len(tx.fresh) == len(tx.unit.Messages) {
		return tx.unit
	}
	part := *tx.unit
	part.Messages = make([]broker.Message, len(tx.fresh))
	for i, index := range tx.fresh {
		part.Messages[i] = tx.unit.Messages[index]
	}
	return &part
}

// Handled implements host.Transaction.
func (tx *transaction) Handled(res *host.Result) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	s := &res.Settlement
	tx.closed, s.Unit = true, tx.unit
	tx.statements.report(res)
	if s.Verdict == model.VerdictCommit {
		if err := tx.whyNoCommit(); err != nil {
			rollBackFor(s, err)
		}
	}
	tx.stale = stalePlan(tx.outage) || !tx.inUse && typesChanged(tx.pooled.Conn(), tx.anyFailed)
	switch {
	case tx.stale && tx.fatal == nil && s.Verdict != model.VerdictRelease: // whatever the handler did with the error
		postpone(s, "database "+tx.inbox.db.opt.Name+": a table has changed under a cached plan")
	case s.Verdict == model.VerdictCommit:
		for i := range s.Effects {
			if e := &s.Effects[i]; e.SettlesMessage() {
				e.Index = tx.fresh[e.Index]
			}
		}
		s.Effects = append(s.Effects, tx.repeatedFates...)
	case s.Verdict == model.VerdictRollback && tx.outage != nil && tx.fatal == nil && s.FailReason != model.ReasonDeadlineExceeded:
		postpone(s, "database "+tx.inbox.db.opt.Name+": "+oneLine(tx.outage))
	}
}

// whyNoCommit catches a handler that ignored an error. The caller holds mu.
func (tx *transaction) whyNoCommit() error {
	switch {
	case tx.fatal != nil:
		return tx.fatal
	case tx.inUse:
		return errors.New("the handler returned while a statement was running or its rows were open: close them first")
	case tx.pooled.Conn().IsClosed() || tx.pooled.Conn().PgConn().TxStatus() != inTransaction:
		return ignoredFailure(tx.lastError)
	}
	return nil
}

func ignoredFailure(err error) error {
	return fmt.Errorf("the handler ignored a failed statement, so its transaction cannot commit; use a savepoint to recover from one: %w", err)
}

// The statuses of a connection.
const (
	noTransaction = 'I'
	inTransaction = 'T' // in a transaction that has not failed
)

func rollBackFor(s *model.Settlement, err error) {
	s.Verdict, s.FailReason, s.FailText, s.Effects, s.Pause = model.VerdictRollback, model.ReasonHandlerError, oneLine(err), nil, -1
}

const (
	sealSQL   = "SELECT parley.seal($1, $2, $3, $4, $5, $6)"
	commitSQL = "COMMIT"
)

// endTimeout bounds a commit or rollback. Neither is cut short by a shutdown.
const endTimeout = 20 * time.Second

// End implements host.Transaction.
func (tx *transaction) End(ctx context.Context, res *host.Result) {
	defer tx.rollBack(ctx)
	s := &res.Settlement
	if s.Verdict != model.VerdictCommit {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTimeout)
	defer cancel()
	receipt := &model.DatabaseReceipt{Source: tx.source, Group: tx.unit.Group}
	err := tx.inbox.db.fillReceipt(ctx, receipt, tx.queue, withVersion(tx.unit, s.Ran), s.Effects)
	switch {
	case model.Unanswered(err):
		s.Verdict, s.Effects = model.VerdictRelease, nil
		return
	case err != nil:
		rollBackFor(s, err)
		return
	}
	switch err := tx.commit(ctx, receipt, tx.fates(s.Effects)); {
	case err != nil && transient(err): // it may have committed; the next claim finds out
		postpone(s, "database "+tx.inbox.db.opt.Name+": "+oneLine(err))
	case err != nil:
		rollBackFor(s, fmt.Errorf("the commit failed: %w", err))
	case receipt.Effects != nil:
		s.Effects = append(s.Effects, model.Effect{Kind: model.EffectReceipt, Receipt: receipt})
	}
}

// withVersion adds the version that ran a job to the fields that its receipt restores.
func withVersion(unit *model.Unit, ran *model.Ran) *model.Unit {
	if m := &unit.Messages[0]; ran == nil || ran.Digest == "" || !m.IsJob() || m.Journal != nil {
		return unit
	}
	described := *unit
	described.Messages = slices.Clone(unit.Messages)
	described.Messages[0].JobOrigin += "endedby:" + model.ShortDigest(ran.Digest) + ","
	return &described
}

// fates returns what the handler did with the messages that it did not consume, by key; nil if there are none.
func (tx *transaction) fates(effects []model.Effect) any {
	fates := map[string]fate{}
	for i := range effects {
		switch e := &effects[i]; {
		case !e.SettlesMessage() || !slices.Contains(tx.fresh, e.Index):
		case e.Kind == model.EffectRetry:
			fates[keyText(tx.keys[e.Index])] = fate{Retry: &e.After, Description: []byte(e.Text), Forwarded: min(turnOf(&tx.unit.Messages[e.Index]), -1)}
		default:
			fates[keyText(tx.keys[e.Index])] = fate{
				Deferred: e.Kind == model.EffectDefer, Reason: []byte(e.Reason), Description: []byte(e.Text), Forwarded: forwardedAt(&tx.unit.Messages[e.Index]),
			}
		}
	}
	if len(fates) == 0 {
		return nil
	}
	return fates
}

// commit stores the receipt and the fates, commits and resets the session, in one round trip. So a pooler cannot pass the session on first.
func (tx *transaction) commit(ctx context.Context, r *model.DatabaseReceipt, fates any) error {
	var batch pgx.Batch
	if r.Effects != nil || fates != nil {
		batch.Queue(tx.inbox.db.opt.schema.in(sealSQL), tx.token, tx.queue, r.Group, tx.scopes, r.Effects, fates).
			QueryRow(func(row pgx.Row) error { return row.Scan(&r.Number) })
	}
	session, committed := sessionOf(tx.pooled.Conn()), false
	if tx.dirty && !session.direct { // a failed COMMIT would skip the reset, and free the session
		batch.Queue("SET CONSTRAINTS ALL IMMEDIATE")
	}
	batch.Queue(commitSQL).Exec(func(tag pgconn.CommandTag) error {
		if tag.String() != commitSQL { // COMMIT of a failed transaction reports no error
			return &pgconn.PgError{Severity: "ERROR", Code: "25P02", Message: "the transaction had failed and was rolled back"}
		}
		committed = true
		return nil
	})
	if tx.dirty {
		batch.Queue(session.resetSQL)
	}
	err := tx.pooled.SendBatch(ctx, &batch).Close()
	if tx.dirty = tx.dirty && err != nil; committed {
		return nil
	}
	return err
}

// rollBack ends the transaction if it is open, resets the session, and gives the connection up.
func (tx *transaction) rollBack(ctx context.Context) {
	defer tx.inbox.disconnected()
	tx.mu.Lock()
	tx.closed = true
	abandoned := tx.inUse
	tx.mu.Unlock()
	if abandoned { // only the socket may be touched while another goroutine has the connection
		_ = tx.pooled.Hijack().PgConn().Conn().Close()
		return
	}
	defer tx.pooled.Release()
	conn := tx.pooled.Conn()
	if tx.stale { // the other connections have prepared the same statements
		tx.inbox.forgetStatements()
	}
	var statements string
	if conn.PgConn().TxStatus() != noTransaction {
		statements = "ROLLBACK;"
	}
	if tx.dirty {
		statements += sessionOf(conn).resetSQL
	}
	if statements == "" || conn.IsClosed() {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), endTimeout)
	defer cancel()
	if err := conn.PgConn().Exec(ctx, statements).Close(); err != nil {
		_ = conn.Close(ctx)
	}
}
