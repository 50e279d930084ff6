package cli

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/broker/filter"
	"parley/broker/near"
	"parley/internal/english"
)

// rule is the group "rule".
func (g topicCommands) rule() *cobra.Command {
	return group("rule", "Inspect and test subscription rules", g.listRules(), g.showRule(), g.testRules())
}

// rulePairs are the rules of a subscription for people; none for a queue.
func rulePairs(q *broker.QueueInfo) (pairs []any) {
	if q.Subscription == nil {
		return nil
	}
	if len(q.Subscription.Rules) == 0 {
		return []any{"rules", "none: it receives only unrouted messages, if the topic sends them here"}
	}
	for _, r := range q.Subscription.Rules {
		pairs = append(pairs, "rule "+r.Name, r.String())
	}
	if q.Subscription.DropFailures {
		pairs = append(pairs, "filter errors", english.Plural(q.FilterErrors, "message")+", not dead-lettered")
	}
	return pairs
}

// subscribed is a subscription with its rules.
func subscribed(ctx context.Context, c *connection, path string) (*broker.QueueSettings, error) {
	defs, err := c.admin.Defined(ctx)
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
	return nil, broker.ErrUnknownEntity.With("there is no subscription %q in namespace %q; %s", path, c.opt.namespace,
		near.Hint(path, names, "its path is TOPIC/Subscriptions/NAME: see parley subscription list"))
}

func (g topicCommands) listRules() *cobra.Command {
	return &cobra.Command{
		Use:   "list SUBSCRIPTION",
		Short: "List the rules of a subscription",
		Args:  exactly("SUBSCRIPTION"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			q, err := subscribed(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "NAME", "FILTER", "ACTION")
			for _, r := range q.Subscription.Rules {
				p.row(api.NewRule(r), r.Name, api.FilterText(r), r.Action)
			}
			return p.end("no rules: no message matches")
		}),
	}
}

func (g topicCommands) showRule() *cobra.Command {
	return &cobra.Command{
		Use:   "show SUBSCRIPTION RULE",
		Short: "Show one rule of a subscription",
		Args:  exactly("SUBSCRIPTION", "RULE"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			q, err := subscribed(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			var names []string
			for _, r := range q.Subscription.Rules {
				if strings.EqualFold(r.Name, args[1]) {
					return g.out.object(cmd, api.NewRule(r), "name", r.Name, "filter", api.FilterText(r), "action", r.Action)
				}
				names = append(names, r.Name)
			}
			return broker.ErrUnknownEntity.With("%s has no rule %q; %s", q.Name, args[1], near.Hint(args[1], names, "parley rule list shows those there are"))
		}),
	}
}

// testRules shows every rule a message that is sent to nobody.
func (g topicCommands) testRules() *cobra.Command {
	var m outgoing
	var out broker.Outgoing
	cmd := &cobra.Command{
		Use:   "test SUBSCRIPTION",
		Short: "Evaluate a subscription's rules against a message, without sending it",
		Long: `Evaluate a subscription's rules against a message, without sending it. Specify properties as for send. Shows the result
of each part of each filter, with the values and types that it compared.`,
		Args: exactly("SUBSCRIPTION"),
		PreRunE: func(*cobra.Command, []string) error {
			out = broker.Outgoing{MessageID: m.id, SessionID: m.session, TTL: m.ttl, StandardProperties: m.standard}
			for _, p := range m.props {
				if err := setProperty(&out, p); err != nil {
					return err
				}
			}
			return broker.CheckOutgoing(&out, broker.GreatestMessageSize)
		},
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			q, err := subscribed(cmd.Context(), c, args[0])
			if err != nil {
				return err
			}
			topic, _, _ := broker.SplitSubscription(q.Name)
			now, err := c.admin.Queue(cmd.Context(), topic)
			if err != nil {
				return err
			}
			seen := filter.Sent(&out, now.At)
			if now.Topic != nil && now.Topic.FilterDialect == broker.DialectAzure {
				seen.UseAzureDialect(1) // it is not sent, so it has no number of its own
			}
			return g.explain(cmd, q, seen)
		}),
	}
	f := cmd.Flags()
	f.StringArrayVar(&m.props, "prop", nil, "a property, as for send: key=text, key:=9, key:=true, or key:=@2026-11-30T00:00:00Z")
	standardFlags(cmd, &m.standard)
	f.StringVar(&m.id, "id", "", "message id")
	f.StringVar(&m.session, "session", "", "session id")
	f.Var(span{&m.ttl}, "ttl", "time to live")
	return cmd
}

// explain prints what each rule says of a message.
func (g topicCommands) explain(cmd *cobra.Command, q *broker.QueueSettings, m *filter.Message) error {
	p := g.out.rows(cmd)
	for _, r := range q.Subscription.Rules {
		v, err := judged(q, r, m)
		if err != nil {
			return err
		}
		if p.json {
			p.row(v)
			continue
		}
		if err := printf(cmd.OutOrStdout(), "%s: %s\n", r.Name, v.Result); err != nil {
			return err
		}
		for line := range strings.Lines(v.Explanation) {
			if err := printf(cmd.OutOrStdout(), "  %s\n", strings.TrimSuffix(line, "\n")); err != nil {
				return err
			}
		}
	}
	if len(q.Subscription.Rules) == 0 && !p.json {
		return printf(cmd.OutOrStdout(), "no rules: no message matches\n")
	}
	return p.flush()
}

// judged is what one rule makes of a message.
func judged(q *broker.QueueSettings, r broker.Rule, m *filter.Message) (api.RuleVerdict, error) {
	v := api.RuleVerdict{Rule: api.NewRule(r)}
	rule, err := filter.Compile(r)
	if err != nil {
		return v, err
	}
	verdict, failed := rule.Filter.Evaluate(m)
	v.Verdict, v.Explanation = verdict.String(), rule.Filter.Explain(m).String()
	copies, refused := filter.Route([]filter.Rule{rule}, m)
	switch {
	case len(refused) > 0 && q.Subscription.DropFailures:
		v.Result = "nothing, since it fails: " + refused[0].Failure.Error()
	case len(refused) > 0:
		v.Result = "a dead letter: " + refused[0].Failure.Error()
	case len(copies) == 0:
		v.Result = "nothing"
	case rule.Action == nil:
		v.Result = "a copy, which it shares with other rules that have no action"
	default:
		var props []string
		for name, value := range copies[0].Message.All() {
			props = append(props, name+" = "+value.String())
		}
		v.Result = fmt.Sprintf("a copy of its own, with %s", cmp.Or(strings.Join(props, ", "), "no properties"))
	}
	if failed != nil {
		v.Verdict = "error"
	}
	return v, nil
}
