package plugincmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/text/english"
)

// tryFlags say that a version is to be tried, not to run.
type tryFlags struct {
	share            float64
	isCanary, shadow bool
}

// check wants one of the two at most.
func (f *tryFlags) check() error {
	if f.shadow && f.isCanary {
		return cmdutil.Usagef("--canary and --shadow are mutually exclusive: pass only one")
	}
	return nil
}

// promote has the version on trial run everywhere.
func (g commands) promote() *cobra.Command {
	wait := api.DefaultRolloutWait
	cmd := &cobra.Command{
		Use:   "promote PLUGIN",
		Short: "Promote a plugin's canary or shadow to handle all work",
		Long: `Promote a plugin's canary or shadow to handle all work on all hosts, as plugin deploy does. Use plugin rollback to end a
trial without promoting, or to undo a promotion. A version that every host rejects is not promoted, nor is a canary
that clearly fails more than the stable version.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			return runRollout(g, cmd, args[0], rolloutsOf(c).promote, api.PromoteRequest{Plugin: args[0], Wait: wait})
		}),
	}
	cmd.Flags().Var(cmdutil.DurationFlag{To: &wait}, "wait", "how long to wait for the hosts to run it")
	return cmd
}

// trial shows how the version on trial does.
func (g commands) trial() *cobra.Command {
	return &cobra.Command{
		Use:   "trial PLUGIN",
		Short: "Show the results of a plugin's canary or shadow",
		Long: `Show a canary's failure rate next to the running version's, or the fields in which a shadow's results differ, with an
example message. For an aborted canary, shows the reason and the jobs that it leaves.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			trial, err := c.Admin.PluginTrial(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			return g.printTrial(cmd, &trial)
		}),
	}
}

func (g commands) printTrial(cmd *cobra.Command, t *api.Trial) error {
	pairs := []any{"plugin", t.Plugin, "version", model.ShortDigest(t.SHA256), "status", rolloutText[t.Status], "may now", joined(t.Added), "may no more", joined(t.Dropped)}
	pairs = append(pairs, "deadline", term.UnlessZero(t.Deadline.Time()))
	switch t.Status {
	case api.RolloutRefused:
		return g.Out.Object(cmd, t, pairs...)
	case api.TrialShadow:
		pairs = append(pairs, "repeated", english.Plural(t.Compared, "message"), "left out", t.LeftOut, "different", t.Different)
		for _, f := range t.Differences {
			pairs = append(pairs, "differs", fmt.Sprintf("%s, in %s, such as at message %d of %s", f.Field, english.Plural(f.Count, "message"), f.SequenceNumber, f.Queue))
		}
		return g.Out.Object(cmd, t, pairs...)
	case api.TrialCanary:
		pairs = append(pairs, "share", english.Percent(t.Share))
	}
	pairs = append(pairs, "failed", model.Failures(t.Units, t.Failed), "beside it", model.ShortDigest(t.Kept), "of that failed", model.Failures(t.KeptUnits, t.KeptFailed))
	pairs = append(pairs, "still waiting", term.When(t.Waiting > 0, english.Plural(t.Waiting, "provisional result")), "warning", t.Objection)
	return g.Out.Object(cmd, t, append(pairs, term.Lines("warning", t.Warnings)...)...)
}
