package redisbroker

import (
	"context"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

// A fan-out reads a waiting message, and then stores its copies. If Redis loses it in between, the next send gets its number.
func TestAFanOutOfALostMessageTakesNoOther(t *testing.T) {
	t.Parallel()
	x := newLost(t)
	topic, subscription := broker.DefaultTopic("t"), broker.DefaultSubscription("t", "s")
	topic.Topic.FilterDialect = model.DialectAzure
	subscription.Subscription.Rules[0].SQL = "sys.SequenceNumber > 0" // so a send waits at the topic first
	applyDefinitions(t, x.b, broker.Definitions{Queues: []broker.QueueSettings{topic, subscription}})
	beforeSends, hasLost := x.s.Written(t), false
	x.b.conn.Redis().AddHook(&wire{client: x.b, choose: func(script string) Fault {
		if script == "publish" && !hasLost {
			hasLost = true
			x.s.Lose(t, beforeSends)
			sendWithoutFanOut(t, x.open(t), withID("accepted"))
		}
		return NoFault
	}})
	_, err := x.b.Send(t.Context(), "t", withID("lost"))
	must(t, err)
	_, err = x.b.Maintain(t.Context())
	must(t, err)
	wantReady(t, x.b, "after the loss", subscription.Name, "[accepted]")
	x.clean()
}

// sendWithoutFanOut leaves a message waiting at the topic t, as a sender does that gives up after storing it.
func sendWithoutFanOut(t *testing.T, b *Broker, m broker.Outgoing) {
	ctx, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	b.conn.Redis().AddHook(&wire{client: b, choose: func(script string) Fault {
		if script != "publish" {
			return NoFault
		}
		giveUp()
		return LoseCall
	}})
	_, err := b.Send(ctx, "t", m)
	must(t, err)
}
