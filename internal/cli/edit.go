package cli

import (
	"cmp"
	"maps"
	"slices"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
)

// edit is what a message is to say instead.
type edit struct {
	outgoing
	remove     []string
	newSession string
	given      bool // a body is
}

// editCommand replaces a message on the path that pathOf makes of the argument.
func editCommand(d deps, short string, pathOf func(string) string) *cobra.Command {
	var seq int64
	var e edit
	cmd := &cobra.Command{
		Use:   "edit PATH SEQ [--body S | --body-file F] [--prop K=V]... [--remove-prop K]...",
		Short: short,
		Long: short + `, regardless of the queue's status.

Fields that you do not specify are unchanged. The edited message gets a new id and sequence number. The original is kept
as a dead letter that refers to the new message and cannot be resubmitted. The message type and an existing session id
cannot be changed, and dialog messages cannot be edited. An event records who ran the command.`,
		Args: exactly("PATH", "SEQ"),
		PreRunE: func(cmd *cobra.Command, args []string) error {
			if err := readSequence(&seq)(cmd, args); err != nil {
				return err
			}
			return e.read(cmd)
		},
		RunE: d.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			path := pathOf(args[0])
			found, err := c.Peek(cmd.Context(), path, seq, 1)
			if err != nil {
				return err
			}
			if !startsWith(found, seq) {
				return broker.ErrUnknownMessage.With("%s has no message %d: list its messages with parley peek", path, seq)
			}
			m, err := e.change(cmd, &found[0])
			if err != nil {
				return err
			}
			var r broker.Receipt
			err = onceFree(cmd.Context(), func() (err error) {
				r, err = c.EditMessage(cmd.Context(), path, seq, m)
				return err
			})
			if err != nil {
				return err
			}
			return d.out.object(cmd, api.Edited{Path: path, SequenceNumber: seq, NewSequenceNumber: r.SequenceNumber, MessageID: r.MessageID}, "path", path, "sequence number", seq, "new sequence number", r.SequenceNumber, "message id", r.MessageID)
		}),
	}
	e.flags(d.out, cmd)
	cmd.Flags().StringArrayVar(&e.remove, "remove-prop", nil, "property to remove; may be repeated")
	aliasFlag(cmd.Flags(), "prop-remove", "remove-prop")
	cmd.Flags().StringVar(&e.newSession, "session", "", "a session id for a message that has none")
	cmd.Flags().Lookup("body").Usage = "the new body as text"
	cmd.Flags().Lookup("type").Usage = "message type; must match the current type"
	return cmd
}

// read refuses an edit that changes nothing, or one thing twice, and reads the body.
func (e *edit) read(cmd *cobra.Command) (err error) {
	changed := len(e.props)+len(e.remove) > 0 || e.kind != "" || e.newSession != "" || overrule(cmd, &e.standard, &broker.StandardProperties{})
	e.given = cmd.Flags().Changed("body") || e.file != ""
	if !changed && !e.given {
		return usage("nothing to change: pass --body, --body-file, --prop, --remove-prop, or a flag such as --subject")
	}
	var m broker.Outgoing
	for _, p := range e.props {
		if err := setProperty(&m, p); err != nil {
			return err
		}
	}
	for _, name := range e.remove {
		if _, both := m.Properties[name]; both {
			return usage("the property %q is both changed and removed", name)
		}
	}
	return nil
}

// change is the message that stands for old.
func (e *edit) change(cmd *cobra.Command, old *broker.Message) (broker.Outgoing, error) {
	m := broker.Outgoing{
		SessionID: cmp.Or(e.newSession, old.SessionID), Type: old.Type, Body: old.Body, StandardProperties: old.StandardProperties,
		Properties: maps.Clone(old.Properties), PropertyTypes: maps.Clone(old.PropertyTypes),
	}
	maps.DeleteFunc(m.Properties, func(name, _ string) bool { return broker.SystemProperty(name) })
	if e.kind != "" {
		m.Type = e.kind
	}
	for _, name := range e.remove {
		if _, has := m.Properties[name]; !has {
			names := slices.Sorted(maps.Keys(m.Properties))
			return m, usage("message %d has no property %q to be removed; it has %q", old.SequenceNumber, name, names)
		}
		delete(m.Properties, name)
		delete(m.PropertyTypes, name)
	}
	var given broker.Outgoing // so that one given twice is refused, and one that the message has is not
	for _, p := range e.props {
		if err := setProperty(&given, p); err != nil {
			return m, err
		}
	}
	for name := range given.Properties {
		v, err := given.PropertyTypes[name].Value(given.Properties[name])
		if err == nil {
			err = m.SetProperty(name, v)
		}
		if err != nil {
			return m, err
		}
	}
	overrule(cmd, &e.standard, &m.StandardProperties)
	if !e.given {
		return m, nil
	}
	body, err := e.readBody(cmd)
	m.Body = body
	return m, err
}
