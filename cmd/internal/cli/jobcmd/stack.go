package jobcmd

import (
	"github.com/spf13/cobra"

	"parley/admin"
	"parley/api"
	"parley/cmd/internal/cli/term"
)

// printLastOutput prints the output and stack trace of a failing job's last attempt, for people.
func (g commands) printLastOutput(cmd *cobra.Command, a *admin.Admin, job *api.Job) error {
	if job.Error == nil || g.Out.Settings.JSON() {
		return nil
	}
	failures, err := a.JobFailures(cmd.Context(), job)
	if err != nil {
		return err
	}
	return term.WriteLastOutput(cmd.OutOrStdout(), failures)
}
