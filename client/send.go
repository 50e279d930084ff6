package client

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// Limits of one broker call when many messages are sent.
const (
	batchMessages = 200
	batchBytes    = 1 << 20
)

// sendGrace is how long a cancelled bulk send waits for the reply that says what was stored.
const sendGrace = 3 * time.Second

// Send stores m in a queue or topic, and returns once Redis has it.
//
// After broker.ErrUnknownStored the message may or may not be stored. Sending it again with the same MessageID on the same Client is safe.
func (c *Client) Send(ctx context.Context, queue string, m api.Outgoing) (api.Receipt, error) {
	receipts, err := c.sender.Send(ctx, queue, m)
	if err != nil {
		return api.Receipt{}, err
	}
	return convert.Receipt(receipts[0]), nil
}

// SendJSON sends v, encoded with encoding/json.
func (c *Client) SendJSON(ctx context.Context, queue string, v any) (api.Receipt, error) {
	return c.SendJSONWith(ctx, queue, v, api.Outgoing{})
}

// SendJSONWith is SendJSON with options: any fields of [broker.Outgoing] but Body, such as Delay, At, MessageID, SessionID, TTL and Properties.
func (c *Client) SendJSONWith(ctx context.Context, queue string, v any, options api.Outgoing) (api.Receipt, error) {
	if len(options.Body) > 0 {
		return api.Receipt{}, broker.ErrInvalid.With("the options have a Body, which the JSON would replace: remove it, or use Send")
	}
	body, err := json.Marshal(v)
	if err != nil {
		return api.Receipt{}, broker.ErrInvalid.With("the body cannot be encoded as JSON: %v", err)
	}
	options.Body, options.ContentType = body, cmp.Or(options.ContentType, "application/json")
	return c.Send(ctx, queue, options)
}

// SendBatch stores messages in order, all or none, and returns a receipt for each.
func (c *Client) SendBatch(ctx context.Context, queue string, messages []api.Outgoing) ([]api.Receipt, error) {
	stored, err := c.sender.Send(ctx, queue, messages...)
	if err != nil {
		return nil, err
	}
	return newReceipts(stored), nil
}

// SendCopies sends one message req.Count times, in batches. After an error the receipt covers the copies that were stored.
func (c *Client) SendCopies(ctx context.Context, req api.SendCopiesRequest) (api.Receipt, error) {
	batch := max(1, min(batchMessages, batchBytes/(req.Message.Size()+1)))
	call, cancel := withSendGrace(ctx)
	defer cancel()
	var total api.Receipt
	for sent := 0; sent < req.Count; {
		var receipts []model.Receipt
		err := api.ErrInterrupted
		if ctx.Err() == nil {
			receipts, err = c.sender.Send(call, req.Queue, slices.Repeat([]api.Outgoing{req.Message}, min(batch, req.Count-sent))...)
		}
		if err != nil {
			if req.Count > 1 {
				err = fmt.Errorf("%d of %d messages were accepted; %w", sent, req.Count, err)
			}
			return total, err
		}
		if sent == 0 {
			total = convert.Receipt(receipts[0])
		}
		sent += len(receipts)
		req.Progress.Add(len(receipts))
		if req.Count > 1 {
			total.Count, total.Last = sent, receipts[len(receipts)-1].SequenceNumber
		}
	}
	return total, nil
}

// withSendGrace returns a context that ends sendGrace after ctx does.
func withSendGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	call, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(sendGrace, cancel) })
	return call, func() { stop(); cancel() }
}
