package archive

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
	"parley/internal/model/dialogarchive"
)

// Every read asks Redis before the database, so that it cannot miss a row which moves meanwhile.

const (
	reading    = "read the archive"
	statusSent = 3
	indexPage  = 128 // members of a sorted set that are read together
)

var (
	listCursor    = regexp.MustCompile(`^(\d{15} [0-9a-f-]{36})?$`)
	messageCursor = regexp.MustCompile(`^(\d{15}-\d{15}-\d{15})?$`)
	errCursor     = broker.ErrInvalid.With("the cursor is not from this list; start again without it")
)

// updateIndex returns once the index covers what was archived before the call, and all of the conversation with that handle.
func (a *Archive) updateIndex(ctx context.Context, queue, handle string) error {
	for goal := ""; ; {
		reply, err := a.conn.RepeatStrings(ctx, "archive_index", a.key(queue, "meta"), a.conn.Now(), handle)
		if err != nil || reply[0] == "DONE" {
			return err
		}
		if reply[0] == "BEHIND" {
			if goal = cmp.Or(goal, sortableID(reply[2])); sortableID(reply[1]) >= goal {
				return nil
			}
		}
	}
}

// entryOf returns the member of archive:order, which is also a cursor.
func entryOf(ended time.Time, handle string) string {
	return sortable(ended.UnixMilli()) + " " + handle
}

// List returns a page of conversations, newest first, and the cursor of the next or "". store is nil for a queue without a database.
func (a *Archive) List(ctx context.Context, store dialogarchive.Store, q dialogarchive.Query, cursor string) (page []dialogarchive.Summary, next string, err error) {
	if !listCursor.MatchString(cursor) {
		return nil, "", errCursor
	}
	q.Since, q.Until = q.Since.Truncate(time.Millisecond), q.Until.Truncate(time.Millisecond) // so that both stores compare alike
	if ended, handle, hasCursor := strings.Cut(cursor, " "); hasCursor {
		q.Until, q.UntilHandle = record.Time(ended), handle
	}
	wanted := q.Limit
	q.Limit++ // to know whether a page follows
	rows, err := a.listInRedis(ctx, q)
	if err == nil && store != nil {
		var moved []dialogarchive.Conversation
		moved, err = store.Scan(ctx, q)
		rows = append(rows, moved...)
	}
	if err != nil {
		return nil, "", err
	}
	slices.SortStableFunc(rows, func(x, y dialogarchive.Conversation) int {
		return cmp.Or(y.Ended.Compare(x.Ended), cmp.Compare(y.Handle, x.Handle))
	})
	if rows = distinct(rows, func(c dialogarchive.Conversation) string { return c.Handle }); len(rows) > wanted {
		rows, next = rows[:wanted], entryOf(rows[wanted-1].Ended, rows[wanted-1].Handle)
	}
	for i := range rows {
		page = append(page, decodeConversation(&rows[i]))
	}
	return page, next, nil
}

// distinct keeps the first row with each key.
func distinct[Row any, Key comparable](rows []Row, keyOf func(Row) Key) (kept []Row) {
	seen := map[Key]bool{}
	for _, row := range rows {
		if key := keyOf(row); !seen[key] {
			seen[key], kept = true, append(kept, row)
		}
	}
	return kept
}

func (a *Archive) listInRedis(ctx context.Context, q dialogarchive.Query) (found []dialogarchive.Conversation, err error) {
	if err := a.updateIndex(ctx, q.Queue, ""); err != nil {
		return nil, err
	}
	newest, oldest := "+", "["+entryOf(q.Since, "")
	if !q.Until.IsZero() {
		newest = "(" + entryOf(q.Until, q.UntilHandle)
	}
	for len(found) < q.Limit {
		entries, err := a.conn.Redis().Do(ctx, "zrange", a.key(q.Queue, "archive:order"), newest, oldest, "bylex", "rev", "limit", 0, indexPage).StringSlice()
		if err != nil || len(entries) == 0 {
			return found, a.conn.Fault(reading, err)
		}
		handles := make([]string, len(entries))
		for i, entry := range entries {
			_, handles[i], _ = strings.Cut(entry, " ")
		}
		rows, err := a.endings(ctx, q.Queue, handles...)
		if err != nil {
			return nil, err
		}
		isOfOtherService := func(c dialogarchive.Conversation) bool { return q.Service != "" && string(c.Service) != q.Service }
		found, newest = append(found, slices.DeleteFunc(rows, isOfOtherService)...), "("+entries[len(entries)-1]
	}
	return found, nil
}

// endings leaves out the conversations that Redis does not have.
func (a *Archive) endings(ctx context.Context, queue string, handles ...string) (found []dialogarchive.Conversation, err error) {
	var fields []string
	for _, handle := range handles {
		fields = append(fields, handle, "error "+handle)
	}
	values, err := a.conn.HashFields(ctx, a.key(queue, "archive:ends"), fields)
	if err != nil {
		return nil, a.conn.Fault(reading, err)
	}
	for i, handle := range handles {
		if ending, exists := values[2*i].(string); exists {
			errorBody, _ := values[2*i+1].(string)
			found = append(found, parseEnding(handle, ending, errorBody))
		}
	}
	return found, nil
}

// Transcript is a conversation with one page of its messages.
type Transcript struct {
	dialogarchive.Summary
	Messages []model.RetainedMessage
	Next     string // the cursor of the next page, which may be empty; "" after the last
}

// Read returns the messages that follow cursor, in the order in which they were enqueued. store is nil for a queue without a database.
// handle may be the conversation's id, which selects the target's side if the queue has had both.
func (a *Archive) Read(ctx context.Context, store dialogarchive.Store, queue, handle, cursor string, limit int) (Transcript, error) {
	if !record.IsHandle(handle) || handle != model.ConversationID(handle) {
		return a.readSide(ctx, store, queue, handle, cursor, limit)
	}
	entry, err := a.dir.QueueEntry(ctx, queue)
	if err != nil {
		return Transcript{}, err
	}
	found, err := a.readSide(ctx, store, queue, record.Handle(entry.Number, handle, record.Target), cursor, limit)
	if errors.Is(err, broker.ErrUnknownConversation) {
		return a.readSide(ctx, store, queue, record.Handle(entry.Number, handle, record.Initiator), cursor, limit)
	}
	return found, err
}

func (a *Archive) readSide(ctx context.Context, store dialogarchive.Store, queue, handle, cursor string, limit int) (Transcript, error) {
	unknown := broker.ErrUnknownConversation.With("the archive of queue %q has no conversation with the handle %q", queue, handle).
		WithHint(": parley dialog archive QUEUE lists those that have ended there")
	if !messageCursor.MatchString(cursor) {
		return Transcript{}, errCursor
	} else if !record.IsHandle(handle) {
		return Transcript{}, unknown
	}
	page := messagePage{after: cursor, limit: limit}
	conversation, err := a.readInRedis(ctx, queue, handle, &page)
	if err == nil && store != nil && conversation == nil {
		conversation, err = store.Find(ctx, queue, handle)
	}
	if err != nil {
		return Transcript{}, err
	} else if conversation == nil {
		return Transcript{}, unknown
	}
	if store != nil {
		moved, err := store.Messages(ctx, queue, handle, cursor, limit)
		if err != nil {
			return Transcript{}, err
		}
		page.add(moved)
	}
	return a.transcriptOf(conversation, &page), nil
}

// readInRedis returns nil if Redis does not have the conversation.
func (a *Archive) readInRedis(ctx context.Context, queue, handle string, page *messagePage) (*dialogarchive.Conversation, error) {
	if err := a.updateIndex(ctx, queue, handle); err != nil {
		return nil, err
	}
	found, err := a.endings(ctx, queue, handle)
	if len(found) == 0 {
		return nil, err
	}
	conversation := &found[0]
	for from := "[" + handle; ; {
		members, err := a.conn.Redis().Do(ctx, "zrange", a.key(queue, "archive:spans"), from, "("+handle+"!", "bylex", "limit", 0, indexPage).StringSlice()
		for _, member := range members {
			s := parseSpan(conversation, member)
			if page.end != "" && s.earliest > page.end {
				return conversation, nil
			} else if s.latest < page.after {
				continue
			}
			messages, err := a.readSpans(ctx, queue, s)
			if err != nil {
				return nil, err
			}
			page.add(messages)
		}
		if len(members) < indexPage {
			return conversation, a.conn.Fault(reading, err)
		}
		from = "(" + members[indexPage-1]
	}
}

// messagePage collects the first messages after a position.
type messagePage struct {
	after string
	limit int
	rows  []dialogarchive.Message
	end   string // the last position, once the page is full
}

func (p *messagePage) add(rows []dialogarchive.Message) {
	p.rows = append(p.rows, slices.DeleteFunc(rows, func(m dialogarchive.Message) bool { return m.Position <= p.after })...)
	slices.SortFunc(p.rows, func(x, y dialogarchive.Message) int { return cmp.Compare(x.Position, y.Position) })
	p.rows = distinct(p.rows, func(m dialogarchive.Message) [16]byte { return m.Key })
	size := 0
	for i, m := range p.rows {
		if size += len(m.Header) + len(m.Body); i+1 == p.limit || size >= dialogarchive.PageBytes {
			p.rows, p.end = p.rows[:i+1], m.Position
			return
		}
	}
}

func (a *Archive) transcriptOf(conversation *dialogarchive.Conversation, page *messagePage) Transcript {
	t := Transcript{Summary: decodeConversation(conversation), Next: page.end}
	endpoint, decompressed := record.ParseEndpoint(string(conversation.Endpoint)), 0
	for _, row := range page.rows {
		header, _ := record.ParseHeader(string(row.Header))
		m, _ := a.dir.Decode(header.Seq+"-0", string(row.Header), row.Body) // a damaged row still shows its bytes
		m.Status = broker.StatusRetained
		if endpoint != nil {
			endpoint.Describe(&m)
		}
		if row.Status == statusSent {
			m.Service, m.FarService = m.FarService, m.Service
		}
		t.Messages = append(t.Messages, model.RetainedMessage{Message: m, RetainedStatus: row.Status})
		if decompressed += len(m.Body); decompressed >= dialogarchive.PageBytes {
			t.Next = row.Position
			break
		}
	}
	return t
}
