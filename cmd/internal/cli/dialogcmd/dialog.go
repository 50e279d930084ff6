package dialogcmd

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/text/near"
)

type commands cmdutil.Deps

// Command returns the command "dialog": what a handler can do on a conversation, people can do here.
func Command(d cmdutil.Deps) *cobra.Command {
	g, changes := commands(d), cmdutil.Changes
	return cmdutil.Group("dialog", "Run and inspect dialogs from the command line",
		changes(g.begin(), "from", "to", "contract", "group", "lifetime"), changes(g.send()), changes(g.receive(), "handle", "group"), changes(g.end(), "error"),
		changes(g.timer(), "after", "cron", "time-zone"), changes(g.move(), "to-group"),
		g.list(), g.show(), g.retained(), g.archive(), changes(g.forget()),
	)
}

// begin prints the handle, which every other command on the conversation takes.
func (g commands) begin() *cobra.Command {
	var d broker.Dialog
	var lifetime string
	cmd := &cobra.Command{
		Use:   "begin --from SERVICE --to SERVICE",
		Short: "Begin a conversation and print this side's handle",
		PreRunE: func(*cobra.Command, []string) (err error) {
			if d.From == "" || d.To == "" {
				return cmdutil.Usagef("--from and --to are both required: pass two service names")
			}
			d.Lifetime, err = lifetimeOf(lifetime)
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			e, err := c.Admin.BeginDialog(cmd.Context(), d)
			if err != nil {
				return err
			}
			g.warnOfNobody(cmd.Context(), c, d.To)
			return g.Out.Object(cmd, e, "handle", e.ConversationHandle, "conversation", e.ConversationID, "group", e.ConversationGroupID)
		}),
	}
	f := cmd.Flags()
	f.StringVar(&d.From, "from", "", "initiating service")
	f.StringVar(&d.To, "to", "", "target service; it need not exist yet")
	f.StringVar(&d.Contract, "contract", "", "contract (default "+broker.ContractDefault+")")
	f.StringVar(&d.Group, "group", "", "name of the conversation group to join or create, such as order-17 (default: a new one)")
	f.StringVar(&lifetime, "lifetime", "", "maximum lifetime, such as 1h or 7d (default forever)")
	return cmd
}

// warnOfNobody says that a service is not there: messages wait for it, and who
// misspelt its name would wait too.
func (g commands) warnOfNobody(ctx context.Context, c *cmdutil.Link, service string) {
	defs, err := c.Admin.AllDefinitions(ctx)
	if err != nil {
		return // the dialog has begun
	}
	names := make([]string, len(defs.Services))
	for i := range defs.Services {
		if names[i] = defs.Services[i].Name; names[i] == service {
			return
		}
	}
	g.Out.Warn(fmt.Sprintf("there is no service %q yet, and messages wait for it; %s", service, near.Hint(service, names, "parley service list shows those there are")))
}

// lifetimeOf reads --lifetime; what no dialog can have is the documented error.
func lifetimeOf(text string) (time.Duration, error) {
	switch text {
	case "":
		return 0, nil
	case "forever":
		return model.Forever, nil
	}
	d, err := config.ParseDuration(text)
	if err != nil || d <= 0 {
		return 0, broker.ErrLifetime.With("--lifetime must be a positive duration such as 2h or 7d, or forever, got %q", text)
	}
	return d, nil
}

// send reads the message before it connects, so that a bad flag costs no connection.
func (g commands) send() *cobra.Command {
	var o cmdutil.MessageFlags
	var m broker.Outgoing
	cmd := &cobra.Command{
		Use:   "send HANDLE [--body S | --body-file F | -]",
		Short: "Send a message on a conversation",
		Args:  cmdutil.Between(1, "HANDLE", "-"),
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			m, err = o.Message(cmd, args[1:])
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			r, err := c.Admin.SendOnDialog(cmd.Context(), args[0], m)
			if err != nil {
				return err
			}
			return g.Out.Object(cmd, r, "sequence number", r.SequenceNumber, "message id", r.MessageID)
		}),
	}
	o.Flags(g.Out, cmd)
	return cmd
}

// receive takes messages as a reader would, one conversation group at a time.
func (g commands) receive() *cobra.Command {
	req := api.ReceiveRequest{OneGroup: true}
	var rollback bool
	cmd := &cobra.Command{
		Use:   "receive QUEUE [--handle H | --group G] [--wait D] [--rollback]",
		Short: "Receive the messages of one conversation group, as one unit of work",
		Long: `Receive up to --top messages of one conversation group as one unit of work, print them in full, and commit. If the
output cannot be written, the messages are released without counting a delivery. QUEUE is optional with --handle.

--rollback returns the messages and counts a failed delivery; the fifth in a row may turn the queue OFF. Use parley peek
to inspect messages without side effects.`,
		Args: cmdutil.Between(0, "QUEUE"),
		PreRunE: func(_ *cobra.Command, args []string) error {
			if req.Max < 1 {
				return cmdutil.Usagef("--top must be at least 1, got %d", req.Max)
			}
			if len(args) == 0 && req.Conversation == "" {
				return cmdutil.Usagef("QUEUE is missing: give it, or --handle")
			}
			if req.Conversation != "" && req.Group != "" {
				return cmdutil.Usagef("both --handle and --group are given: give one")
			}
			return nil
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			if len(args) == 0 {
				e, err := c.Admin.Endpoint(cmd.Context(), req.Conversation)
				if err != nil {
					return err
				}
				args = []string{e.Queue}
			}
			req.Path = args[0]
			s := api.Settlement{Action: api.ActionComplete}
			if rollback {
				s = api.Settlement{Action: api.ActionAbandon, Description: "rolled back by dialog receive --rollback"}
			}
			return cmdutil.PrintAndSettle(g.Out, cmd, c, req, s)
		}),
	}
	f := cmd.Flags()
	f.IntVar(&req.Max, "top", 1, "maximum number of messages to receive")
	f.Var(cmdutil.DurationFlag{To: &req.Wait}, "wait", "how long to wait for the first message (default: do not wait)")
	f.Var(cmdutil.HandleFlag{To: &req.Conversation}, "handle", "only this conversation")
	f.StringVar(&req.Group, "group", "", "only this conversation group")
	f.BoolVar(&rollback, "rollback", false, "roll back instead of committing; counts as a failed delivery")
	return cmd
}

// end refuses what would lose messages silently: --cleanup needs --force.
func (g commands) end() *cobra.Command {
	e := api.EndDialogRequest{Wait: api.DefaultGroupWait}
	var force bool
	cmd := &cobra.Command{
		Use:   "end HANDLE... [--error CODE --description TEXT] [--cleanup --force]",
		Short: "End this side of a conversation, normally or with an error",
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			withError := cmd.Flags().Changed("error")
			switch {
			case withError && e.ErrorCode <= 0:
				return broker.ErrErrorCode.With("--error has %d", e.ErrorCode)
			case withError && e.Description == "":
				return broker.ErrErrorText.With("--error needs --description")
			case !withError && e.Description != "":
				return broker.ErrErrorText.With("--description needs --error")
			case e.Cleanup && withError:
				return cmdutil.Usagef("--cleanup and --error are mutually exclusive: a cleanup does not notify the far side")
			case e.Cleanup && !force:
				return cmdutil.Usagef("--cleanup drops this side without notifying the far side, which then waits forever: add --force to confirm")
			}
			return nil
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			return g.Out.Each(cmd, term.Tally{Noun: "conversation", Verb: "ended"}, "handle", "status", args, func(handle string) (any, any, error) {
				e.Handle = handle
				ended, err := c.Admin.EndDialog(cmd.Context(), e)
				g.Out.WarnAll(ended.Warning)
				return ended, "ended", err
			})
		}),
	}
	f := cmd.Flags()
	f.IntVar(&e.ErrorCode, "error", 0, "end with this error code (greater than 0)")
	f.StringVar(&e.Description, "description", "", "error description, at most 3,000 characters")
	f.BoolVar(&e.Cleanup, "cleanup", false, "drop this side without notifying the far side")
	f.BoolVar(&force, "force", false, "confirm --cleanup, which discards pending messages")
	f.Var(cmdutil.DurationFlag{To: &e.Wait}, "wait", "how long to wait for the conversation group lock")
	return cmd
}
