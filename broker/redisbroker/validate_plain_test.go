package redisbroker_test

import (
	"errors"
	"strings"
	"testing"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
)

func TestValidateMessages(t *testing.T) {
	n, ctx := newSharedNamespace(t), t.Context()
	var warnings []string
	b := n.open(redisbroker.Options{Log: func(msg string, _ ...any) { warnings = append(warnings, msg) }})
	strict, front, topic := broker.DefaultQueue("strict", false), broker.DefaultQueue("front", false), broker.DefaultTopic("topic")
	strict.ValidateMessages, topic.ValidateMessages, front.ForwardTo = true, true, "strict"
	n.apply(b, broker.Definitions{
		MessageTypes: []broker.MessageType{{Name: "T", Validation: "well_formed_json"}},
		Queues:       []broker.QueueSettings{strict, front, topic, broker.DefaultQueue("lax", false)},
	})
	valid, invalid := broker.Outgoing{Type: "T", Body: []byte("{}")}, broker.Outgoing{Type: "T", Body: []byte("{")}
	for _, queue := range []string{"strict", "front", "topic"} {
		if _, err := b.Send(ctx, queue, valid, invalid); !errors.Is(err, broker.ErrInvalid) {
			t.Errorf("send to %s: %v", queue, err)
		}
		if err := b.CheckEffect(ctx, nil, &model.Effect{Kind: model.EffectSendTo, Queue: queue, Message: invalid}); !errors.Is(err, broker.ErrInvalid) {
			t.Errorf("a handler's send to %s: %v", queue, err)
		}
		_, err := b.Send(ctx, queue, valid, broker.Outgoing{Type: "undefined", Body: invalid.Body})
		n.check(err)
	}
	if q, err := b.Queue(ctx, "strict"); err != nil || q.Counts.Ready != 4 {
		t.Errorf("strict has %d messages (%v), want the 4 of the accepted batches", q.Counts.Ready, err)
	}
	warnings = nil
	_, err := b.Send(ctx, "lax", invalid, invalid)
	n.check(err)
	if len(warnings) != 1 || !strings.Contains(warnings[0], "validate_messages") {
		t.Errorf("warnings %q, want one that names the setting", warnings)
	}
}
