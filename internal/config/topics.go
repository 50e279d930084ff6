package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/filter"
	"parley/internal/text/near"
)

func (c *checker) topics() {
	for i := range c.f.Topics {
		t := &c.f.Topics[i]
		c.entryName("topics", i, t.Name, model.CheckQueueName)
		if slices.ContainsFunc(c.f.Queues, func(q Queue) bool { return q.Name == t.Name }) {
			c.bad(fmt.Sprintf("%q is a queue and a topic; give one of them another name", t.Name), "topics", i, "name")
		}
		c.messageSize(t.MaxMessageSize, "topics", i, "max_message_size")
		c.oneOf(t.FilterDialect, []string{"parley", model.DialectAzure}, "topics", i, "filter_dialect")
		all := t.settings()
		c.flowControl(&all[0], "topics", i)
		c.refuse(model.CheckQueueSettings(&all[0]), "topics", i)
		subs := map[string]bool{}
		for j := range t.Subscriptions {
			at := []any{"topics", i, "subscriptions", j}
			c.subscription(t, &t.Subscriptions[j], &all[1+j], subs, at)
		}
		if t.Unrouted != "" && !subs[t.Unrouted] {
			c.bad(fmt.Sprintf("unrouted names the subscription %q, which the topic does not have", t.Unrouted), "topics", i, "unrouted")
		}
	}
}

// subscription checks one subscription of a topic; seen are those before it.
func (c *checker) subscription(t *Topic, s *Subscription, filled *broker.QueueSettings, seen map[string]bool, at []any) {
	to := func(path ...any) []any { return slices.Concat(at, path) }
	if s.Name == "" {
		c.bad("subscription: name is missing", at...)
		return
	}
	c.refuse(model.CheckSubscriptionName(s.Name), to("name")...)
	if seen[s.Name] {
		c.bad(fmt.Sprintf("subscription %q is defined twice", s.Name), to("name")...)
	}
	seen[s.Name] = true
	if s.MaxMessageSize != nil {
		c.bad("max_message_size is a setting of the topic: subscriptions inherit it", to("max_message_size")...)
	}
	if s.Name == t.Unrouted && len(s.Rules) > 0 {
		c.bad(fmt.Sprintf("subscription %q receives the unrouted messages, so it cannot have rules", s.Name), to("rules")...)
	}
	for k, stated := range s.Rules {
		c.rule(stated, filled.Subscription.Rules[k], to("rules", k))
	}
	c.settings(&s.Queue, filled, at...)
}

// rule rejects a rule that does not compile or cannot do what it says, at the offending key.
func (c *checker) rule(stated Rule, r broker.Rule, at []any) {
	compiled, err := filter.Compile(r)
	if err == nil {
		c.ruleMeaning(stated, r, at)
		c.ruleFindings(r.Name, compiled.Filter.Lint(), append(at, "sql"))
		if compiled.Action != nil {
			c.ruleFindings(r.Name, compiled.Action.Lint(), append(at, "action"))
		}
		return
	}
	key := "sql"
	if stated.Correlation != nil {
		key = "correlation"
	}
	if parameters, bad := filter.Parameters(r.Parameters); bad != nil {
		key = "parameters"
	} else if r.Action != "" {
		if _, bad := filter.CompileAction(r.Action, parameters); bad != nil {
			key = "action"
		}
	}
	if filter.CheckName(r.Name) != nil {
		key = "name"
	}
	c.refuse(fmt.Errorf("rule %q: %w", r.Name, err), append(at, key)...)
}

// ruleMeaning rejects a condition that selects other messages than it seems to.
func (c *checker) ruleMeaning(stated Rule, r broker.Rule, at []any) {
	for _, key := range []string{"sql", "correlation"} {
		if path := append(at, key); c.f.node(path) != nil && r.SQL == "" && len(r.Correlation) == 0 {
			c.bad(fmt.Sprintf("rule %q: %s is empty, so the rule would select every message; write a condition, or remove the key if that is intended", r.Name, key), path...)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(stated.Correlation)) {
		path, value := append(at, "correlation", name), stated.Correlation[name]
		n := c.f.node(path)
		if n == nil || value.Type != broker.PropertyText || c.f.isLiteral(path) {
			continue
		}
		n = unaliased(n)
		if n.Tag != "!!str" || isBareTimestamp(n) {
			c.bad(fmt.Sprintf("rule %q: %s would be compared with the string %q; put it in quotes, or write true, false, a decimal number or a full timestamp",
				r.Name, name, value.Text), path...)
		}
	}
}

func (c *checker) ruleFindings(rule string, findings []filter.Finding, at []any) {
	for _, found := range findings {
		if names := filter.SystemNames(); found.Unknown != "" {
			found.Text += "; " + near.Hint(found.Unknown, names, "the system properties are "+strings.Join(names, ", "))
		}
		c.bad(fmt.Sprintf("rule %q: %s", rule, found.Text), at...)
	}
}

// settings are those of the topic and of its subscriptions, every default
// filled in.
func (t *Topic) settings() []broker.QueueSettings {
	q := broker.DefaultTopic(t.Name)
	q.Topic.Unrouted, q.Compression = t.Unrouted, compression(t.Compression)
	if t.FilterDialect == model.DialectAzure {
		q.Topic.FilterDialect = t.FilterDialect
	}
	set(&q.MaxMessageSize, t.MaxMessageSize)
	q.MaxSize = int(orZero(t.MaxSize))
	set(&q.DefaultTTL, t.DefaultTTL)
	setDurable(&q, t.Durable)
	setSwitch(&q.ValidateMessages, t.ValidateMessages)
	setSwitch(&q.DetectDuplicates, t.DetectDuplicates)
	set(&q.DuplicateWindow, t.DuplicateWindow)
	all := []broker.QueueSettings{q}
	for i := range t.Subscriptions {
		all = append(all, t.Subscriptions[i].settings(t, q.MaxMessageSize))
	}
	return all
}

// settings returns the subscription's settings. It shadows the method of the embedded Queue.
func (s *Subscription) settings(t *Topic, size int) broker.QueueSettings {
	q := s.Queue.settings(false)
	usual := broker.DefaultSubscription(t.Name, s.Name)
	q.Name, q.Subscription, q.MaxMessageSize = usual.Name, usual.Subscription, size
	if s.Rules != nil || s.Name == t.Unrouted {
		q.Subscription.Rules = make([]broker.Rule, len(s.Rules))
		for i, r := range s.Rules {
			q.Subscription.Rules[i] = r.rule()
		}
	}
	if s.FilterErrors != nil {
		q.Subscription.DropFailures = !bool(*s.FilterErrors)
	}
	return q
}

// rule converts r to a broker.Rule.
func (r Rule) rule() broker.Rule {
	out := broker.Rule{Name: r.Name, SQL: strings.TrimSpace(r.SQL), Action: strings.TrimSpace(r.Action)}
	for _, name := range slices.Sorted(maps.Keys(r.Correlation)) {
		out.Correlation = append(out.Correlation, broker.RuleProperty{Name: name, Value: r.Correlation[name].Text, Type: r.Correlation[name].Type})
	}
	for _, name := range slices.Sorted(maps.Keys(r.Parameters)) {
		p := r.Parameters[name]
		value := broker.RuleProperty{Name: strings.TrimPrefix(name, "@"), Value: p.Text, Type: p.Type}
		out.Parameters = append(out.Parameters, broker.RuleParameter{RuleProperty: value, IsDuration: p.IsDuration, IsTimestamp: p.IsTimestamp})
	}
	return out
}

// isTopic reports whether the file defines a topic of that name.
func (f *File) isTopic(name string) bool {
	return slices.ContainsFunc(f.Topics, func(t Topic) bool { return t.Name == name })
}

// QueueNames returns the entities in the file that a plugin can read from: queue names and subscription paths.
func (f *File) QueueNames() []string {
	var names []string
	for _, q := range f.Queues {
		names = append(names, q.Name)
	}
	for _, t := range f.Topics {
		for _, s := range t.Subscriptions {
			names = append(names, broker.FormatSubscriptionPath(t.Name, s.Name))
		}
	}
	return names
}
