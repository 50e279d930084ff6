package postgres

import (
	"context"
	"crypto/sha256"
	"errors"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"parley/broker"
	"parley/internal/model/jobhistory"
)

// history implements jobhistory.Store with the functions of history.sql.
type history struct {
	*Database
	subject      string        // what errors call it
	calls, scans chan struct{} // semaphores: one connection stays free for recovery, and searches leave one for the copy and lookups

	saidOnlyASCII sync.Once
}

func newHistory(d *Database) *history {
	return &history{Database: d, subject: "the job history", calls: make(chan struct{}, maintenanceConnections-1), scans: make(chan struct{}, 1)}
}

// JobHistory returns the database's name and its finished jobs, for the packages admin and server. The type of store is internal.
func (d *Database) JobHistory() (name string, store jobhistory.Store) { return d.opt.Name, d.history }

// holding runs do with a place in a semaphore.
func holding(ctx context.Context, semaphore chan struct{}, do func() error) error {
	select {
	case semaphore <- struct{}{}:
		defer func() { <-semaphore }()
		return do()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Somebody waits for a read, so it gives up on a silent database sooner than the copy does.
const (
	readTimeout       = 5 * time.Second
	wordSearchTimeout = 10 * time.Second
)

// call bounds and classifies one use of the pool. The timeout includes the wait for a place in the semaphores.
func (h *history) call(parent context.Context, timeout time.Duration, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(parent, timeout)
	defer cancel()
	err := do(ctx)
	leaveStandby(h.pool, err)
	const noFunction = "42883"
	switch {
	case err == nil || errors.Is(err, broker.ErrDatabaseSchema):
		return err
	case parent.Err() != nil:
		return parent.Err()
	case ctx.Err() != nil:
		return broker.ErrDatabaseUnreachable.With("%s in database %s did not answer within %v", h.subject, h.opt.Name, timeout)
	case isConnectionFailure(err): // its text has the address and the role, which a scoped token must not see
		return broker.ErrDatabaseUnreachable.With("the connection to database %s failed", h.opt.Name).WithHint(": parley doctor -f FILE shows why")
	case isAboutData(err):
		return &rejectedData{broker.ErrInvalid.With("%s in database %s rejects that value: %s", h.subject, h.opt.Name, oneLine(err)), oneLine(err), sqlState(err)}
	case sqlState(err) == noFunction:
		return broker.ErrDatabaseSchema.With("database %s has no tables for %s", h.opt.Name, h.subject).WithHint(": run parley database migrate")
	}
	return broker.ErrDatabaseUnreachable.With("%s in database %s: %s", h.subject, h.opt.Name, oneLine(err))
}

func isConnectionFailure(err error) bool {
	return errors.As(err, new(*pgconn.ConnectError)) || errors.As(err, new(*net.OpError))
}

// queryValue scans the only value of a query into result, or discards it for nil.
func (h *history) queryValue(ctx context.Context, timeout time.Duration, result any, sql string, args ...any) error {
	return h.call(ctx, timeout, func(ctx context.Context) error {
		return holding(ctx, h.calls, func() error { return h.pool.QueryRow(ctx, h.opt.schema.in(sql), args...).Scan(result) })
	})
}

// queryRows runs inside call.
func (h *history) queryRows(ctx context.Context, sql string, args ...any) (found []jobhistory.Row, err error) {
	err = holding(ctx, h.calls, func() (err error) {
		rows, _ := h.pool.Query(ctx, h.opt.schema.in(sql), args...) // CollectRows reports the error
		found, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (r jobhistory.Row, err error) {
			err = row.Scan(&r.UID, &r.Number, &r.Created, &r.RerunAs, &r.Summary, &r.Detail)
			return r, err
		})
		return err
	})
	return found, err
}

// jobKey returns nil for no uid.
func jobKey(queue, id, uid string) *[16]byte {
	if uid == "" {
		return nil
	}
	_, random, _ := strings.Cut(uid, "-")
	sum := sha256.Sum256([]byte(queue + "\x00" + random + "\x00" + id))
	return (*[16]byte)(sum[:16])
}

// storable replaces what PostgreSQL's text cannot hold. The summary has the exact id.
func storable(id string) string {
	return strings.ReplaceAll(strings.ToValidUTF8(id, "\uFFFD"), "\x00", "\uFFFD")
}

var likeEscaper = strings.NewReplacer(`\`, `\\`, `%`, `\%`, `_`, `\_`)

func orNull[T comparable](value T) *T {
	var zero T
	if value == zero {
		return nil
	}
	return &value
}

func (h *history) Check(ctx context.Context) error {
	return h.queryValue(ctx, readTimeout, nil, "SELECT parley.history_check()")
}

func (h *history) ServerRun(ctx context.Context) (run string, err error) {
	err = h.queryValue(ctx, readTimeout, &run, "SELECT extract(epoch FROM pg_postmaster_start_time())::text")
	return run, err
}

func (h *history) Find(ctx context.Context, queue, id, uid string) (*jobhistory.Row, error) {
	var rows []jobhistory.Row
	err := h.call(ctx, readTimeout, func(ctx context.Context) (err error) {
		rows, err = h.queryRows(ctx, "SELECT * FROM parley.history_find($1, $2, $3)", queue, storable(id), jobKey(queue, id, uid))
		return err
	})
	if isUntranslatable(err) { // no row can have an id that the database cannot encode
		return nil, nil
	} else if len(rows) == 0 {
		return nil, err
	}
	return &rows[0], err
}

func (h *history) Scan(ctx context.Context, q jobhistory.Query) (rows []jobhistory.Row, err error) {
	var idPattern string
	if q.IDPrefix != "" {
		if idPattern = likeEscaper.Replace(storable(q.IDPrefix)); !q.IsWholeID {
			idPattern += "%"
		}
	}
	var patterns []string
	for _, word := range q.Words {
		patterns = append(patterns, "%"+likeEscaper.Replace(word.Text)+"%")
	}
	timeout := readTimeout
	if len(patterns) > 0 {
		timeout = wordSearchTimeout
	}
	err = h.call(ctx, timeout, func(ctx context.Context) error {
		return holding(ctx, h.scans, func() (err error) {
			rows, err = h.queryRows(ctx, "SELECT * FROM parley.history_scan($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)", q.Queue, orNull(q.After.Created), q.After.Number,
				orNull(string(q.Status)), orNull(idPattern), orNull(q.Since.UTC()), orNull(q.Until.UTC()), patterns, q.HidesInput, q.Limit)
			return err
		})
	})
	return rows, err
}

func (h *history) Oldest(ctx context.Context, queue string) (time.Time, error) {
	var oldest *time.Time
	if err := h.queryValue(ctx, readTimeout, &oldest, "SELECT parley.history_oldest($1)", queue); oldest == nil {
		return time.Time{}, err
	}
	return *oldest, nil
}

func (h *history) Forget(ctx context.Context, queue, id string, uids []string, wholeID bool) (erased []string, err error) {
	keys := make([]*[16]byte, len(uids))
	for i, uid := range uids {
		keys[i] = jobKey(queue, id, uid)
	}
	err = h.queryValue(ctx, callTimeout, &erased, "SELECT parley.history_forget($1, $2, $3, $4, $5)", queue, storable(id), keys, uids, wholeID)
	if isUntranslatable(err) { // as in Find
		return nil, nil
	}
	return erased, err
}

func (h *history) Forgotten(ctx context.Context, queue string) (uids []string, err error) {
	err = h.queryValue(ctx, callTimeout, &uids, "SELECT parley.history_forgotten($1)", queue)
	return uids, err
}

func (h *history) SetKeep(ctx context.Context, queue string, keep time.Duration) error {
	if err := h.requireOwner(ctx); err != nil {
		return err
	}
	return h.queryValue(ctx, callTimeout, nil, "SELECT parley.history_set_keep($1, $2)", queue, keep.Milliseconds())
}

func (h *history) Keeps(ctx context.Context) (map[string]time.Duration, error) {
	var hasTables bool // a failed call would be in the log of each database that has no history
	if err := h.queryValue(ctx, readTimeout, &hasTables, "SELECT to_regclass('parley.job_history_keep') IS NOT NULL"); !hasTables {
		return map[string]time.Duration{}, err
	}
	var inMilliseconds map[string]int64
	err := h.queryValue(ctx, readTimeout, &inMilliseconds, "SELECT parley.history_keeps()")
	keeps := map[string]time.Duration{}
	for queue, ms := range inMilliseconds {
		keeps[queue] = time.Duration(ms) * time.Millisecond
	}
	return keeps, err
}

func (h *history) Prune(ctx context.Context, queue string, keep time.Duration) (hasMore bool, err error) {
	if err = h.requireOwner(ctx); err == nil {
		err = h.queryValue(ctx, callTimeout, &hasMore, "SELECT parley.history_prune($1, $2)", queue, keep.Milliseconds())
	}
	return hasMore, err
}
