package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"

	"parley/broker"
	"parley/internal/model/dialogarchive"
)

// archive implements dialogarchive.Store with the functions of archive.sql.
type archive struct{ calls *history }

// DialogArchive returns the database's ended conversations, for the packages admin and server. Its type is internal.
func (d *Database) DialogArchive() dialogarchive.Store {
	return archive{&history{Database: d, subject: "the dialog archive", calls: d.history.calls}}
}

// selectAll needs the columns in the order of Row's fields.
func selectAll[Row any](ctx context.Context, h *history, sql string, args ...any) (found []Row, err error) {
	err = h.call(ctx, readTimeout, func(ctx context.Context) error {
		return holding(ctx, h.calls, func() (err error) {
			rows, _ := h.pool.Query(ctx, h.opt.schema.in(sql), args...) // CollectRows reports the error
			found, err = pgx.CollectRows(rows, pgx.RowToStructByPos[Row])
			return err
		})
	})
	return found, err
}

const selectConversations = "SELECT handle, ended_at, outcome, service, endpoint, error FROM "

func (a archive) Check(ctx context.Context) error {
	_, err := a.Find(ctx, "", "")
	return err
}

func (a archive) Find(ctx context.Context, queue, handle string) (*dialogarchive.Conversation, error) {
	found, err := selectAll[dialogarchive.Conversation](ctx, a.calls, selectConversations+"parley.history_archive_find($1, $2) WHERE outcome <> 'forgotten'", queue, handle)
	if len(found) == 0 {
		return nil, err
	}
	return &found[0], err
}

func (a archive) Scan(ctx context.Context, q dialogarchive.Query) ([]dialogarchive.Conversation, error) {
	return selectAll[dialogarchive.Conversation](ctx, a.calls, selectConversations+"parley.history_archive_scan($1, $2, $3, $4, $5, $6)",
		q.Queue, []byte(q.Service), orNull(q.Since.UTC()), orNull(q.Until.UTC()), q.UntilHandle, q.Limit)
}

func (a archive) Messages(ctx context.Context, queue, handle, after string, limit int) ([]dialogarchive.Message, error) {
	const sql = "SELECT handle, key, place, status, header, body FROM parley.history_archive_messages($1, $2, $3, $4, $5)"
	return selectAll[dialogarchive.Message](ctx, a.calls, sql, queue, handle, after, limit, dialogarchive.PageBytes)
}

func (a archive) Forget(ctx context.Context, queue, handle string) error {
	if err := a.calls.requireOwner(ctx); err != nil {
		return err
	}
	err := a.calls.queryValue(ctx, callTimeout, nil, "SELECT parley.history_archive_forget($1, $2)", queue, handle)
	if errors.Is(err, broker.ErrDatabaseSchema) && a.Check(ctx) == nil {
		return broker.ErrDatabaseSchema.With("database %s needs parley database migrate before a conversation can be erased there", a.calls.opt.Name)
	}
	return err
}

func (a archive) Save(ctx context.Context, queue string, conversations []dialogarchive.Conversation, messages []dialogarchive.Message) error {
	_, err := a.save(ctx, queue, conversations, messages)
	return err
}

func (a archive) Confirm(ctx context.Context, queue string, conversations []dialogarchive.Conversation, messages []dialogarchive.Message) (hasAll bool, err error) {
	// A conversation that has ended twice keeps its later end, unless that one's outcome is unknown.
	const sql = `SELECT count(*) = cardinality($2::text[])
		FROM unnest($2::text[], $3::timestamptz[], $4::text[]) AS saved (handle, ended_at, outcome), parley.history_archive_find($1, saved.handle) stored
		WHERE stored.ended_at >= saved.ended_at OR saved.outcome = 'unknown'`
	err = a.calls.queryValue(ctx, callTimeout, &hasAll, sql, queue,
		columnOf(conversations, func(c *dialogarchive.Conversation) string { return c.Handle }),
		columnOf(conversations, func(c *dialogarchive.Conversation) time.Time { return c.Ended }),
		columnOf(conversations, func(c *dialogarchive.Conversation) string { return c.Outcome }))
	if err != nil || !hasAll {
		return false, err
	}
	// Only saving looks messages up by their keys, and a new function would need a migration.
	hasWritten, err := a.save(ctx, queue, nil, messages)
	return err == nil && !hasWritten, err
}

func (a archive) save(ctx context.Context, queue string, conversations []dialogarchive.Conversation, messages []dialogarchive.Message) (hasWritten bool, err error) {
	if err := a.calls.requireOwner(ctx); err != nil {
		return false, err
	}
	type (
		conversation = dialogarchive.Conversation
		message      = dialogarchive.Message
	)
	const sql = "SELECT pg_current_xact_id_if_assigned() IS NOT NULL FROM parley.history_archive_save($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)"
	err = a.calls.queryValue(ctx, callTimeout, &hasWritten, sql, queue,
		columnOf(conversations, func(c *conversation) string { return c.Handle }),
		columnOf(conversations, func(c *conversation) time.Time { return c.Ended }),
		columnOf(conversations, func(c *conversation) string { return c.Outcome }),
		columnOf(conversations, func(c *conversation) []byte { return c.Service }),
		columnOf(conversations, func(c *conversation) []byte { return c.Endpoint }),
		columnOf(conversations, func(c *conversation) []byte { return c.Error }),
		columnOf(messages, func(m *message) string { return m.Handle }),
		columnOf(messages, func(m *message) *[16]byte { return &m.Key }),
		columnOf(messages, func(m *message) string { return m.Position }),
		columnOf(messages, func(m *message) int { return m.Status }),
		columnOf(messages, func(m *message) []byte { return m.Header }),
		columnOf(messages, func(m *message) []byte { return m.Body }))
	return hasWritten, err
}
