// Package tokencmd has the command token.
package tokencmd

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

type commands cmdutil.Deps

// Command returns parley token.
func Command(d cmdutil.Deps) *cobra.Command {
	g := commands(d)
	return cmdutil.Group("token", "Create, list and revoke tokens for the HTTP API", g.create(), g.list(), g.revoke())
}

func (g commands) create() *cobra.Command {
	var req api.CreateTokenRequest
	cmd := &cobra.Command{
		Use:   "create NAME --role ROLE [--entity PATTERN]… [--ttl DURATION]",
		Short: "Create a bearer token and print it, once",
		Long: `Create a bearer token for the HTTP API and print it. Only its hash is stored, so it cannot be shown again.

The role send enqueues; listen receives, settles and peeks; read views everything and changes nothing; operate also
signals, retries, reruns and cancels jobs, and resubmits dead letters; manage does everything. Cancelling a failed job
deletes its dead letter, so with keep_input: off, operate can destroy the only copy of an input.

--entity limits the token to some queues and topics, with their subscriptions and dead-letter queues. Apply,
deploy and replay need a manage token without --entity.`,
		Args: cmdutil.Exactly("NAME"),
		PreRunE: func(*cobra.Command, []string) error {
			if req.Role == "" {
				return cmdutil.Usagef("--role is missing: choose send, listen, read, operate or manage")
			}
			return nil
		},
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, args []string) error {
			req.Name = args[0]
			t, err := c.Admin.CreateToken(cmd.Context(), req)
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, t, "token", t.Secret, "name", t.Name, "role", string(t.Role), "entities", scopesText(t.Scopes), "expires", term.OrNever(t.ExpiresAt.Time()))
		}),
	}
	f := cmd.Flags()
	f.StringVar((*string)(&req.Role), "role", "", "send, listen, read, operate or manage")
	f.StringArrayVar(&req.Scopes, "entity", nil, "limit the token to this queue or topic; * matches any characters; may be repeated (default: all)")
	f.Var(cmdutil.DurationFlag{To: &req.TTL}, "ttl", "expire the token after this duration, such as 90d (default: never)")
	return cmd
}

func (g commands) list() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List tokens and single sign-on sessions, without their secrets",
		Args:  cmdutil.Exactly(),
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, _ []string) error {
			tokens, err := c.Admin.Tokens(cmd.Context())
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "NAME", "ROLE", "ENTITIES", "STATUS", "EXPIRES", "CREATED BY")
			for _, t := range tokens {
				p.Row(t, t.Name, string(t.Role), scopesText(t.Scopes), t.Status, term.OrNever(t.ExpiresAt.Time()), t.CreatedBy)
			}
			return p.End("no tokens in namespace " + c.Opt.Namespace)
		}),
	}
}

func (g commands) revoke() *cobra.Command {
	return &cobra.Command{
		Use:   "revoke NAME",
		Short: "Revoke a token, or the sessions of user:NAME; requests and streams end within 2 s",
		Args:  cmdutil.Exactly("NAME"),
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, args []string) error {
			if err := c.Admin.RevokeToken(cmd.Context(), args[0]); err != nil {
				return err
			}
			return g.Out.Object(cmd, api.DefinitionRemoved{Kind: "token", Name: args[0], Status: "revoked"}, "name", args[0], "status", "revoked")
		}),
	}
}

func scopesText(scopes []string) string { return cmp.Or(strings.Join(scopes, ", "), "all") }
