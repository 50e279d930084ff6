package jobcmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/plugin/cases"
	"parley/internal/server/remote"
)

func (g commands) show() *cobra.Command {
	var asCase bool
	var file string
	cmd := g.onJob("show", "Show a job's status, input, progress, result and attempts, and a workflow's timeline",
		"\nWith --as-case, print a test case that runs a finished job again from what was recorded.", showJob)
	printJob, printCase := cmd.RunE, g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
		text, err := c.Admin.JobCase(cmd.Context(), api.JobRef{Queue: args[0], ID: args[1], UID: cmd.Flag("uid").Value.String()})
		if err == nil && file != "" {
			var setup []byte
			setup, err = g.setupOf(cmd.Context(), c, file, args[0])
			text += string(setup)
		}
		if err != nil {
			return err
		}
		return term.WriteText(cmd.OutOrStdout(), text)
	})
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if asCase || file != "" {
			return printCase(cmd, args)
		}
		return printJob(cmd, args)
	}
	cmd.Flags().BoolVar(&asCase, "as-case", false, "print a case for parley plugin test (see parley docs plugin-tests)")
	cmd.Flags().StringVar(&file, "config", "", "host config file; the queue's plugin in it supplies the case's config, capabilities and limits")
	return cmd
}

func showJob(a *remote.UseCases, ctx context.Context, ref api.JobRef) (api.Job, error) {
	job, err := a.JobWithSteps(ctx, ref)
	if errors.Is(err, broker.ErrForbidden) { // a sender may read its job, and not the timeline
		return a.Job(ctx, ref)
	}
	return job, err
}

// setupOf returns the top-level keys that give a case the settings of a queue's plugin.
func (g commands) setupOf(ctx context.Context, c *cmdutil.Link, file, queue string) ([]byte, error) {
	p, err := g.Settings.PluginWithConfig(ctx, c.Admin, file, queue)
	if err != nil {
		return nil, err
	}
	return cases.Text(cases.Setup{Queue: queue, Config: p.Config, Capabilities: p.Capabilities, Limits: p.Limits})
}
