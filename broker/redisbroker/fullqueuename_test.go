package redisbroker

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// barred has the separator of a header's fields.
const barred = "eu|west|1"

func fullBarredQueue(t *testing.T, patch func(name, source string) string) *rig {
	x := newRig(t, patch)
	x.configure("from", func(q *broker.QueueSettings) { q.KeepDead = time.Hour })
	x.configure(barred, func(q *broker.QueueSettings) { q.MaxSize, q.MaxMessageSize = 100, 100 })
	x.send(barred, 1, broker.Outgoing{Body: make([]byte, 100)})
	return x
}

func asUpTo05(_, source string) string {
	return strings.ReplaceAll(source, "bytes', c.name, has", "bytes', plain_text(c.name), has")
}

func TestAnEditMendsADeadLetterOfAFullQueue(t *testing.T) {
	x, path := fullBarredQueue(t, asUpTo05), "out/$DeadLetterQueue"
	x.configure("out", func(q *broker.QueueSettings) { q.ForwardTo, q.MaxMessageSize = barred, 100 })
	x.send("out", 1, broker.Outgoing{Body: []byte("x")})
	letters, err := x.b.List(t.Context(), path, 0, 10)
	x.ok(err)
	_, err = x.b.Purge(t.Context(), barred)
	x.ok(err)
	_, err = x.b.EditMessage(t.Context(), path, letters[0].SequenceNumber, broker.Outgoing{Body: []byte("y")})
	x.ok(err)
	letters, err = x.b.List(t.Context(), path, 0, 10)
	x.ok(err)
	if dead := letters[0].Dead; dead.Reason != model.ReasonEdited || dead.Source != "out" || dead.At.IsZero() {
		t.Errorf("the edited dead letter is %+v", dead)
	}
}

func TestAFullQueuesNameStaysText(t *testing.T) {
	const full = "queue " + barred + " is full: it has 100 of 100 bytes"
	for name, patch := range map[string]func(name, source string) string{"today": nil, "as 0.5 stored it": asUpTo05} {
		t.Run(name, func(t *testing.T) {
			x, path := fullBarredQueue(t, patch), broker.FormatTransferDeadLetterPath("from")
			if _, err := x.b.Send(t.Context(), barred, broker.Outgoing{Body: []byte("x")}); !errors.Is(err, broker.ErrQuota) || !strings.Contains(err.Error(), full) {
				t.Errorf("a send: %v", err)
			}
			send := model.Effect{Kind: model.EffectSendTo, Queue: barred, Message: broker.Outgoing{Body: []byte("x")}}
			x.commitEffects([]model.Effect{send, send})
			stored := x.b.conn.Redis().XRange(t.Context(), x.b.conn.Keys().Prefix("from")+"t:s:5", "-", "+").Val()
			for header := range stored[0].Values {
				if isUnescaped := strings.Contains(header, barred); isUnescaped != (patch != nil) {
					t.Fatalf("the header is %s", header)
				}
			}
			letters, err := x.b.List(t.Context(), path, 0, 10)
			x.ok(err)
			if dead := letters[0].Dead; dead.Description != "the "+full || dead.Target != barred || dead.Source != "from" || dead.At.IsZero() {
				t.Errorf("the dead letter is %+v", dead)
			}

			_, err = x.b.Purge(t.Context(), barred)
			x.ok(err)
			_, err = x.b.Resubmit(t.Context(), path, letters[0].SequenceNumber)
			x.ok(err)
			x.wantCounts(barred, broker.Counts{Ready: 1})
			x.after(2 * time.Hour)
			x.wantCounts("from", broker.Counts{})
			x.audit()
		})
	}
}
