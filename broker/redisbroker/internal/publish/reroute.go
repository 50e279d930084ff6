package publish

import (
	"context"
	"maps"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model/filter"
)

// FailedInRule reports whether m became a dead letter of queue because one of that subscription's rules failed on it.
func FailedInRule(queue string, m *broker.Message) bool {
	if _, _, isSubscription := broker.SplitSubscription(queue); !isSubscription || m.Dead == nil || m.Dead.Source != queue {
		return false
	}
	return m.Dead.Reason == filter.FilterException || m.Dead.Reason == filter.RuleActionException || m.Dead.Reason == headerSizeExceeded
}

// Reroute evaluates the current version of the rule that failed on the dead letter m, whose body may be missing. If that rule is gone, the first
// copy that the subscription's rules make counts. It returns the header that an action gives the message, as owner|ttl|id|type|properties without
// the system's properties, or "" if the message stays as it is. It returns an error if the rule still fails, or does not match.
func (p *Publisher) Reroute(ctx context.Context, queue string, m *broker.Message) (header string, err error) {
	one := Message{Outgoing: outgoing(m)}
	if m.Body == nil {
		one.omitted = m.Omitted
	}
	_, header, err = p.reroute(ctx, queue, m, &one)
	return header, err
}

// RerouteEdited is Reroute for the message that replaces the dead letter. It also returns that message as the action leaves it.
func (p *Publisher) RerouteEdited(ctx context.Context, queue string, dead *broker.Message, edited broker.Outgoing) (broker.Outgoing, string, error) {
	return p.reroute(ctx, queue, dead, &Message{Outgoing: edited})
}

func (p *Publisher) reroute(ctx context.Context, queue string, dead *broker.Message, one *Message) (out broker.Outgoing, header string, err error) {
	topicName, name, _ := broker.SplitSubscription(queue)
	t, err := p.topic(ctx, topicName)
	if err != nil {
		return out, "", err
	}
	i := slices.IndexFunc(t.subs, func(s subscription) bool { return s.name == name })
	if i < 0 {
		return out, "", broker.ErrUnknownEntity.With("there is no subscription %q any more", queue)
	}
	one.at, one.number, one.ref, one.TTL = dead.EnqueuedAt, dead.SequenceNumber, "dead letter", dead.Dead.TTL
	stays := func(why string) error {
		return broker.ErrNoSubscription.With("dead letter %d of %s stays where it is, since %s", dead.SequenceNumber, broker.FormatDeadLetterPath(queue), why).
			WithHint(": change the rule, or edit or delete the dead letter")
	}
	copies, refused := filter.Route(failedRule(t.subs[i].rules, dead.Dead.Description), t.seenByRules(one))
	switch {
	case len(copies) == 0 && len(refused) > 0:
		return out, "", stays("rule " + refused[0].Rule + " fails on it: " + refused[0].Failure.Description)
	case len(copies) == 0:
		return out, "", stays("its rule does not match it")
	case copies[0].Rule == "":
		return one.Outgoing, "", nil
	}
	if out, err = t.applied(one, copies[0].Message); err != nil {
		return out, "", stays("the action of rule " + copies[0].Rule + " fails on it: " + err.Error())
	}
	f := t.form(one, &out, "")
	out.Properties = maps.Clone(out.Properties)
	maps.DeleteFunc(out.Properties, func(name, _ string) bool { return strings.HasPrefix(name, "parley.") })
	return out, f.owner + "|" + f.ttl + "|" + record.RestOf(&out, out.MessageID), nil
}

// failedRule returns the rule that a dead letter's description names, or else all rules. The others have had the message already.
func failedRule(rules []filter.Rule, description string) []filter.Rule {
	for i := range rules {
		if strings.HasPrefix(description, ruleFailure(rules[i].Name, "")) {
			return rules[i : i+1]
		}
	}
	return rules
}

// ruleFailure is the description of a dead letter that a rule made.
func ruleFailure(rule, why string) string { return "rule " + rule + ": " + why }
