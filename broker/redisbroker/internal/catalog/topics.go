package catalog

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// Topics is what the directory knows of topics.
type Topics struct {
	queues queueEntries // all queues; a topic is one of them, and so is each subscription
}

// Is reports whether a queue is a topic.
func (t Topics) Is(name string) bool { return t.queues.of(name).Settings.Topic != nil }

// Reached returns the topic at which a message to queue arrives, perhaps through forwards, or "" if there is none.
func (t Topics) Reached(queue string) string {
	for hops := 0; queue != "" && hops <= model.MaxHops; hops++ {
		if t.Is(queue) {
			return queue
		}
		queue = t.queues.of(queue).Settings.ForwardTo
	}
	return ""
}

// Subscriptions are the subscriptions of a topic, in the order of their names.
func (t Topics) Subscriptions(topic string) []broker.QueueSettings {
	start := broker.FormatSubscriptionPath(topic, "")
	var subs []broker.QueueSettings
	for name, e := range t.queues {
		if strings.HasPrefix(name, start) {
			subs = append(subs, e.Settings)
		}
	}
	slices.SortFunc(subs, func(a, b broker.QueueSettings) int { return strings.Compare(a.Name, b.Name) })
	return subs
}

// RulesVersion returns a digest of a topic's settings, subscriptions and rules, which shows whether two clients would fan out alike. The topic's meta
// stores it too, so that nothing is stored under outdated rules.
func RulesVersion(topic *broker.QueueSettings, subs []broker.QueueSettings) string {
	sum := sha256.New()
	w := json.NewEncoder(sum)
	_ = w.Encode([]any{topic.Topic, topic.DefaultTTL, topic.MaxMessageSize}) // nothing here can fail
	for i := range subs {
		_ = w.Encode([]any{subs[i].Name, subs[i].Subscription})
	}
	return hex.EncodeToString(sum.Sum(nil)[:8])
}

// Readable returns the entry of a queue to receive from. For a topic it returns ErrTopicReceive, which names what to receive from instead.
func (d *Directory) Readable(ctx context.Context, name string) (QueueEntry, error) {
	e, err := d.QueueEntry(ctx, name)
	if err != nil || e.Settings.Topic == nil {
		return e, err
	}
	subs := d.Now().Topics.Subscriptions(name)
	if len(subs) == 0 {
		return e, broker.ErrTopicReceive.With("%s is a topic without subscriptions: define one, and receive from that", name)
	}
	var names []string
	for i := range subs[:min(len(subs), 3)] {
		names = append(names, subs[i].Name)
	}
	return e, broker.ErrTopicReceive.With("%s is a topic: receive from one of its %d subscriptions, such as %s", name, len(subs), strings.Join(names, ", "))
}

// Sendable returns the entry of a queue or topic to send to. For a subscription it returns ErrSubscriptionSend. The caller must not
// change the entry.
func (d *Directory) Sendable(ctx context.Context, name string) (*QueueEntry, error) {
	e, err := d.sharedEntry(ctx, name)
	if err == nil && e.Settings.Subscription != nil {
		topic, _, _ := broker.SplitSubscription(name)
		err = broker.ErrSubscriptionSend.With("%s gets what its topic gets, by its rules: send to %s", e.Settings.Name, topic)
	}
	return e, err
}
