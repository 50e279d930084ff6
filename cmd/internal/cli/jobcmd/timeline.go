package jobcmd

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/term"
	"parley/internal/diagnose/jobview"
	"parley/internal/text/english"
)

// How much of a timeline is printed as text.
const (
	shownSteps  = 50 // the latest entries
	shownResult = 80 // the start of each result
)

func (g commands) printSteps(cmd *cobra.Command, job *api.Job) error {
	p := g.Out.Rows(cmd, "KIND", "NAME", "STATUS", "TIME", "DETAIL")
	if p.JSON || len(job.Steps) == 0 {
		return nil
	}
	if err := term.Printf(cmd.OutOrStdout(), "\n"); err != nil {
		return err
	}
	failure := jobview.Failure(job)
	for _, row := range jobview.Shorten(job.Steps, jobview.Fold(job.Steps, failure), failure, shownSteps) {
		step := &row.Steps[0]
		at := step.FinishedTime
		if at.Time().IsZero() {
			at = step.StartedTime
		}
		switch {
		case row.IsGap:
			p.Row(step, "…", "", "", step.StartedTime, fmt.Sprintf("%d of %d entries; -o json has all", len(row.Steps), len(job.Steps)))
		case row.IsFolded:
			p.Row(step, "children", jobview.FoldedName(row.Steps), "", step.StartedTime, jobview.CountsText(jobview.CountChildren(row.Steps)))
		default:
			p.Row(step, step.Kind, step.Name, jobview.Status(step), at, stepDetail(step))
		}
	}
	return p.End("")
}

func stepDetail(step *api.JobStep) string {
	var parts []string
	if step.Child != nil {
		parts = append(parts, step.Child.Queue+" "+step.Child.ID)
	}
	if step.Attempts > 1 {
		parts = append(parts, english.Plural(step.Attempts, "attempt"))
	}
	switch {
	case step.Error != "":
		parts = append(parts, errorText(step.Error))
	case step.Status == "waiting" && !step.DueTime.Time().IsZero():
		parts = append(parts, "until "+term.Cell(step.DueTime))
	case step.Result != nil:
		parts = append(parts, english.Truncate(string(step.Result), shownResult))
	}
	return strings.Join(parts, ": ")
}

// conversationPairs has a line for each dialog of a workflow, beginning with the id that dialog show takes.
func conversationPairs(job *api.Job) (pairs []any) {
	conversations, more := jobview.Conversations(job.Steps)
	for _, c := range conversations {
		line := fmt.Sprintf("%s %q with %s, %s", c.ConversationID, c.Name, c.Service, c.Status)
		if c.Error != "" {
			line += ": " + c.Error
		}
		pairs = append(pairs, "conversation", line)
	}
	if more > 0 {
		pairs = append(pairs, "conversations", fmt.Sprintf("%d more; -o json has all", more))
	}
	return pairs
}
