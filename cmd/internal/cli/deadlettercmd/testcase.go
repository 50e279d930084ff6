package deadlettercmd

import (
	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/plugin/cases"
)

// printAsCase prints the file of a case that makes the last attempt at a dead letter again.
func (g commands) printAsCase(cmd *cobra.Command, c *cmdutil.Link, m *broker.Message, file string) error {
	if m.Dead.Raw != nil {
		return broker.ErrResubmitMalformed
	}
	state, err := c.Admin.DeadLetterState(cmd.Context(), m)
	if err != nil {
		return err
	}
	f := cases.Record(m, state)
	if file != "" {
		p, err := g.Settings.PluginWithConfig(cmd.Context(), c.Admin, file, m.Dead.Source)
		if err != nil {
			return err
		}
		f.Config, f.Capabilities, f.Limits = p.Config, p.Capabilities, p.Limits
	}
	text, err := cases.Text(f)
	if err != nil {
		return err
	}
	return term.WriteText(cmd.OutOrStdout(), string(text))
}
