package catalog

import (
	"context"
	"errors"
	"fmt"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/validate"
)

// ValidatePlain checks the body of a message that is sent to q outside a dialog against its message type, if q or a queue that it
// forwards to has validate_messages. Otherwise it warns, once per queue and type, that the type's validation is skipped.
func (d *Directory) ValidatePlain(ctx context.Context, q *broker.QueueSettings, m *broker.Outgoing) error {
	known := d.Now()
	if kind := known.types[m.Type].Validation; kind == "" || kind == validate.None {
		return nil
	}
	enforcer := known.validatingQueue(q)
	if enforcer == "" {
		if _, warned := d.unvalidated.LoadOrStore([2]string{q.Name, m.Type}, true); !warned {
			d.conn.Log(fmt.Sprintf("messages of type %q sent to %q are not validated; set validate_messages: on there to reject invalid bodies", m.Type, q.Name))
		}
		return nil
	}
	err := known.checks[m.Type].check(ctx, m.Body)
	if invalid, ok := errors.AsType[*validate.Error](err); ok {
		return broker.ErrInvalid.With("%q has validate_messages, and the body is not valid for message type %q: %v", enforcer, m.Type, invalid)
	}
	return err
}

// validatingQueue returns the first queue with validate_messages on the forwarding path from q, or "".
func (d *Known) validatingQueue(q *broker.QueueSettings) string {
	at := q
	for range model.MaxHops + 1 {
		if at.ValidateMessages {
			return at.Name
		}
		at = &d.queues.of(at.ForwardTo).Settings
	}
	return ""
}
