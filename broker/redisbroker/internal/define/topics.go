package define

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/model"
	"parley/internal/model/filter"
)

// checkRules rejects subscription rules that do not compile, with the position of the error.
func checkRules(q *broker.QueueSettings) error {
	if q.Subscription == nil {
		return nil
	}
	var errs []error
	for _, r := range q.Subscription.Rules {
		if _, err := filter.Compile(r); err != nil {
			errs = append(errs, broker.ErrInvalid.With("subscription %q, rule %q: %v", q.Name, r.Name, err))
		}
	}
	return errors.Join(errs...)
}

// checkTopics validates the resulting topics against their subscriptions and the services, if the plan changes any of them.
func (p *plan) checkTopics() error {
	about := false
	var services []broker.Service
	for _, d := range p.named {
		switch d := d.(type) {
		case broker.QueueSettings:
			about = about || d.Topic != nil || d.Subscription != nil
		case broker.Service:
			services = append(services, d)
		}
	}
	if !about && len(services) == 0 {
		return nil
	}
	queues := slices.SortedFunc(maps.Values(p.queues()), func(a, b broker.QueueSettings) int { return strings.Compare(a.Name, b.Name) })
	slices.SortFunc(services, func(a, b broker.Service) int { return strings.Compare(a.Name, b.Name) })
	return model.CheckTopics(queues, services)
}

// topicsLast orders sorted queue names with each topic after its subscriptions, because messages are routed by a topic's new rules as soon as it has their
// version.
func topicsLast(known *catalog.Known, names []string) []string {
	topics := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !known.Topics.Is(name) })
	return append(slices.DeleteFunc(names, known.Topics.Is), topics...)
}

// ofTopic returns the extra meta fields of a topic. It starts asleep, so that a message that has to wait there triggers a notification.
func ofTopic(known *catalog.Known, topic *broker.QueueSettings) []any {
	return []any{"rules", catalog.RulesVersion(topic, known.Topics.Subscriptions(topic.Name)), "asleep", "1"}
}
