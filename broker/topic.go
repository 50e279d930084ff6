package broker

import (
	"errors"
	"fmt"
	"strings"
)

// Topic is what makes a queue a topic (EN-1). Its settings are those of a queue without readers: DefaultTTL, MaxMessageSize, MaxSize, Durable and those about duplicates. Each message sent
// to it is copied to every matching subscription. Scheduled messages wait at the topic until they are due.
type Topic struct {
	// Unrouted names the subscription, without rules, that gets the messages that match no other one (BT-9). If it is "", they are
	// counted and dropped.
	Unrouted string `json:",omitempty"`
	// FilterDialect is "" for Parley's own evaluation of rules, or DialectAzure.
	FilterDialect string `json:",omitempty"`
}

// DialectAzure evaluates filters as Azure Service Bus was observed to, where that differs from its documentation.
const DialectAzure = "azure"

// Subscription is what makes a queue a subscription of a topic. Its name is FormatSubscriptionPath; nobody sends to it.
type Subscription struct {
	Rules []Rule // select its messages; sorted by name. With no rules it gets nothing
	// DropFailures skips messages on which a rule's evaluation fails. Otherwise they become dead letters of the subscription (RU-17).
	DropFailures bool `json:",omitempty"`
}

// Rule says which messages a subscription gets, and what is changed in their copies. docs/reference/filters.md has the language.
type Rule struct {
	Name        string
	SQL         string          `json:",omitempty"` // a condition
	Correlation []RuleProperty  `json:",omitempty"` // values that must all match. With neither this nor SQL, the rule selects every message
	Action      string          `json:",omitempty"` // SET and REMOVE, in the copy alone; "" changes nothing
	Parameters  []RuleParameter `json:",omitempty"` // values of the @names in SQL and Action
}

// RuleParameter is the value of an @name. Name is without the @.
type RuleParameter struct {
	RuleProperty
	IsDuration bool `json:",omitempty"` // Value is a duration as Go writes it; no property has that type
	// IsTimestamp marks a text such as 2030-01-01 00:00:00Z. It is a time beside a time or a duration, and otherwise still a string.
	IsTimestamp bool `json:",omitempty"`
}

// String is the name and the value as the config file has them.
func (p RuleParameter) String() string {
	if p.Type == PropertyText && !p.IsDuration && !p.IsTimestamp {
		return fmt.Sprintf("%s: %q", p.Name, p.Value)
	}
	if p.Type == PropertyFloat && !strings.ContainsAny(p.Value, ".eE") {
		return p.Name + ": " + p.Value + ".0" // or a change of type would not show in a plan
	}
	return p.Name + ": " + p.Value
}

// RuleProperty is one value that a message must have.
type RuleProperty struct {
	Name  string // as filters write it: a property of the sender's, or sys.Subject
	Value string // in the form of PropertyOf
	Type  PropertyType
}

// DefaultRule is the name of the rule that a subscription has when it states none. It selects every message (RU-1).
const DefaultRule = "$Default"

// MaxSubscriptions is how many subscriptions a topic may have (RU-6).
const MaxSubscriptions = 2000

// DefaultTopic returns the default settings of a topic.
func DefaultTopic(name string) QueueSettings {
	q := DefaultQueue(name, false)
	q.Topic = &Topic{}
	return q
}

// DefaultSubscription returns the default settings of a subscription, with which it gets every message.
func DefaultSubscription(topic, name string) QueueSettings {
	q := DefaultQueue(FormatSubscriptionPath(topic, name), false)
	q.Subscription = &Subscription{Rules: []Rule{{Name: DefaultRule}}}
	return q
}

// checkTopic returns what is wrong with q as a topic or a subscription, or as neither.
func checkTopic(q *QueueSettings) error {
	topic, name, is := SplitSubscription(q.Name)
	switch {
	case is != (q.Subscription != nil):
		return ErrInvalid.With("queue %q: a subscription has the name of its topic, /Subscriptions/ and its own, and only a subscription has rules", q.Name)
	case is && q.Topic != nil:
		return ErrInvalid.With("%q cannot be a topic and a subscription", q.Name)
	case is && q.DetectDuplicates:
		return ErrInvalid.With("subscription %q: requires_duplicate_detection is a setting of its topic (DD-4)", q.Name)
	case is && q.ValidateMessages:
		return ErrInvalid.With("subscription %q: set validate_messages on its topic", q.Name)
	case is:
		return errors.Join(CheckQueueName(topic), CheckSubscriptionName(name), uniqueRules(q))
	case q.Topic == nil:
		return CheckQueueName(q.Name)
	}
	errs := []error{CheckQueueName(q.Name)}
	plain := DefaultTopic(q.Name)
	plain.DefaultTTL, plain.MaxMessageSize, plain.Durable, plain.SkipReplicas = q.DefaultTTL, q.MaxMessageSize, q.Durable, q.SkipReplicas
	plain.DetectDuplicates, plain.DuplicateWindow = q.DetectDuplicates, q.DuplicateWindow
	plain.ValidateMessages, plain.Compression, plain.MaxSize = q.ValidateMessages, q.Compression, q.MaxSize
	if q.OnDeadLetter == "continue" { // the default of earlier releases, which stored topics have
		plain.OnDeadLetter = q.OnDeadLetter
	}
	plain.RateLimit, plain.Fairness = q.RateLimit, q.Fairness // rejected by their own checks
	if diff := Altered(plain, bare(*q)); diff != "" {
		errs = append(errs, ErrInvalid.With("topic %q: nobody receives from it, so it has no such setting: %s; give it to the subscriptions", q.Name, diff))
	}
	if d := q.Topic.FilterDialect; d != "" && d != DialectAzure {
		errs = append(errs, ErrInvalid.With("topic %q: unknown filter dialect %q; use %s, or leave it out", q.Name, d, DialectAzure))
	}
	if q.Topic.Unrouted != "" {
		errs = append(errs, CheckSubscriptionName(q.Topic.Unrouted))
	}
	return errors.Join(errs...)
}

// bare returns q without its topic-only settings.
func bare(q QueueSettings) QueueSettings {
	q.Topic = &Topic{}
	return q
}

func uniqueRules(q *QueueSettings) error {
	seen := map[string]bool{}
	for _, r := range q.Subscription.Rules {
		if key := strings.ToLower(r.Name); seen[key] {
			return ErrInvalid.With("subscription %q: the rule %q is defined twice; names of rules are the same in any case", q.Name, r.Name)
		} else {
			seen[key] = true
		}
	}
	return nil
}

// CheckTopics validates topics, subscriptions and services against each other. The arguments must be the complete resulting set.
func CheckTopics(queues []QueueSettings, services []Service) error {
	there, count := map[string]*QueueSettings{}, map[string]int{}
	for i := range queues {
		there[queues[i].Name] = &queues[i]
		if topic, _, ok := SplitSubscription(queues[i].Name); ok {
			count[topic]++
		}
	}
	var errs []error
	for i := range queues {
		q := &queues[i]
		topic, name, is := SplitSubscription(q.Name)
		if t := there[topic]; is && t != nil && t.Topic == nil {
			errs = append(errs, ErrInvalid.With("%q is a queue and no topic: it cannot have the subscription %q", topic, name))
		}
		if n := count[q.Name]; n > MaxSubscriptions {
			errs = append(errs, ErrInvalid.With("topic %q has %d subscriptions, at most %d are allowed", q.Name, n, MaxSubscriptions))
		}
		if q.Topic != nil && q.Topic.Unrouted != "" {
			errs = append(errs, checkUnrouted(q, there[FormatSubscriptionPath(q.Name, q.Topic.Unrouted)]))
		}
	}
	for _, s := range services {
		if q := there[s.Queue]; q != nil && (q.Topic != nil || q.Subscription != nil) {
			errs = append(errs, ErrInvalid.With("service %q: dialogs need a queue, and %q is a topic or a subscription", s.Name, s.Queue))
		}
	}
	return errors.Join(errs...)
}

// checkUnrouted validates s, the topic's catch-all subscription (Topic.Unrouted); s is nil if it does not exist.
func checkUnrouted(topic, s *QueueSettings) error {
	switch name := topic.Topic.Unrouted; {
	case s == nil:
		return ErrInvalid.With("topic %q: unrouted names the subscription %q, which it does not have", topic.Name, name)
	case s.Subscription != nil && len(s.Subscription.Rules) > 0:
		return ErrInvalid.With("topic %q: the subscription %q gets what no other one gets (unrouted), so it cannot have rules of its own: state rules: []", topic.Name, name)
	}
	return nil
}

// words returns the settings of a topic or subscription as config file keys and values.
func (t *Topic) words() []Setting {
	return []Setting{{"topic", "on"}, {"unrouted", t.Unrouted}, {"filter_dialect", t.FilterDialect}}
}

func (s *Subscription) words() []Setting {
	w := []Setting{{"dead_lettering_on_filter_errors", OnOff(!s.DropFailures)}}
	for _, r := range s.Rules {
		w = append(w, Setting{"rules." + r.Name, r.String()})
	}
	return w
}

// String is the rule without its name, as people read it.
func (r Rule) String() string {
	text := r.SQL
	if len(r.Correlation) > 0 {
		var parts []string
		for _, p := range r.Correlation {
			parts = append(parts, RuleParameter{RuleProperty: p}.String())
		}
		text = "correlation {" + strings.Join(parts, ", ") + "}"
	}
	if text == "" {
		text = "every message"
	}
	if r.Action != "" {
		text += "; action " + r.Action
	}
	for _, p := range r.Parameters {
		text += "; @" + p.String()
	}
	return text
}
