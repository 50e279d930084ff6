package cmdutil

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/term"
	"parley/internal/model/convert"
	"parley/internal/text/english"
)

// RunBulk starts or resumes an action, and runs it in the foreground. It fails unless the action finishes without errors.
func RunBulk[R any](out *term.Console, cmd *cobra.Command, run func(context.Context, R, func(api.BulkAction)) (api.BulkAction, error), req R) error {
	var progress *term.Progress
	var id string
	action, err := run(cmd.Context(), req, func(started api.BulkAction) {
		id, progress = started.ID, out.Progress("running the bulk action "+started.ID, 0)
	})
	progress.End()
	if err != nil && id != "" { // the connection to its host has ended
		return fmt.Errorf("%w; continue with %s", err, english.Command("bulk resume %s", id))
	} else if err != nil {
		return err
	}
	writeErr := PrintBulk(out, cmd, action)
	switch {
	case action.Status == api.BulkRunning:
		return fmt.Errorf("bulk action %s is running elsewhere; if that process has died, resume it in 15 s", action.ID)
	case action.Status != api.BulkFinished:
		return fmt.Errorf("%w; continue with %s", api.ErrInterrupted, english.Command("bulk resume %s", action.ID))
	case len(action.Errors) > 0:
		return fmt.Errorf("bulk action %s finished with errors, first: %s", action.ID, action.Errors[0])
	}
	return writeErr
}

// PrintBulk prints the progress of a bulk action.
func PrintBulk(out *term.Console, cmd *cobra.Command, a api.BulkAction) error {
	pairs := []any{
		"id", a.ID, "action", strings.TrimSpace(a.Action + " " + a.Rate), "queue", cmp.Or(a.Queue, "(several)"), "status", a.Status, "started", a.Began, "by", a.Client,
		"done", fmt.Sprintf("%d of %d", a.Done, a.Total), "already gone", a.Gone, "rejected", a.Rejected,
		"conversations", term.When(a.Action == api.JobsForget, a.Conversations),
	}
	if a.Partial.Count > 0 {
		pairs = append(pairs, "remains", a.Partial.Warning())
	}
	return out.Object(cmd, a, slices.Concat(pairs, term.Lines("remains", a.Left), term.Lines("error", a.Errors))...)
}

// AllFlag adds --all to a command that starts a bulk action. No variable can set it, since it confirms one command.
func AllFlag(cmd *cobra.Command, all *bool) {
	cmd.Flags().BoolVar(all, "all", false, "act on every queue; required if there is no queue and no filter")
	_ = cmd.Flags().SetAnnotation("all", NoVariable, []string{}) // the flag exists
}

// RequireAll rejects an action on everything that lacks --all. The shell drops an unquoted variable that is not set.
func RequireAll(req api.BulkRequest) error {
	if req.SelectsAll() && !req.All {
		return Usagef("without a queue or a filter, this covers every queue: name one and check that your shell variables are set, or pass --all")
	}
	return nil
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
	r.PerSecond, err = convert.ParseRate(text)
	return err
}

// Type says what it is in the help.
func (r *RateFlag) Type() string { return "rate" }
