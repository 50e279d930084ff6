package cmdutil

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/term"
)

// RunBulk returns what runs a started action in the foreground. That fails unless the action finishes without errors.
func RunBulk(out *term.Console, cmd *cobra.Command) func(api.BulkAction, func(context.Context) api.BulkAction, error) error {
	return func(action api.BulkAction, run func(context.Context) api.BulkAction, err error) error {
		if err != nil {
			return err
		}
		progress := out.Progress("running the bulk action "+action.ID, 0)
		action = run(cmd.Context())
		progress.End()
		writeErr := PrintBulk(out, cmd, action)
		switch {
		case action.Status == api.BulkRunning:
			return fmt.Errorf("bulk action %s is running elsewhere; if that process has died, resume it in 15 s", action.ID)
		case action.Status != api.BulkFinished:
			return fmt.Errorf("%w; continue with parley bulk resume %s", api.ErrInterrupted, action.ID)
		case len(action.Errors) > 0:
			return fmt.Errorf("bulk action %s finished with errors, first: %s", action.ID, action.Errors[0])
		}
		return writeErr
	}
}

// PrintBulk prints the progress of a bulk action.
func PrintBulk(out *term.Console, cmd *cobra.Command, a api.BulkAction) error {
	pairs := []any{
		"id", a.ID, "action", strings.TrimSpace(a.Action + " " + a.Rate), "queue", cmp.Or(a.Queue, "(several)"), "status", a.Status, "started", a.Began, "by", a.Client,
		"done", fmt.Sprintf("%d of %d", a.Done, a.Total), "already gone", a.Gone, "rejected", a.Rejected,
	}
	for _, text := range a.Errors {
		pairs = append(pairs, "error", text)
	}
	return out.Object(cmd, a, pairs...)
}

// RateFlag is a flag such as 50/s.
type RateFlag struct{ PerSecond float64 }

// String implements pflag.Value.
func (r *RateFlag) String() string {
	if r.PerSecond == 0 {
		return ""
	}
	return strconv.FormatFloat(r.PerSecond, 'g', -1, 64) + "/s"
}

// Set implements pflag.Value.
func (r *RateFlag) Set(text string) (err error) {
	r.PerSecond, err = api.ParseRate(text)
	return err
}

// Type says what it is in the help.
func (r *RateFlag) Type() string { return "rate" }
