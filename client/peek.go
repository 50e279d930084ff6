package client

import (
	"cmp"
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// peekBatch is how many messages one broker call reads.
const peekBatch = 100

// Peek returns one page of messages, whatever their state, in the wire format. Most programs want [Client.Browse].
func (c *Client) Peek(ctx context.Context, req api.PeekRequest) (api.MessagePage, error) {
	return convert.MessagePage(req.Max, func(most int, yield func(api.Message) bool) (api.Skipped, error) {
		req.Max = most
		return c.PeekEach(ctx, req, yield)
	})
}

// PeekEach passes up to req.Max messages to yield until it returns false. It keeps only one batch in memory, and decompresses one body at a time.
func (c *Client) PeekEach(ctx context.Context, req api.PeekRequest, yield func(api.Message) bool) (api.Skipped, error) {
	matcher, err := req.Condition.Compile()
	if err != nil {
		return api.Skipped{}, err
	}
	left := cmp.Or(req.Max, api.DefaultPageSize)
	read := func(from int64, n int, visit func(*broker.Message) bool) error {
		return c.broker.PeekEach(ctx, req.Path, from, n, visit)
	}
	err = scan(req.From, left, read, func(m *broker.Message) bool {
		if req.Conversation != "" && m.Conversation != req.Conversation || !matcher.Match(m) {
			return true
		}
		left--
		return yield(convert.Message(m)) && left > 0
	})
	return matcher.Skipped, err
}

// scan reads messages in batches until visit returns false. Only the first batch is sized by wanted: after it, a filter may skip many.
func scan(from int64, wanted int, read func(from int64, n int, visit func(*broker.Message) bool) error, visit func(*broker.Message) bool) error {
	for n := min(wanted, peekBatch); n > 0; n = peekBatch {
		seen, more := 0, true
		err := read(from, n, func(m *broker.Message) bool {
			seen, from = seen+1, m.SequenceNumber+1
			more = visit(m)
			return more
		})
		if err != nil || !more || seen < n {
			return err
		}
	}
	return nil
}

// Message returns the message with a sequence number, without locking it.
func (c *Client) Message(ctx context.Context, path string, seq int64) (api.Message, error) {
	found, err := c.broker.Peek(ctx, path, seq, 1)
	if err != nil {
		return api.Message{}, err
	}
	if len(found) == 0 || found[0].SequenceNumber != seq {
		return api.Message{}, broker.ErrUnknownMessage.With("%s has no message %d", path, seq).WithHint(": list its messages with parley peek")
	}
	if err := model.CheckMessageID(ctx, path, seq, found[0].MessageID); err != nil {
		return api.Message{}, err
	}
	return convert.Message(&found[0]), nil
}

// CancelScheduled deletes scheduled messages by the sequence numbers of their receipts, all or none. Add their ids with [broker.WithMessageIDs].
func (c *Client) CancelScheduled(ctx context.Context, queue string, seqs ...int64) ([]api.MessageRemoved, error) {
	return c.CancelScheduledWith(ctx, queue, api.CancelOptions{}, seqs...)
}

// CancelScheduledWith is CancelScheduled with options.
func (c *Client) CancelScheduledWith(ctx context.Context, queue string, opt api.CancelOptions, seqs ...int64) ([]api.MessageRemoved, error) {
	if err := c.broker.CancelWith(ctx, queue, opt, seqs...); err != nil {
		return nil, err
	}
	removed := make([]api.MessageRemoved, len(seqs))
	for i, seq := range seqs {
		removed[i] = api.MessageRemoved{Path: queue, SequenceNumber: seq, Outcome: "cancelled"}
	}
	return removed, nil
}
