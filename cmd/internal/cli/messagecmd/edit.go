package messagecmd

import (
	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
)

// edit is what a message is to say instead.
type edit struct {
	cmdutil.MessageFlags
	remove     []string
	newSession string
}

// EditCommand replaces a message on the path that pathOf makes of the argument.
func EditCommand(d cmdutil.Deps, short string, pathOf func(string) string) *cobra.Command {
	var seq int64
	var e edit
	var req api.EditRequest
	cmd := &cobra.Command{
		Use:   "edit PATH SEQ [--body S | --body-file F] [--prop K=V]... [--remove-prop K]...",
		Short: short,
		Long: short + `, regardless of the queue's status.

Fields that you do not specify are unchanged. The edited message gets a new id and sequence number. The original is kept
as a dead letter that refers to the new message and cannot be resubmitted. The message type and an existing session id
cannot be changed, and dialog messages cannot be edited. An event records who ran the command.`,
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			if err := cmdutil.ParseSequenceArg(&seq)(cmd, args); err != nil {
				return err
			}
			req, err = e.request(cmd)
			return err
		},
		RunE: d.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			req.Path, req.SequenceNumber = pathOf(args[0]), seq
			edited, err := c.Admin.EditMessage(cmd.Context(), req)
			if err != nil {
				return err
			}
			return d.Out.Object(cmd, edited, "path", edited.Path, "sequence number", seq, "new sequence number", edited.NewSequenceNumber, "message id", edited.MessageID)
		}),
	}
	e.Flags(d.Out, cmd)
	cmdutil.MessageIDFlag(cmd)
	cmd.Flags().StringArrayVar(&e.remove, "remove-prop", nil, "property to remove; may be repeated")
	cmdutil.AliasFlag(cmd.Flags(), "prop-remove", "remove-prop")
	cmd.Flags().StringVar(&e.newSession, "session", "", "a session id for a message that has none")
	cmd.Flags().Lookup("body").Usage = "the new body as text"
	cmd.Flags().Lookup("type").Usage = "message type; must match the current type"
	return cmdutil.Changes(cmd)
}

// request reads the flags and the new body. It rejects an edit that changes nothing.
func (e *edit) request(cmd *cobra.Command) (api.EditRequest, error) {
	req := api.EditRequest{Type: e.Kind, SessionID: e.newSession, RemoveProperties: e.remove, Standard: cmdutil.ChangedStandard(cmd, &e.Standard)}
	hasBody := cmd.Flags().Changed("body") || e.File != ""
	if !hasBody && len(e.Props)+len(e.remove)+len(req.Standard) == 0 && e.Kind == "" && e.newSession == "" {
		return req, cmdutil.Usagef("nothing to change: pass --body, --body-file, --prop, --remove-prop, or a flag such as --subject")
	}
	var changed api.Outgoing
	if err := cmdutil.SetProperties(&changed, e.Props); err != nil {
		return req, err
	}
	req.Properties, req.PropertyTypes = changed.Properties, changed.PropertyTypes
	for _, name := range e.remove {
		if _, both := req.Properties[name]; both {
			return req, cmdutil.Usagef("the property %q is both changed and removed", name)
		}
	}
	if !hasBody {
		return req, nil
	}
	body, err := e.ReadBody(cmd)
	req.Body = &body
	return req, err
}
