package postgres

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/model/fence"
)

// InboxOptions describes the plugin that an Inbox serves.
type InboxOptions struct {
	Connections int           // the most that it takes of Options.MaxConnections, one per concurrent attempt; default host.DefaultMaxReaders
	TimeLimit   time.Duration // of an attempt; default 30 s
	Native      bool          // the handler is Go code, so a row of a result may exceed model.MaxSQLRow
}

// Inbox runs the attempts of one plugin in transactions that claim their messages. It implements host.Database.
// The inboxes of a Database share its connections fairly.
type Inbox struct {
	db        *Database
	share     *share
	timeLimit time.Duration
	maxRow    int                       // in bytes; 0 for no limit
	tenant    atomic.Uint64             // see session.tenant
	open      sync.WaitGroup            // transactions
	refusedAt atomic.Pointer[time.Time] // when PostgreSQL last had no connection left for an attempt
	isRefused atomic.Bool               // that was so for the last attempt
}

// Inbox returns a new Inbox, whose handler may serve and send to any queue. Closing d closes it.
func (d *Database) Inbox(opt InboxOptions) (*Inbox, error) {
	return d.openInbox(opt, fence.Everything()), nil
}

func (d *Database) openInbox(opt InboxOptions, scope fence.Scope) *Inbox {
	in := &Inbox{db: d, share: d.shares.open(cmp.Or(max(opt.Connections, 0), host.DefaultMaxReaders)), timeLimit: cmp.Or(opt.TimeLimit, 30*time.Second)}
	if !opt.Native {
		in.maxRow = model.MaxSQLRow
	}
	in.forgetStatements()
	d.scopes.add(in, scope)
	return in
}

// Close leaves the share of an Inbox that is no longer needed to the others. It waits for open transactions.
func (in *Inbox) Close() {
	in.open.Wait()
	in.db.scopes.remove(in)
	if isLast := in.db.shares.close(in.share); isLast {
		in.db.attemptPool.Reset()
	}
}

// WaitingForConnection reports whether an attempt is waiting because the connections that it may use are taken.
func (in *Inbox) WaitingForConnection() bool { return in.db.shares.isWaiting(in.share) }

// RefusedConnections reports whether PostgreSQL's own limit has postponed the last attempt, or another in the last seconds.
func (in *Inbox) RefusedConnections() bool {
	const recently = 10 * time.Second
	last := in.refusedAt.Load()
	return in.isRefused.Load() || last != nil && time.Since(*last) < recently
}

// forgetStatements has each connection drop the statements that it has prepared for this plugin, before its next attempt.
func (in *Inbox) forgetStatements() { in.tenant.Store(in.db.tenants.Add(1)) }

// connect waits its turn without a time limit, since the wait is not the message's fault. If it returns no connection, it returns the
// attempt's result.
func (in *Inbox) connect(ctx context.Context, inv *host.Invocation) (*pgxpool.Conn, host.Result) {
	if !in.db.shares.take(ctx, in.share, inv.Draining) {
		return nil, host.Result{Settlement: model.Settlement{Verdict: model.VerdictRelease, Refund: true}}
	}
	connecting, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	var pooled *pgxpool.Conn
	err := in.db.requireOwner(connecting)
	if err == nil {
		pooled, err = in.db.attemptPool.Acquire(connecting)
	}
	in.isRefused.Store(err != nil && sqlState(err) == stateTooManyConnections)
	if in.isRefused.Load() {
		in.refusedAt.Store(new(time.Now()))
	}
	if err != nil {
		in.db.shares.give(in.share)
		return nil, in.unavailable(ctx, err)
	}
	in.open.Add(1)
	pooled.Conn().PgConn().Frontend().SetMaxBodyLen(in.maxRow)
	return pooled, host.Result{}
}

// disconnected ends the turn that connect began.
func (in *Inbox) disconnected() {
	in.db.shares.give(in.share)
	in.open.Done()
}

// lockTimeout is below the time limit, so that waiting for a lock postpones an attempt and does not fail it.
func (in *Inbox) lockTimeout() time.Duration {
	return max(min(in.timeLimit/2, 5*time.Second), time.Millisecond)
}

// serverTimeout is when PostgreSQL ends a statement or an idle transaction, should the host have frozen.
func (in *Inbox) serverTimeout() time.Duration { return 2*in.timeLimit + time.Second } // an attempt may first have to start an instance

const (
	// READ COMMITTED lets the claim see the receipt of the transaction that it waited for.
	beginSQL = "BEGIN ISOLATION LEVEL READ COMMITTED"
	claimSQL = "SELECT token, earlier, handled FROM parley.claim($1, $2, $3, $4, $5, $6, $7)"
	// No reset undoes a handler's setseed.
	reseedSQL = "SELECT pg_catalog.setseed($1)"
)

// claimTimeout bounds connecting, and then claiming with the check in Redis.
const claimTimeout = 20 * time.Second

// Begin implements host.Database. An empty reader claims a dead letter, whose group nobody may hold.
func (in *Inbox) Begin(ctx context.Context, inv *host.Invocation, reader string) (host.Transaction, host.Result) {
	pooled, skipped := in.connect(ctx, inv)
	if pooled == nil {
		return nil, skipped
	}
	claiming, cancel := context.WithTimeout(ctx, claimTimeout)
	defer cancel()
	tx := newTransaction(in, pooled, inv)
	result, proceed := in.begin(ctx, claiming, tx, reader)
	if !proceed {
		tx.rollBack(ctx)
		return nil, result
	}
	return tx, host.Result{}
}

// begin claims the unit, and returns the attempt's result if the handler must not run.
func (in *Inbox) begin(attempt, ctx context.Context, tx *transaction, reader string) (result host.Result, proceed bool) {
	if err := handOver(ctx, tx.pooled.Conn(), in.tenant.Load()); err != nil {
		return in.unavailable(attempt, err), false
	}
	handled, err := in.claim(ctx, tx)
	if err != nil && sqlState(err) == stateUnknownStatement { // an earlier handler has called a function that deallocates them
		if err = forgetPrepared(ctx, tx.pooled.Conn()); err == nil {
			handled, err = in.claim(ctx, tx)
		}
	}
	if err != nil {
		return in.unavailable(attempt, err), false
	}
	if tx.unit.Group != "" {
		// The transaction now excludes others on this group. The state that came with the unit is current only if the reader has held
		// the group ever since, and Redis has applied the group's latest receipt.
		holds, applied, err := in.db.broker.GroupIsCurrent(ctx, tx.queue, reader, tx.unit.Group, tx.source, tx.earlier)
		switch {
		case err != nil && attempt.Err() == nil:
			result.Fault = fmt.Errorf("%w: %w", model.ErrNoAnswer, err)
			fallthrough
		case err != nil || !holds:
			result.Settlement.Verdict = model.VerdictRelease
			return result, false
		case !applied:
			return in.awaitSweep(tx.unit), false
		}
	}
	if tx.skipHandled(handled); len(handled) > 0 {
		in.db.hurrySweep() // the host that handled them may have died before it applied their receipt
	}
	if len(tx.fresh) > 0 && reader != "" && reachedLimit(tx.unit) {
		result.Settlement = model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHostCrash, FailText: "its last attempt did not commit", Pause: -1}
		return result, false
	}
	switch lost, err := in.isBehindDatabase(ctx, tx); {
	case err != nil:
		return in.unavailable(attempt, err), false
	case lost:
		result.Settlement = lostReceipt(&tx.unit.Messages[0])
		return result, false
	}
	result.Settlement = model.Settlement{Verdict: model.VerdictCommit, Effects: tx.repeatedFates}
	return result, len(tx.fresh) > 0
}

// awaitSweep postpones a unit whose receipts Redis lacks. Applying them does not end its backoff, so that is capped.
func (in *Inbox) awaitSweep(unit *model.Unit) host.Result {
	in.db.hurrySweep()
	s := model.Settlement{Unit: unit}
	postpone(&s, "database "+in.db.opt.Name+": waiting for the effects of an earlier commit")
	s.Pause = min(s.PostponePause(rand.Float64()), longestSweepInterval)
	return host.Result{Settlement: s}
}

// isBehindDatabase reports whether the unit is a job that has committed, and whose receipt is lost.
func (in *Inbox) isBehindDatabase(ctx context.Context, tx *transaction) (bool, error) {
	m := &tx.unit.Messages[0]
	wasConsumed := len(tx.fresh) == 0 && len(tx.repeatedFates) == 0
	if !wasConsumed || !m.IsJob() || tx.path != tx.queue {
		return false, nil
	}
	if m.Unjournaled || m.Journal != nil {
		return m.Unjournaled, nil
	}
	// A host of release 0.4 may have committed the job, and its receipts did not always end it or begin its journal.
	return in.db.hasLostReceipts(ctx, tx.queue)
}

// lostReceipt parks a job whose commit the database has but Redis has lost. A plain job would complete without its
// sends and result. A workflow's next messages would be new to the inbox, and repeat their steps.
func lostReceipt(m *broker.Message) model.Settlement {
	cause := "Redis went back further than the database's horizon, and this job has committed since"
	remedy := "delete its dead letter, or retry it to repeat the steps that its journal lacks"
	if m.Journal == nil {
		cause += ", or its sender has repeated the start of a job that had committed"
		remedy = "repeat those of its sends that are missing, and delete its dead letter"
	}
	text := cause + "; check its work in the database, and then " + remedy
	return model.Settlement{Verdict: model.VerdictDeadLetter, Reason: model.ReasonReceiptLost, Description: text}
}

// reachedLimit reports whether a crash has used up the attempts of the unit's message. Such a message is delivered alone.
func reachedLimit(unit *model.Unit) bool {
	m := &unit.Messages[0]
	mark, marked := m.Properties[model.PropertyLimitReached]
	return marked && m.DeliveryCount > 0 && mark == strconv.FormatInt(m.SequenceNumber, 10)
}

// claim returns the fate of each message that an earlier transaction handled, by key.
func (in *Inbox) claim(ctx context.Context, tx *transaction) (handled map[string]*fate, err error) {
	conn, schema := tx.pooled.Conn(), in.db.opt.schema
	for _, text := range []string{beginSQL, schema.in(claimSQL), schema.in(sealSQL), commitSQL, reseedSQL, sessionOf(conn).resetSQL} {
		if _, err := prepare(ctx, conn, text); err != nil {
			return nil, err
		}
	}
	var keys []messageKey
	var resubmits []int32
	var forwarded []int64
	for i, key := range tx.keys {
		if !slices.Contains(keys, key) {
			m := &tx.unit.Messages[i]
			keys, resubmits, forwarded = append(keys, key), append(resubmits, int32(m.ResubmitCount)), append(forwarded, turnOf(m))
		}
	}
	var batch pgx.Batch
	var handledJSON []byte
	batch.Queue(beginSQL)
	batch.Queue(schema.in(claimSQL), tx.path, keys, resubmits, tx.scopes, milliseconds(in.lockTimeout()), milliseconds(in.serverTimeout()), forwarded).
		QueryRow(func(row pgx.Row) error { return row.Scan(&tx.token, &tx.earlier, &handledJSON) })
	if sessionOf(conn).handedOver {
		batch.Queue(reseedSQL, rand.Float64())
	}
	if err := conn.SendBatch(ctx, &batch).Close(); err != nil || handledJSON == nil {
		return nil, err
	}
	return handled, json.Unmarshal(handledJSON, &handled)
}

// turnOf orders the deliveries of m for parley.claim, which runs a message with a fate again if its turn is later than the fate's. So a retried
// message runs once for each delivery count. Those turns are negative, because fates that release 0.9 has stored have the turn 0. A message that
// has been a dead letter needs the turns of dead letters, and so always runs after a retry.
func turnOf(m *broker.Message) int64 {
	if at := forwardedAt(m); at != 0 || m.ResubmitCount > 0 {
		return at
	}
	return int64(m.DeliveryCount) - 1<<32
}

// forwardedAt returns when m last became a dead letter that was forwarded, in Unix milliseconds, or 0.
func forwardedAt(m *broker.Message) int64 {
	text, forwarded := m.Properties[model.PropertyDeadLetterTime]
	if !forwarded {
		return 0
	}
	at, _ := time.Parse(time.RFC3339Nano, text) // the system wrote it
	return at.UnixMilli()
}

func milliseconds(d time.Duration) int32 { return int32(min(d.Milliseconds(), 1<<31-1)) }

// unavailable is the result of an attempt that could not claim its messages. That is never their fault.
func (in *Inbox) unavailable(attempt context.Context, err error) (result host.Result) {
	if attempt.Err() != nil {
		result.Settlement.Verdict = model.VerdictRelease
		return result
	}
	leaveStandby(in.db.attemptPool, err)
	postpone(&result.Settlement, "database "+in.db.opt.Name+": "+oneLine(err))
	result.CircuitOpen = strings.HasPrefix(sqlState(err), "08") // slows the plugin down to one attempt at a time
	return result
}

func postpone(s *model.Settlement, text string) {
	s.Verdict, s.FailReason, s.FailText, s.Effects, s.Pause = model.VerdictPostpone, model.ReasonRemoteUnavailable, text, nil, 0
}

// messageKey identifies a message in the inbox. pgx sends it as a uuid.
type messageKey = [16]byte

// keyOf uses the uid, because sequence numbers change at a resubmit and repeat after Redis lost writes, and senders can repeat message ids.
func keyOf(namespace, path string, m *broker.Message) messageKey {
	sum := sha256.Sum256([]byte(namespace + "\n" + path + "\n" + m.UID(path)))
	return messageKey(sum[:16])
}

func keyText(k messageKey) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", k[:4], k[4:6], k[6:8], k[8:10], k[10:])
}

// scopeOf names something whose receipts are applied in order. It is also its advisory lock, and never 0.
func scopeOf(queue, name string) int64 {
	sum := sha256.Sum256([]byte("parley\n" + queue + "\n" + name))
	return int64(binary.BigEndian.Uint64(sum[:]) | 1)
}

// scopesOf returns the unit's group and each of its conversations, which can move to another group while a receipt is pending.
// They are sorted, so that claims cannot deadlock.
func scopesOf(queue string, unit *model.Unit) []int64 {
	scopes := []int64{}
	if unit.Group == "" {
		return scopes
	}
	scopes = append(scopes, scopeOf(queue, unit.Group))
	for i := range unit.Messages {
		if handle := unit.Messages[i].Conversation; handle != "" {
			scopes = append(scopes, scopeOf(queue, "g:"+handle)) // the group named after a conversation is the same scope
		}
	}
	slices.Sort(scopes)
	return slices.Compact(scopes)
}
