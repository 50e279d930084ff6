package admin

import (
	"cmp"
	"context"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/model/filter"
	"parley/internal/text/near"
)

// Rules returns the rules of a subscription, given as TOPIC/Subscriptions/NAME.
func (a *Admin) Rules(ctx context.Context, subscription string) ([]api.Rule, error) {
	if err := mayRead(ctx, subscription); err != nil {
		return nil, err
	}
	q, err := a.subscription(ctx, subscription)
	if err != nil {
		return nil, err
	}
	return convert.All(q.Subscription.Rules, func(r *broker.Rule) api.Rule { return convert.Rule(*r) }), nil
}

// Rule returns one rule of a subscription. Rule names are case-insensitive.
func (a *Admin) Rule(ctx context.Context, subscription, name string) (api.Rule, error) {
	rules, err := a.Rules(ctx, subscription)
	if err != nil {
		return api.Rule{}, err
	}
	var names []string
	for _, r := range rules {
		if strings.EqualFold(r.Rule, name) {
			return r, nil
		}
		names = append(names, r.Rule)
	}
	return api.Rule{}, broker.ErrUnknownEntity.With("%s has no rule %q", broker.EntityName(subscription), name).WithHint("; %s", near.Hint(name, names, "parley rule list shows those there are"))
}

// TestRules evaluates each rule of a subscription against m, without sending it.
func (a *Admin) TestRules(ctx context.Context, subscription string, m api.Outgoing) ([]api.RuleVerdict, error) {
	if err := mayRead(ctx, subscription); err != nil {
		return nil, err
	}
	if err := model.CheckOutgoing(&m, model.GreatestMessageSize); err != nil {
		return nil, err
	}
	q, err := a.subscription(ctx, subscription)
	if err != nil {
		return nil, err
	}
	topicName, _, _ := broker.SplitSubscription(q.Name)
	topic, err := a.broker.Queue(ctx, topicName)
	if err != nil {
		return nil, err
	}
	sent := filter.Sent(&m, topic.At)
	if topic.Topic != nil && topic.Topic.FilterDialect == model.DialectAzure {
		sent.UseAzureDialect(1) // an unsent message has no sequence number
	}
	verdicts := make([]api.RuleVerdict, len(q.Subscription.Rules))
	for i, r := range q.Subscription.Rules {
		if verdicts[i], err = evaluateRule(r, sent, m.Body, q.Subscription.DropFailures); err != nil {
			return nil, err
		}
	}
	return verdicts, nil
}

func (a *Admin) subscription(ctx context.Context, path string) (*broker.QueueSettings, error) {
	defs, err := a.broker.Defined(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for i := range defs.Queues {
		q := &defs.Queues[i]
		if q.Subscription == nil {
			continue
		}
		if q.Name == broker.EntityName(path) {
			return q, nil
		}
		names = append(names, q.Name)
	}
	return nil, broker.ErrUnknownEntity.With("there is no subscription %q in namespace %q", path, a.client.Namespace()).WithHint("; %s",
		near.Hint(path, names, "its path is TOPIC/Subscriptions/NAME: see parley subscription list"))
}

func evaluateRule(r broker.Rule, m *filter.Message, body []byte, dropFailures bool) (api.RuleVerdict, error) {
	v := api.RuleVerdict{Rule: convert.Rule(r)}
	rule, err := filter.Compile(r)
	if err != nil {
		return v, err
	}
	m.SetBody(filter.BodyPathsOf(rule), func() ([]byte, error) { return body, nil })
	verdict, failed := rule.Filter.Evaluate(m)
	v.Verdict, v.Explanation = verdict.String(), rule.Filter.Explain(m).String()
	if failed != nil {
		v.Verdict = "error"
	}
	copies, failures := filter.Route([]filter.Rule{rule}, m)
	v.MakesCopy, v.MakesDeadLetter = len(copies) > 0 && len(failures) == 0, len(failures) > 0 && !dropFailures
	switch {
	case len(failures) > 0 && dropFailures:
		v.Result = "nothing, since it fails: " + failures[0].Failure.Error()
	case len(failures) > 0:
		v.Result = "a dead letter: " + failures[0].Failure.Error()
	case len(copies) == 0:
		v.Result = "nothing"
	case rule.Action == nil:
		v.Result = "a copy, which it shares with other rules that have no action"
	default:
		var properties []string
		for name, value := range copies[0].Message.All() {
			properties = append(properties, name+" = "+value.String())
		}
		v.Result = "a copy of its own, with " + cmp.Or(strings.Join(properties, ", "), "no properties")
	}
	return v, nil
}
