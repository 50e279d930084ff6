package topiccmd

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
)

func (g commands) listRules() *cobra.Command {
	return &cobra.Command{
		Use:   "list SUBSCRIPTION",
		Short: "List the rules of a subscription",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			rules, err := c.Admin.Rules(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "NAME", "FILTER", "ACTION")
			for _, r := range rules {
				p.Row(r, r.Rule, r.Filter, r.Action)
			}
			return p.End("no rules: no message matches")
		}),
	}
}

func (g commands) showRule() *cobra.Command {
	return &cobra.Command{
		Use:   "show SUBSCRIPTION RULE",
		Short: "Show one rule of a subscription",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			r, err := c.Admin.Rule(cmd.Context(), args[0], args[1])
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, r, "name", r.Rule, "filter", r.Filter, "action", r.Action)
		}),
	}
}

// testRules shows every rule a message that is sent to nobody.
func (g commands) testRules() *cobra.Command {
	var m cmdutil.MessageFlags
	var out broker.Outgoing
	cmd := &cobra.Command{
		Use:   "test SUBSCRIPTION",
		Short: "Evaluate a subscription's rules against a message, without sending it",
		Long: `Evaluate a subscription's rules against a message, without sending it. Specify properties and a body as for send. Shows
the result of each part of each filter, with the values and types that it compared.`,
		PreRunE: func(cmd *cobra.Command, _ []string) (err error) {
			out = broker.Outgoing{MessageID: m.ID, SessionID: m.Session, TTL: m.TTL, StandardProperties: m.Standard}
			if err := cmdutil.SetProperties(&out, m.Props); err != nil {
				return err
			}
			if out.Body, err = m.OptionalBody(cmd); err != nil {
				return err
			}
			return model.CheckOutgoing(&out, model.GreatestMessageSize)
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			verdicts, err := c.Admin.TestRules(cmd.Context(), args[0], out)
			if err != nil {
				return err
			}
			return g.printVerdicts(cmd, verdicts)
		}),
	}
	f := cmd.Flags()
	f.StringArrayVar(&m.Props, "prop", nil, "a property, as for send: key=text, key:=9, key:=true, or key:=@2026-11-30T00:00:00Z")
	m.BodyFlags(cmd, "the body as text, for rules that read it")
	cmdutil.StandardFlags(cmd, &m.Standard)
	f.StringVar(&m.ID, "id", "", "message id")
	f.StringVar(&m.Session, "session", "", "session id")
	f.Var(cmdutil.DurationFlag{To: &m.TTL}, "ttl", "time to live")
	return cmd
}

func (g commands) printVerdicts(cmd *cobra.Command, verdicts []api.RuleVerdict) error {
	p := g.Out.Rows(cmd)
	for _, v := range verdicts {
		if p.JSON {
			p.Row(v)
			continue
		}
		if err := term.Printf(cmd.OutOrStdout(), "%s: %s\n", v.Rule.Rule, v.Result); err != nil {
			return err
		}
		for line := range strings.Lines(v.Explanation) {
			if err := term.Printf(cmd.OutOrStdout(), "  %s\n", strings.TrimSuffix(line, "\n")); err != nil {
				return err
			}
		}
	}
	if len(verdicts) == 0 && !p.JSON {
		return term.Printf(cmd.OutOrStdout(), "no rules: no message matches\n")
	}
	return p.Flush()
}
