package jobcmd

import (
	"errors"

	"github.com/spf13/cobra"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/term"
)

// printLastOutput prints the output and stack trace of a failing job's last attempt, for people.
func (g commands) printLastOutput(cmd *cobra.Command, a *admin.Admin, job *api.Job) error {
	if job.Error == nil || g.Out.Settings.JSON() {
		return nil
	}
	path := job.Queue
	if job.Stored.DeadLettered {
		path = api.DeadLetterPath(job.Queue)
	} else if job.Status.Done() {
		return nil
	}
	m, err := a.Client().Message(cmd.Context(), path, job.SequenceNumber)
	if errors.Is(err, broker.ErrUnknownMessage) { // it has moved on since the job was read
		return nil
	} else if err != nil {
		return err
	}
	failures, err := a.MessageFailures(cmd.Context(), path, m.Stored)
	if err != nil {
		return err
	}
	return term.WriteLastOutput(cmd.OutOrStdout(), failures)
}
