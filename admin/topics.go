package admin

import (
	"context"
	"math"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
)

// Topics returns all topics, sorted by name.
func (a *Admin) Topics(ctx context.Context) ([]api.Topic, error) {
	return a.TopicsAfter(ctx, "", math.MaxInt)
}

// TopicsAfter is Topics for the first most whose names follow after.
func (a *Admin) TopicsAfter(ctx context.Context, after string, most int) ([]api.Topic, error) {
	if err := mayList(ctx); err != nil {
		return nil, err
	}
	names, subscriptions, err := a.topicNames(ctx)
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return name <= after })
	names = names[:min(len(names), most)]
	topics := make([]api.Topic, len(names))
	for i, name := range names {
		q, err := a.broker.Queue(ctx, name)
		if err != nil {
			return nil, err
		}
		topics[i] = convert.Topic(&q, subscriptions[name])
	}
	return topics, nil
}

// Topic returns one topic.
func (a *Admin) Topic(ctx context.Context, name string) (api.Topic, error) {
	if err := mayRead(ctx, name); err != nil {
		return api.Topic{}, err
	}
	q, err := a.broker.Queue(ctx, name)
	if err != nil {
		return api.Topic{}, err
	}
	if q.Topic == nil {
		return api.Topic{}, broker.ErrUnknownEntity.With("%q is not a topic", name).WithHint(": see parley topic list")
	}
	_, subscriptions, err := a.topicNames(ctx)
	return convert.Topic(&q, subscriptions[q.Name]), err
}

// topicNames returns the names of all topics, and of each topic's subscriptions.
func (a *Admin) topicNames(ctx context.Context) (names []string, subscriptions map[string][]string, err error) {
	defs, err := a.broker.Defined(ctx)
	subscriptions = map[string][]string{}
	for _, q := range defs.Queues {
		if q.Topic != nil && principal(ctx).InScope(q.Name) {
			names = append(names, q.Name)
		}
		if topic, name, ok := broker.SplitSubscription(q.Name); ok {
			subscriptions[topic] = append(subscriptions[topic], name)
		}
	}
	return names, subscriptions, err
}
