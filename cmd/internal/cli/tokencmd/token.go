// Package tokencmd has the command token.
package tokencmd

import (
	"cmp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/english"
)

type commands cmdutil.Deps

// Command returns parley token.
func Command(d cmdutil.Deps) *cobra.Command {
	g := commands(d)
	return cmdutil.Group("token", "Create, list, rotate and revoke tokens for the HTTP API",
		cmdutil.Changes(g.create(), "role", "ttl"), g.list(), cmdutil.Changes(g.rotate(), "overlap", "ttl"), cmdutil.Changes(g.revoke()))
}

func (g commands) create() *cobra.Command {
	var req api.CreateTokenRequest
	cmd := &cobra.Command{
		Use:   "create NAME --role ROLE [--entity PATTERN | --plugin PLUGIN]… [--ttl DURATION]",
		Short: "Create a bearer token and print it, once",
		Long: `Create a bearer token for the HTTP API and print it. Only its hash is stored, so it cannot be shown again.

The role send enqueues; listen receives, settles and peeks; read views everything and changes nothing; operate also
signals, retries, reruns and cancels jobs, resubmits dead letters, repairs a queue that is OFF, enables and pauses
queues, and pauses and runs schedules; manage does everything. Cancelling a failed job
deletes its dead letter, so with keep_input: off, operate can destroy the only copy of an input.

--entity limits the token to some queues and topics, with their subscriptions and dead-letter queues. Apply and
replay need a manage token without --entity.

The role deploy is for pipelines: it deploys, promotes and rolls back plugins, and sees their versions, but no messages
or logs. --plugin limits it to some plugins. The code that it deploys gets the plugin's messages, grants and secrets.`,
		PreRunE: func(*cobra.Command, []string) error {
			if req.Role == "" {
				return cmdutil.Usagef("--role is missing: choose send, listen, read, operate, deploy or manage")
			}
			return nil
		},
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, args []string) error {
			req.Name = args[0]
			t, err := c.Admin.CreateToken(cmd.Context(), req)
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, t, "token", t.Secret, "name", t.Name, "role", string(t.Role), "entities", entitiesText(&t.Principal),
				"plugins", pluginsText(&t.Principal), "expires", term.OrNever(t.ExpiresAt.Time()))
		}),
	}
	f := cmd.Flags()
	f.StringVar((*string)(&req.Role), "role", "", "send, listen, read, operate, deploy or manage")
	f.StringArrayVar(&req.Scopes, "entity", nil, "limit the token to this queue or topic; * matches any characters; may be repeated (default: all)")
	f.StringArrayVar(&req.Plugins, "plugin", nil, "limit a deploy token to this plugin; * matches any characters; may be repeated (default: all)")
	f.Var(cmdutil.DurationFlag{To: &req.TTL}, "ttl", "expire the token after this duration, such as 90d (default: never)")
	return cmd
}

func (g commands) list() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List tokens and single sign-on sessions, without their secrets",
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, _ []string) error {
			tokens, err := c.Admin.Tokens(cmd.Context())
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "NAME", "ROLE", "ENTITIES", "STATUS", "EXPIRES", "CREATED BY", "PLUGINS", "LAST USED", "OLD SECRET")
			for _, t := range tokens {
				p.Row(t, t.Name, string(t.Role), entitiesText(&t.Principal), t.Status, term.OrNever(t.ExpiresAt.Time()), t.CreatedBy, pluginsText(&t.Principal),
					t.LastUsedTime, overlapText(&t))
			}
			return p.End("no tokens in namespace " + c.Opt.Namespace)
		}),
	}
}

func (g commands) rotate() *cobra.Command {
	req := api.RotateTokenRequest{Overlap: 24 * time.Hour}
	var ttl time.Duration
	cmd := &cobra.Command{
		Use:   "rotate NAME [--overlap DURATION] [--ttl DURATION]",
		Short: "Give a token a new secret and print it, once; its jobs and scope stay",
		Long: `Give a token a new secret and print it. The token keeps its role, scope and jobs, which a revoked and recreated one does not.
An expired token can be rotated too.

The old secret works until the overlap ends, and token list shows when it was last used. If it has leaked, use --overlap 0s.`,
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, args []string) error {
			if req.Name = args[0]; cmd.Flags().Changed("ttl") {
				req.TTL = &ttl
			}
			t, err := c.Admin.RotateToken(cmd.Context(), req)
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, t, "token", t.Secret, "name", t.Name, "expires", term.OrNever(t.ExpiresAt.Time()), "old secret", cmp.Or(overlapText(&t.Token), "ended"))
		}),
	}
	cmd.Flags().Var(cmdutil.DurationFlag{To: &req.Overlap}, "overlap", "how much longer the old secret works")
	cmd.Flags().Var(cmdutil.DurationFlag{To: &ttl}, "ttl", "expire the new secret after this duration, or never with 0s (default: as long as the old one had)")
	return cmd
}

func overlapText(t *api.Token) string {
	if t.OldSecretExpiresAt.Time().IsZero() {
		return ""
	}
	text := "works until " + term.Cell(t.OldSecretExpiresAt)
	if !t.OldSecretLastUsedTime.Time().IsZero() {
		text += ", last used " + term.Cell(t.OldSecretLastUsedTime)
	}
	return text
}

func (g commands) revoke() *cobra.Command {
	return &cobra.Command{
		Use:   "revoke NAME",
		Short: "Revoke a token, or the sessions of user:NAME; requests and streams end within 2 s",
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, args []string) error {
			revoked, err := c.Admin.RevokeTokenAndCountJobs(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if revoked.UnfinishedJobs > 0 {
				g.Out.Warn("this cuts off " + english.Plural(revoked.UnfinishedJobs, "unfinished job") + ": no other send token can signal or cancel what this one started, " +
					"but the role operate can. To replace a secret and keep its jobs, use parley token rotate")
			}
			g.Out.WarnAll(revoked.Incomplete)
			return g.Out.Object(cmd, revoked, "name", revoked.Name, "status", revoked.Status)
		}),
	}
}

func entitiesText(p *api.Principal) string {
	if p.Unscoped() {
		return "all"
	}
	return strings.Join(p.Scopes, ", ")
}

func pluginsText(p *api.Principal) string {
	if p.Role != api.RoleDeploy {
		return ""
	}
	return cmp.Or(strings.Join(p.Plugins, ", "), "all")
}
