package archive

import (
	"context"
	"slices"
	"strings"
	"time"

	"parley/broker"
	"parley/internal/model/dialogarchive"
)

// MovePage copies a page of due conversations to store. It then deletes a page from Redis that was copied at least a horizon ago, if store
// still has it. host is any name that is unique to the caller.
func (a *Archive) MovePage(ctx context.Context, store dialogarchive.Store, q *broker.QueueSettings, host string, horizon time.Duration) (hasMore bool, err error) {
	m := mover{archive: a, store: store, queue: q.Name, host: host}
	hasMoreToCopy, err := m.copyPage(ctx, q.ArchiveRetention)
	if err != nil {
		return false, err
	}
	hasMoreToDelete, err := m.deletePage(ctx, horizon)
	return err == nil && (hasMoreToCopy || hasMoreToDelete), err
}

type mover struct {
	archive     *Archive
	store       dialogarchive.Store
	queue, host string
}

type movedPage struct {
	conversations  []dialogarchive.Conversation
	messages       []dialogarchive.Message
	entries, spans []any // members of archive:order and archive:spans
	lastSpan       string
	hasMore        bool
}

func (m mover) copyPage(ctx context.Context, retention time.Duration) (hasMore bool, err error) {
	page, err := m.readPage(ctx, "uncopied", retention)
	if err != nil || len(page.entries) == 0 {
		return page.hasMore, err
	}
	if err := m.store.Save(ctx, m.queue, page.conversations, page.messages); err != nil {
		return false, err
	}
	_, err = m.step(ctx, append([]any{"copied", page.lastSpan}, page.entries...)...)
	return page.hasMore, err
}

func (m mover) deletePage(ctx context.Context, horizon time.Duration) (hasMore bool, err error) {
	page, err := m.readPage(ctx, "unchecked", horizon)
	if err != nil || len(page.entries) == 0 {
		return page.hasMore, err
	}
	isStored, err := m.store.Confirm(ctx, m.queue, page.conversations, page.messages)
	if err != nil {
		return false, err
	}
	if !isStored {
		m.archive.conn.Log("the database lacks archived conversations that were copied to it; they are copied again", "queue", m.queue)
		_, err = m.step(ctx, "lost")
		return true, err
	}
	reply, err := m.step(ctx, slices.Concat([]any{"delete", len(page.spans)}, page.spans, page.entries)...)
	return err == nil && (page.hasMore || reply[0] == "MORE"), err
}

func (m mover) readPage(ctx context.Context, step string, age time.Duration) (page movedPage, err error) {
	listed, err := m.step(ctx, step, m.host, age.Milliseconds())
	if err != nil {
		return page, err
	}
	var spans []span
	for item := range slices.Chunk(listed[1:], 4) {
		_, handle, _ := strings.Cut(item[0], " ")
		c := parseEnding(handle, item[1], item[2])
		page.conversations, page.entries = append(page.conversations, c), append(page.entries, item[0])
		for member := range strings.FieldsFuncSeq(item[3], func(r rune) bool { return r == ',' }) {
			spans = append(spans, parseSpan(&c, member))
			page.spans, page.lastSpan = append(page.spans, member), member
		}
	}
	page.hasMore = listed[0] == "MORE"
	page.messages, err = m.archive.readSpans(ctx, m.queue, spans...)
	return page, err
}

func (m mover) step(ctx context.Context, args ...any) ([]string, error) {
	a := m.archive
	return a.conn.RepeatStrings(ctx, "archive_move", a.key(m.queue, "meta"), append([]any{a.conn.Now()}, args...)...)
}
