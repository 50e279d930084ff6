package turn

import (
	"context"
	"slices"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// recall receives the deferred messages that opt names by their numbers, all or none. After a lost reply it releases what that call
// delivered, and retries.
func (rc *Receiver) recall(ctx context.Context, prefix, path string, opt *model.ReceiveOptions) ([]model.Delivery, error) {
	var numbers []int64
	for _, n := range opt.Numbers {
		if !slices.Contains(numbers, n) {
			numbers = append(numbers, n)
		}
	}
	switch {
	case broker.ParsePath(path).Sub != broker.SubNone:
		return nil, broker.ErrDeferDead.With("%s has none to be received by their numbers", path)
	case opt.Group+opt.Conversation != "":
		return nil, broker.ErrInvalid.With("what is received by its number cannot be of a conversation: name either")
	case len(numbers) > maxTokens:
		return nil, broker.ErrInvalid.With("%d numbers in one receive: %d at most, since all are received or none", len(numbers), maxTokens)
	}
	for {
		q := &Request{}
		tokens := q.tokens(len(numbers))
		args := []any{rc.conn.Now(), opt.Lock.Milliseconds(), record.Escape(rc.conn.Actor(ctx))}
		for i, n := range numbers {
			args = append(args, n, q.Free[i])
		}
		v, err := rc.conn.Run(ctx, "recall", prefix+"meta", args...)
		d, reply, err := rc.deliveries(ctx, prefix, path, opt.Process, opt.Lock, q, tokens, rc.dir.DecodeInto, v, err)
		for i := range d {
			m := &d[i].Unit.Messages[0]
			m.WaitingSince = time.Time{} // it has waited for its receiver's choice, and not for a worker
			if err := model.CheckMessageID(ctx, path, m.SequenceNumber, m.MessageID); err != nil {
				_ = rc.giveBackTokens(ctx, prefix, opt.Lock, tokens) // if this fails too, the locks expire
				return nil, err
			}
		}
		if err != nil || !reply.Again {
			return d, err
		}
	}
}
