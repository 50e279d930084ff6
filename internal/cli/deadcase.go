package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/host/cases"
	"parley/host/config"
)

// printAsCase prints the file of a case that makes the last attempt at a dead letter again.
func printAsCase(cmd *cobra.Command, c *connection, m *broker.Message, file string) error {
	if m.Dead.Raw != nil {
		return broker.ErrResubmitMalformed
	}
	state, err := c.Admin.DeadLetterState(cmd.Context(), m)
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
