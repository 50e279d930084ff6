package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/host/cases"
	"parley/host/config"
)

// deadLetter reads one dead letter.
func (c *connection) deadLetter(ctx context.Context, path string, seq int64) (*broker.Message, error) {
	found, err := c.dead.List(ctx, path, seq, 1)
	if err != nil {
		return nil, err
	}
	if !startsWith(found, seq) {
		return nil, broker.ErrUnknownMessage.With("%s has no dead letter %d: see parley deadletter list", path, seq)
	}
	return &found[0], nil
}

// stateOf is the state that the handler of a dead letter would find now: that of its session, or of its conversation, which may have ended.
func (c *connection) stateOf(ctx context.Context, m *broker.Message) (state broker.GroupState, err error) {
	switch {
	case m.Conversation != "":
		state, err = c.DialogState(ctx, m.Conversation)
		if errors.Is(err, broker.ErrUnknownConversation) {
			return nil, nil
		}
	case m.SessionID != "":
		state, err = c.SessionState(ctx, m.Dead.Source, m.SessionID)
	}
	return state, err
}

// showCase prints the file of a case that makes the last attempt at a dead letter again.
func (c *connection) showCase(cmd *cobra.Command, m *broker.Message, file string) error {
	if m.Dead.Raw != nil {
		return broker.ErrResubmitMalformed
	}
	state, err := c.stateOf(cmd.Context(), m)
	if err != nil {
		return err
	}
	f := cases.Record(m, state)
	if file != "" {
		from, i, err := pluginOf(file, "", m.Dead.Source)
		if err != nil {
			return err
		}
		p := &from.Plugins[i]
		f.Config, f.Capabilities, f.Limits = p.Config, p.Capabilities, p.Limits
	}
	text, err := cases.Text(f)
	if err != nil {
		return err
	}
	return writeText(cmd.OutOrStdout(), string(text))
}

// pluginOf finds a plugin in a configuration file: the one of that name, or without one the one for a queue.
func pluginOf(file, name, queue string) (f *config.File, i int, err error) {
	if f, err = config.Load(file); err != nil {
		return nil, 0, err
	}
	i = slices.IndexFunc(f.Plugins, func(p config.Plugin) bool { return p.Name == name || name == "" && p.Queue == queue })
	switch {
	case i >= 0:
		return f, i, nil
	case name == "":
		return nil, 0, usage("%s has no plugin for the queue %q", file, queue)
	}
	return nil, 0, usage("%s has no plugin %q", file, name)
}
