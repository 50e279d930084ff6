package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/server/remote"
	"parley/internal/text/english"
)

func (g commands) cancel() *cobra.Command {
	var force bool
	cmd := g.onJob("cancel", "Cancel a job in any status", `

For a running job this waits up to 3 s, so the answer is normally final and the id can be used again. Otherwise the job
has is_cancelling, and ends when its worker lets go of it. A workflow first cancels its children and runs its undo steps.
A job that has completed or finally failed exits 3.`, func(a *remote.UseCases, ctx context.Context, ref api.JobRef) (api.Job, error) {
		if force {
			return a.ForceCancelJob(ctx, ref)
		}
		return a.CancelJob(ctx, ref)
	})
	cmd.Flags().BoolVar(&force, "force", false, "skip the undo steps of a workflow, and do not wait for its children")
	return cmd
}

func (g commands) retry() *cobra.Command {
	var cmd *cobra.Command
	sure := cmdutil.Confirmation{Out: g.Out}
	cmd = g.onJob("retry", "Resubmit a failed job, or end the backoff of a retrying one", `

A workflow goes on at the step where it was parked, and runs that again. If the step has run and only its result could not
be stored (InvalidResult), give that result with --result, and the step does not run again. That result cannot be changed.
If the step's SQL or messages were rolled back, the command names them, and asks for confirmation or takes --yes.`,
		func(a *remote.UseCases, ctx context.Context, ref api.JobRef) (api.Job, error) {
			switch result, isGiven, err := cmdutil.ReadTextOrFile(cmd, "result"); {
			case err != nil:
				return api.Job{}, err
			case isGiven:
				return supplyStepResult(ctx, a, &sure, ref, result)
			}
			return a.RetryJob(ctx, ref)
		})
	cmd.Flags().BoolVar(&sure.Yes, "yes", false, "with a result: go on without the SQL and messages that the step has rolled back")
	cmd.Flags().String("result", "", "the result of the step that has run, as JSON")
	cmd.Flags().String("result-file", "", `file with that result; "-" is standard input`)
	return cmd
}

func (g commands) signal() *cobra.Command {
	var uid, body, file string
	var signal api.Signal
	cmd := &cobra.Command{
		Use:   "signal QUEUE ID NAME [--body JSON | --body-file F]",
		Short: "Send a signal to a workflow",
		Long:  "Send a signal to a workflow, which keeps it until it awaits that name. A job that has ended exits 3.",
		PreRunE: func(cmd *cobra.Command, args []string) (err error) {
			switch signal.Name, signal.Body = args[2], []byte(body); {
			case file != "" && body != "":
				return cmdutil.Usagef("both --body and --body-file are given: give one")
			case file != "":
				signal.Body, err = cmdutil.ReadInput(cmd, "body", file)
			}
			return err
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			job, err := c.Admin.SignalJob(cmd.Context(), api.JobRef{Queue: args[0], ID: args[1], UID: uid}, signal)
			if err != nil {
				return err
			}
			return g.print(cmd, &job)
		}),
	}
	uidFlag(cmd, &uid)
	cmd.Flags().StringVar(&body, "body", "", "the signal's value, as JSON (default: none)")
	cmd.Flags().StringVar(&file, "body-file", "", `file with the value; "-" is standard input`)
	cmd.Flags().StringVar(&signal.Key, "key", "", "idempotency key: a second signal with this name and key is dropped")
	return cmd
}

func (g commands) upgrade() *cobra.Command {
	var req api.UpgradeRequest
	var source, configFile string
	sure := cmdutil.Confirmation{Out: g.Out}
	cmd := &cobra.Command{
		Use:   "upgrade QUEUE [ID] [--recover [--yes]] [--dry-run [--module SOURCE]]",
		Short: "Move workflows to the deployed version of their plugin",
		Long: `Move unfinished workflows to the deployed version of their plugin, if their journals replay on it, and list the others.
A workflow moves only together with its parent and children in the plugin, and only if the deployed version
would have started each unfinished child with the same type and input.
A replay runs in this process, or on the host of --remote, without steps. It has the plugin's config, args, env and secrets only with --config.
It exits 3 if a job stays on its version.

--recover brings back the workflows that a rollback or an aborted canary has left. It drops their last calls if those never
completed and the deployed version does not make them, and retries the jobs that are parked or in backoff. It never drops
or repeats a completed step. It shows its plan and asks for confirmation, or takes --yes.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			if req.Queue = args[0]; len(args) > 1 {
				req.ID = args[1]
			}
			if source != "" {
				module, err := deploy.Load(cmd.Context(), g.Settings.Registries, source)
				if err != nil {
					return cmdutil.Usagef("--module: %v", err)
				}
				req.Module = module.Code
			}
			if req.Recover && !req.DryRun && !sure.Yes {
				if err := g.confirmRecovery(cmd.Context(), c.Admin, &req, configFile, &sure); err != nil {
					return err
				}
			}
			lastColumn, versions := "ERROR", "another version"
			if req.Recover {
				lastColumn, versions = "DETAIL", "a withdrawn version"
			}
			p, staying := g.Out.Rows(cmd, "JOB ID", "FROM", "TO", "OUTCOME", lastColumn), 0
			unhandled := map[string]int{}
			defer g.warnOfUnhandledRequests(unhandled)
			err := g.upgradeJobs(cmd.Context(), c.Admin, req, configFile, func(u api.JobUpgrade) error {
				if u.Outcome == api.UpgradeStays {
					staying++
				}
				why, _, _ := strings.Cut(term.FirstFrame(u.Error), "; ") // the remedy is for a job that has failed
				if u.Dropped != "" {
					why = "drops " + u.Dropped
				}
				if u.UnhandledBy != "" {
					unhandled[u.UnhandledBy]++
					why = cmp.Or(why, "service "+u.UnhandledBy+" has not handled its request")
				}
				p.Row(u, u.ID, model.ShortDigest(u.From), model.ShortDigest(u.To), u.Outcome, why)
				return p.Err
			})
			if err != nil {
				_ = p.Flush()
				return err
			}
			if err := p.End("no workflow of " + req.Queue + " is pinned to " + versions); err != nil || staying == 0 {
				return err
			}
			return broker.ErrJobStatus.With("%s cannot move, and will finish on the old code; to allow a move, put the change behind changed()", english.Plural(staying, "job"))
		}),
	}
	cmd.Flags().BoolVar(&req.Recover, "recover", false, "bring back the workflows of withdrawn versions, if need be without calls that never completed")
	cmd.Flags().BoolVar(&sure.Yes, "yes", false, "with --recover: skip the confirmation prompt")
	cmd.Flags().BoolVar(&req.DryRun, "dry-run", false, "only replay the journals")
	cmd.Flags().StringVar(&source, "module", "", "with --dry-run: a module, plugin folder or registry reference that is not deployed yet")
	cmd.Flags().StringVar(&configFile, "config", "", "host config file that defines the plugin")
	return cmd
}

func (g commands) warnOfUnhandledRequests(jobsByService map[string]int) {
	for _, service := range slices.Sorted(maps.Keys(jobsByService)) {
		g.Out.Warn("service " + service + " has yet to handle what the old version sent for " + english.Plural(jobsByService[service], "job") +
			", and a move does not change those requests. If one turns its queue OFF, run parley message dead-letter and parley queue enable; " +
			"for many, turn the queue's poison_message_handling off until they are dead-lettered. Then rerun the jobs that fail with Error 127")
	}
}

func (g commands) upgradeJobs(ctx context.Context, a *remote.UseCases, req api.UpgradeRequest, configFile string, report func(api.JobUpgrade) error) error {
	if configFile == "" {
		err := a.UpgradeJobs(ctx, req, nil, report)
		rejected, ok := errors.AsType[*broker.Error](err)
		if ok && errors.Is(err, broker.ErrInvalid) {
			return rejected.WithHint("; if the plugin needs its config, env or secrets to start, add --config FILE")
		}
		return err
	}
	f, i, secrets, err := g.Settings.PluginWithSecrets(ctx, a, configFile, "", req.Queue)
	if err != nil {
		return err
	}
	return a.UpgradeJobs(ctx, req, &remote.Configured{Plugin: f.Plugins[i], Secrets: secrets}, report)
}
