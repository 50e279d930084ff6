package client

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
)

// SendWith stores messages in order, all or none, with options. With an idempotency key it is safe to repeat from any process, also after
// broker.ErrUnknownStored.
func (c *Client) SendWith(ctx context.Context, queue string, opt api.SendOptions, messages ...api.Outgoing) (api.Sent, error) {
	call := &sendWithOptions{to: c.broker, options: opt}
	var sender model.Sender = call
	if c.telemetry != nil {
		sender = c.telemetry.Sender(call)
	}
	stored, err := sender.Send(ctx, queue, messages...)
	if err != nil {
		return api.Sent{}, err
	}
	return api.Sent{Receipts: newReceipts(stored), Replayed: call.replayed}, nil
}

// sendWithOptions is one send as a model.Sender, so that telemetry can wrap it.
type sendWithOptions struct {
	to       model.OptionSender
	options  api.SendOptions
	replayed bool
}

func (s *sendWithOptions) Send(ctx context.Context, queue string, messages ...broker.Outgoing) ([]model.Receipt, error) {
	result, err := s.to.SendWith(ctx, queue, s.options, messages...)
	s.replayed = result.Replayed
	return result.Receipts, err
}

func newReceipts(stored []model.Receipt) []api.Receipt {
	return convert.All(stored, func(r *model.Receipt) api.Receipt { return convert.Receipt(*r) })
}
