package jobcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/server/remote"
)

func (g commands) rerun() *cobra.Command {
	var opt api.RerunOptions
	var uid string
	var dryRun bool
	sure := cmdutil.Confirmation{Out: g.Out}
	cmd := &cobra.Command{
		Use:   "rerun QUEUE ID",
		Short: "Start a job that has ended again, from its kept input",
		Long: `Start a job that has ended again, from its kept input or a corrected one.

The new job has the same id, type, properties and priority, and runs the current code. With --from, a workflow keeps the
results of its earlier steps, and the others get new idempotency keys.

It prints its plan and any risks to standard error. If there is a risk, it asks first on a terminal, and otherwise goes on.`,
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			input, isGiven, err := cmdutil.ReadTextOrFile(cmd, "body")
			if isGiven {
				opt.Input = &input
			}
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			plan, err := c.Admin.PlanRerun(cmd.Context(), api.JobRef{Queue: args[0], ID: args[1], UID: uid}, opt)
			if err != nil {
				return err
			}
			if err := g.printPlan(cmd, &plan, dryRun); err != nil || dryRun {
				return err
			}
			if len(plan.Warnings) > 0 && g.Out.OnTerminal() {
				if err := confirmRerun(cmd.Context(), c.Admin, &sure, &plan, opt); err != nil {
					return err
				}
			}
			job, err := c.Admin.RerunJob(cmd.Context(), plan.JobRef, opt)
			if err != nil {
				return err
			}
			if !g.Settings.JSON() {
				job.Warnings = nil // the plan has printed them
			}
			return g.print(cmd, &job)
		}),
	}
	f := cmd.Flags()
	uidFlag(cmd, &uid)
	f.StringVar(&opt.From, "from", "", "the first step to run again; NAME#2 is the second of that name, and #end keeps all")
	f.String("body", "", "a corrected input (default: the kept one)")
	f.String("body-file", "", `file with a corrected input; "-" is standard input`)
	f.BoolVar(&dryRun, "dry-run", false, "only show the plan")
	f.BoolVar(&sure.Yes, "yes", false, "do not ask on a terminal")
	return cmd
}

// confirmRerun asks, and then checks that nobody else has rerun the job while it waited for the answer.
func confirmRerun(ctx context.Context, a *remote.UseCases, sure *cmdutil.Confirmation, plan *api.RerunPlan, opt api.RerunOptions) error {
	if err := sure.Ask("will rerun job %q despite the warnings", plan.ID); err != nil {
		return err
	}
	now, err := a.PlanRerun(ctx, plan.JobRef, opt)
	if err == nil && !slices.Equal(now.Warnings, plan.Warnings) {
		err = broker.ErrJobStatus.With("job %q was started again meanwhile, or its children have changed; repeat the command to see the new plan", plan.ID)
	}
	return err
}

// printPlan keeps standard output for the new job, unless this is a dry run.
func (g commands) printPlan(cmd *cobra.Command, plan *api.RerunPlan, dryRun bool) (err error) {
	switch {
	case dryRun:
		err = g.Out.Object(cmd, plan, "id", plan.ID, "uid", plan.UID, "from", cmp.Or(plan.From, "the start"),
			"keeps", stepNames(plan.Kept), "runs again", stepNames(plan.Repeated), "in children", childStepNames(plan.ChildSteps),
			"can start from", strings.Join(plan.StartingPoints, ", "))
	case !g.Settings.JSON():
		err = cmp.Or(printNames(g.Out.Stderr, "keeps", plan.Kept), printNames(g.Out.Stderr, "runs again", plan.Repeated))
		if len(plan.ChildSteps) > 0 && err == nil {
			err = term.Printf(g.Out.Stderr, "in children: %s\n", childStepNames(plan.ChildSteps))
		}
		if hasSteps := len(plan.Kept)+len(plan.Repeated) > 0; hasSteps && err == nil {
			err = term.Printf(g.Out.Stderr, "then: any step that it had not reached\n")
		}
	}
	g.Out.WarnAll(plan.Warnings...)
	return err
}

func printNames(to io.Writer, label string, steps []api.JobStep) error {
	if len(steps) == 0 {
		return nil
	}
	return term.Printf(to, "%s: %s\n", label, stepNames(steps))
}

func childStepNames(steps []api.ChildStep) string {
	var names []string
	for _, step := range steps[:min(len(steps), shownSteps)] {
		name := fmt.Sprintf("child %q", strings.Join(step.Path, " > "))
		if step.Child == nil {
			name = fmt.Sprintf("step %q of %s", step.Name, name)
		}
		names = append(names, name)
	}
	if len(steps) > shownSteps {
		names = append(names, "and more")
	}
	return strings.Join(names, ", ")
}

func stepNames(steps []api.JobStep) string {
	var names []string
	for _, step := range steps[:min(len(steps), shownSteps)] {
		names = append(names, fmt.Sprintf("%s %q", step.Kind, step.Name))
	}
	if more := len(steps) - shownSteps; more > 0 {
		names = append(names, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}
