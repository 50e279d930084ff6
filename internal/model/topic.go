package model

import (
	"errors"
	"strings"

	"parley/broker"
)

// DialectAzure evaluates filters as Azure Service Bus was observed to, where that differs from its documentation.
const DialectAzure = "azure"

// MaxSubscriptions is how many subscriptions a topic may have (RU-6).
const MaxSubscriptions = 2000

// checkTopic returns what is wrong with q as a topic or a subscription, or as neither.
func checkTopic(q *broker.QueueSettings) error {
	topic, name, is := broker.SplitSubscription(q.Name)
	switch {
	case is != (q.Subscription != nil):
		return broker.ErrInvalid.With("queue %q: a subscription has the name of its topic, /Subscriptions/ and its own, and only a subscription has rules", q.Name)
	case is && q.Topic != nil:
		return broker.ErrInvalid.With("%q cannot be a topic and a subscription", q.Name)
	case is && q.DetectDuplicates:
		return broker.ErrInvalid.With("subscription %q: requires_duplicate_detection is a setting of its topic (DD-4)", q.Name)
	case is && q.ValidateMessages:
		return broker.ErrInvalid.With("subscription %q: set validate_messages on its topic", q.Name)
	case is:
		return errors.Join(CheckQueueName(topic), CheckSubscriptionName(name), uniqueRules(q))
	case q.Topic == nil:
		return CheckQueueName(q.Name)
	}
	errs := []error{CheckQueueName(q.Name)}
	plain := broker.DefaultTopic(q.Name)
	plain.DefaultTTL, plain.MaxMessageSize, plain.Durable, plain.SkipReplicas = q.DefaultTTL, q.MaxMessageSize, q.Durable, q.SkipReplicas
	plain.DetectDuplicates, plain.DuplicateWindow = q.DetectDuplicates, q.DuplicateWindow
	plain.ValidateMessages, plain.Compression, plain.MaxSize = q.ValidateMessages, q.Compression, q.MaxSize
	if q.OnDeadLetter == "continue" { // the default of earlier releases, which stored topics have
		plain.OnDeadLetter = q.OnDeadLetter
	}
	plain.RateLimit, plain.Fairness = q.RateLimit, q.Fairness // rejected by their own checks
	plain.Topic = q.Topic
	if diff := broker.Altered(plain, *q); diff != "" {
		errs = append(errs, broker.ErrInvalid.With("topic %q: nobody receives from it, so it has no such setting: %s; give it to the subscriptions", q.Name, diff))
	}
	if d := q.Topic.FilterDialect; d != "" && d != DialectAzure {
		errs = append(errs, broker.ErrInvalid.With("topic %q: unknown filter dialect %q; use %s, or leave it out", q.Name, d, DialectAzure))
	}
	if q.Topic.Unrouted != "" {
		errs = append(errs, CheckSubscriptionName(q.Topic.Unrouted))
	}
	return errors.Join(errs...)
}

func uniqueRules(q *broker.QueueSettings) error {
	seen := map[string]bool{}
	for _, r := range q.Subscription.Rules {
		key := strings.ToLower(r.Name)
		if seen[key] {
			return broker.ErrInvalid.With("subscription %q: the rule %q is defined twice; names of rules are the same in any case", q.Name, r.Name)
		}
		seen[key] = true
	}
	return nil
}

// CheckTopics validates topics, subscriptions and services against each other. The arguments must be the complete resulting set.
func CheckTopics(queues []broker.QueueSettings, services []broker.Service) error {
	there, count := map[string]*broker.QueueSettings{}, map[string]int{}
	for i := range queues {
		there[queues[i].Name] = &queues[i]
		if topic, _, ok := broker.SplitSubscription(queues[i].Name); ok {
			count[topic]++
		}
	}
	var errs []error
	for i := range queues {
		q := &queues[i]
		topic, name, is := broker.SplitSubscription(q.Name)
		if t := there[topic]; is && t != nil && t.Topic == nil {
			errs = append(errs, broker.ErrInvalid.With("%q is a queue and no topic: it cannot have the subscription %q", topic, name))
		}
		if n := count[q.Name]; n > MaxSubscriptions {
			errs = append(errs, broker.ErrInvalid.With("topic %q has %d subscriptions, at most %d are allowed", q.Name, n, MaxSubscriptions))
		}
		if q.Topic != nil && q.Topic.Unrouted != "" {
			errs = append(errs, checkUnrouted(q, there[broker.FormatSubscriptionPath(q.Name, q.Topic.Unrouted)]))
		}
	}
	for _, s := range services {
		if q := there[s.Queue]; q != nil && (q.Topic != nil || q.Subscription != nil) {
			errs = append(errs, broker.ErrInvalid.With("service %q: dialogs need a queue, and %q is a topic or a subscription", s.Name, s.Queue))
		}
	}
	return errors.Join(errs...)
}

// checkUnrouted validates s, the topic's catch-all subscription (Topic.Unrouted); s is nil if it does not exist.
func checkUnrouted(topic, s *broker.QueueSettings) error {
	switch name := topic.Topic.Unrouted; {
	case s == nil:
		return broker.ErrInvalid.With("topic %q: unrouted names the subscription %q, which it does not have", topic.Name, name)
	case s.Subscription != nil && len(s.Subscription.Rules) > 0:
		return broker.ErrInvalid.With("topic %q: the subscription %q gets what no other one gets (unrouted), so it cannot have rules of its own: state rules: []", topic.Name, name)
	}
	return nil
}
