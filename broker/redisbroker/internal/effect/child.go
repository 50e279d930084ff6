package effect

import (
	"context"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// checkChild rejects the start of a child that its queue would never take. One that is only disabled or full is tried again later.
func (en *Encoder) checkChild(ctx context.Context, eff *model.Effect) error {
	e, err := en.dir.QueueEntry(ctx, eff.Queue)
	if err != nil {
		return err
	}
	if !e.Settings.Jobs.On() {
		return broker.ErrNotJobQueue.With("a child is a job, and %q has no jobs; give it the setting jobs: {}", eff.Queue)
	}
	if err := CheckPlain(&eff.Message, &e.Settings); err != nil {
		return err
	}
	return en.dir.ValidatePlain(ctx, &e.Settings, &eff.Message)
}

func (en *Encoder) encodeChild(unit *model.Unit, e *model.Effect) []any {
	body := en.dir.Now().StoredBody(e.Queue, e.Message.Body)
	rest := record.WithJobOptions(record.RestOf(&e.Message, e.Message.MessageID), &e.Message, "")
	rest = record.WithFamily(rest, e.Text, e.From, unit.Messages[0].MessageID)
	return []any{"Q", record.Escape(e.Queue), "", "", "", body.Mark(record.WithUID(rest, e.UID)), body.Bytes}
}
