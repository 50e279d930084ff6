package turn

import (
	"context"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// Locked returns the deliveries of those tokens that still hold a message, without bodies or the ends of their locks.
func (rc *Receiver) Locked(ctx context.Context, path string, tokens []string) ([]model.Delivery, error) {
	prefix, _ := rc.conn.Keys().PathPrefix(path)
	var found []model.Delivery
	for len(tokens) > 0 {
		args := []any{rc.conn.Now()}
		for _, token := range tokens[:min(len(tokens), maxTokens)] {
			args = append(args, record.TokenReader(token))
		}
		reply, err := rc.conn.RepeatStrings(ctx, "locked", prefix+"meta", args...)
		if err != nil || len(reply) == 0 {
			return found, err
		}
		for item := range slices.Chunk(reply, 4) {
			if m, ok := record.DecodeHead(item[0], item[1]); ok {
				m.DeliveryCount = int(record.Int(item[2]))
				received := record.LockTokenTime(tokens[0])
				if item[3] != "" && !received.IsZero() {
					m.WaitingSince = waitingSince(&m, item[1], record.Time(item[3]), received)
				}
				unit := &model.Unit{Messages: []broker.Message{m}}
				found = append(found, model.Delivery{Token: tokens[0], Unit: unit, ReceivedAt: received})
			}
			tokens = tokens[1:]
		}
	}
	return found, nil
}
