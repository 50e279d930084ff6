package jobcmd

import (
	"errors"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/term"
	"parley/internal/server/remote"
)

// printLastOutput prints the output and stack trace of a failing job's last attempt, for people.
func (g commands) printLastOutput(cmd *cobra.Command, a *remote.UseCases, job *api.Job) error {
	if job.Error == nil || g.Out.Settings.JSON() {
		return nil
	}
	failures, err := a.JobFailures(cmd.Context(), job.JobRef)
	if errors.Is(err, broker.ErrForbidden) { // a sender may read its job, and not the handler's output
		return nil
	} else if err != nil {
		return err
	}
	return term.WriteLastOutput(cmd.OutOrStdout(), failures)
}
