package cli

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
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

func (g topicCommands) listRules() *cobra.Command {
	return &cobra.Command{
		Use:   "list SUBSCRIPTION",
		Short: "List the rules of a subscription",
		Args:  exactly("SUBSCRIPTION"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			rules, err := c.Admin.Rules(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			p := g.out.rows(cmd, "NAME", "FILTER", "ACTION")
			for _, r := range rules {
				p.row(r, r.Rule, r.Filter, r.Action)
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
			r, err := c.Admin.Rule(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			return g.out.object(cmd, r, "name", r.Rule, "filter", r.Filter, "action", r.Action)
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
			if err := setProperties(&out, m.props); err != nil {
				return err
			}
			return broker.CheckOutgoing(&out, broker.GreatestMessageSize)
		},
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			verdicts, err := c.Admin.TestRules(cmd.Context(), args[0], out)
			if err != nil {
				return err
			}
			return g.printVerdicts(cmd, verdicts)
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

func (g topicCommands) printVerdicts(cmd *cobra.Command, verdicts []api.RuleVerdict) error {
	p := g.out.rows(cmd)
	for _, v := range verdicts {
		if p.json {
			p.row(v)
			continue
		}
		if err := printf(cmd.OutOrStdout(), "%s: %s\n", v.Rule.Rule, v.Result); err != nil {
			return err
		}
		for line := range strings.Lines(v.Explanation) {
			if err := printf(cmd.OutOrStdout(), "  %s\n", strings.TrimSuffix(line, "\n")); err != nil {
				return err
			}
		}
	}
	if len(verdicts) == 0 && !p.json {
		return printf(cmd.OutOrStdout(), "no rules: no message matches\n")
	}
	return p.flush()
}
