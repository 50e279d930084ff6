package turn

import (
	"context"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

// IsLastAttempt reports whether a rollback of u could dead-letter a message or turn the queue OFF. It is safe for concurrent use.
func (r *Reader) IsLastAttempt(ctx context.Context, u *model.Unit) bool {
	if r.dead { // dead letters have no limits
		return false
	}
	_ = r.readers.dir.Fresh(ctx) // the last known settings will do
	e, _ := r.readers.dir.Now().Queue(r.entity)
	poison := e.Settings.Poison
	if poison.On && poison.Scope == "queue" { // other attempts raise that count meanwhile
		return true
	}
	return slices.ContainsFunc(u.Messages, func(m broker.Message) bool {
		return m.DeliveryCount+1 >= e.Settings.MaxDelivery || poison.On && m.PoisonCount+1 >= poison.Rollbacks
	})
}
