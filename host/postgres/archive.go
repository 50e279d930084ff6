package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"parley/internal/dialogarchive"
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
	found, err := selectAll[dialogarchive.Conversation](ctx, a.calls, selectConversations+"parley.history_archive_find($1, $2)", queue, handle)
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

func (a archive) Save(ctx context.Context, queue string, conversations []dialogarchive.Conversation, messages []dialogarchive.Message) error {
	if err := a.calls.requireOwner(ctx); err != nil {
		return err
	}
	type (
		conversation = dialogarchive.Conversation
		message      = dialogarchive.Message
	)
	return a.calls.queryValue(ctx, callTimeout, nil, "SELECT parley.history_archive_save($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)", queue,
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
}
