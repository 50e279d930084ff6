package broker

import (
	"cmp"
	"fmt"
	"strings"
)

// Topic is what makes a queue a topic (EN-1). Its settings are those of a queue without readers: DefaultTTL, MaxMessageSize, MaxSize, Durable and those about duplicates. Each message sent
// to it is copied to every matching subscription. Scheduled messages wait at the topic until they are due.
type Topic struct {
	// Unrouted names the subscription, without rules, that gets the messages that match no other one (BT-9). If it is "", they are
	// counted and dropped.
	Unrouted string `json:",omitempty"`
	// FilterDialect is "" for Parley's own evaluation of rules, or model.DialectAzure.
	FilterDialect string `json:",omitempty"`
}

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

// defaultRule is the name of the rule that a subscription has when it states none. It selects every message (RU-1).
const defaultRule = "$Default"

// DefaultTopic returns the default settings of a topic.
func DefaultTopic(name string) QueueSettings {
	q := DefaultQueue(name, false)
	q.Topic = &Topic{}
	return q
}

// DefaultSubscription returns the default settings of a subscription, with which it gets every message.
func DefaultSubscription(topic, name string) QueueSettings {
	q := DefaultQueue(FormatSubscriptionPath(topic, name), false)
	q.Subscription = &Subscription{Rules: []Rule{{Name: defaultRule}}}
	return q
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
	text := cmp.Or(r.SQL, "every message")
	if len(r.Correlation) > 0 {
		var parts []string
		for _, p := range r.Correlation {
			parts = append(parts, RuleParameter{RuleProperty: p}.String())
		}
		text = "correlation {" + strings.Join(parts, ", ") + "}"
	}
	if r.Action != "" {
		text += "; action " + r.Action
	}
	for _, p := range r.Parameters {
		text += "; @" + p.String()
	}
	return text
}
