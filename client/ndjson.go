package client

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/caller"
	"parley/internal/text/usertext"
)

// CheckNDJSON validates every line without sending anything, and returns the number of messages.
func (c *Client) CheckNDJSON(ctx context.Context, req api.NDJSONRequest) (messages int, err error) {
	q, err := c.broker.Queue(ctx, req.Queue)
	if err != nil {
		return 0, err
	}
	if err := eachLine(req, q.MaxMessageSize, func(int, api.Outgoing) error { messages++; return nil }); err != nil {
		return 0, fmt.Errorf("nothing was sent: %w", err)
	}
	return messages, nil
}

// SendNDJSON sends the lines in order, in batches, and stops at the first bad one. After an error the receipt covers what was stored.
//
// When ctx ends it still sends the lines that it has read, because a pipe cannot replay them.
func (c *Client) SendNDJSON(ctx context.Context, req api.NDJSONRequest) (api.BatchReceipt, error) {
	batch := lineBatch{sender: c.sender, progress: req.Progress, receipt: api.BatchReceipt{Queue: req.Queue}}
	q, err := c.broker.Queue(ctx, req.Queue)
	if err != nil {
		return batch.receipt, err
	}
	call, cancel := withSendGrace(ctx)
	defer cancel()
	req.Input = flushingReader{ctx, req.Input, time.Tick(flushEvery), func() error { return batch.flush(call) }}
	err = eachLine(req, q.MaxMessageSize, func(line int, m api.Outgoing) error { return batch.add(call, line, caller.Traced(ctx, m)) })
	if batch.failed != nil {
		return batch.receipt, batch.failed
	}
	err = errors.Join(err, batch.flush(call)) // also sends the lines before a bad one
	return batch.receipt, err
}

// eachLine calls do with the message on each non-empty line.
func eachLine(req api.NDJSONRequest, maxSize int, do func(line int, m api.Outgoing) error) error {
	r := bufio.NewReaderSize(usertext.NewReader(req.Input), 1<<16)
	for n := 1; ; n++ {
		text, readErr := r.ReadBytes('\n')
		if readErr != nil && readErr != io.EOF {
			return fmt.Errorf("reading line %d of %s: %w", n, req.Name, readErr)
		}
		text = usertext.TrimMark(text) // concatenated files have a byte order mark each
		if len(bytes.TrimSpace(text)) > 0 {
			m, err := parseLine(text, maxSize, req.OnDialogMessage)
			if err != nil && bytes.Contains(text, []byte("}\r{")) {
				err = broker.ErrInvalid.With("its lines end with CR alone: save the file with LF or CRLF")
			}
			if err != nil {
				return fmt.Errorf("line %d of %s: %w", n, req.Name, err)
			}
			if err := do(n, m); err != nil {
				return err
			}
		}
		if readErr == io.EOF {
			return nil
		}
	}
}

func parseLine(text []byte, maxSize int, onDialogMessage func()) (api.Outgoing, error) {
	var line api.MessageInput
	m, err := line.Parse(text)
	if err == nil {
		err = model.CheckPlainType(m.Type)
	}
	if err == nil {
		err = model.CheckOutgoing(&m, maxSize)
	}
	if err == nil && line.Conversation != "" && onDialogMessage != nil {
		onDialogMessage()
	}
	return m, err
}

// lineBatch collects messages for one broker call.
type lineBatch struct {
	sender   model.Sender
	progress api.Progress
	receipt  api.BatchReceipt

	messages []api.Outgoing
	bytes    int
	lastLine int
	failed   error // a failed batch may be stored anyway, so it is never sent again
}

func (b *lineBatch) add(ctx context.Context, line int, m api.Outgoing) error {
	if len(b.messages) == batchMessages || b.bytes+m.Size() > batchBytes {
		if err := b.flush(ctx); err != nil {
			return err
		}
	}
	b.messages, b.bytes, b.lastLine = append(b.messages, m), b.bytes+m.Size(), line
	return nil
}

func (b *lineBatch) flush(ctx context.Context) error {
	if len(b.messages) == 0 {
		return nil
	}
	receipts, err := b.sender.Send(ctx, b.receipt.Queue, b.messages...)
	if err != nil {
		b.failed = err
		return err
	}
	for _, r := range receipts {
		if r.Duplicate {
			b.receipt.Duplicates++
			continue
		}
		if r.Unrouted {
			b.receipt.Unrouted++
		}
		if b.receipt.First == 0 {
			b.receipt.First = r.SequenceNumber
		}
		b.receipt.Last = r.SequenceNumber
	}
	b.receipt.Count, b.receipt.Lines = b.receipt.Count+len(receipts), b.lastLine
	b.progress.Add(len(receipts))
	b.messages, b.bytes = b.messages[:0], 0
	return nil
}
