package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/api"
	"parley/broker"
	"parley/internal/english"
)

// tryFlags say that a version is to be tried, not to run.
type tryFlags struct {
	share  float64 // of a canary; 0: it is none
	shadow bool
}

func (f *tryFlags) add(flags *pflag.FlagSet) {
	flags.Var(shareFlag{&f.share}, "canary", "run it as a canary on this share of the work, 1% to 99%")
	flags.BoolVar(&f.shadow, "shadow", false, "run it as a shadow: repeat attempts without effects, and count the differences")
}

// check wants one of the two at most.
func (f *tryFlags) check() error {
	if f.shadow && f.share > 0 {
		return usage("--canary and --shadow are mutually exclusive: pass only one")
	}
	return nil
}

// tries reports whether one of them is given.
func (f *tryFlags) tries() bool { return f.shadow || f.share > 0 }

// try stores a module and puts it on trial.
func (g pluginCommands) try(cmd *cobra.Command, c *connection, served pluginHosts, f *deployFlags, name string, v broker.DeployedVersion, code []byte, may mayChange) error {
	ctx := cmd.Context()
	d, err := c.plugs.Deployment(ctx, name)
	if err != nil {
		return err
	}
	if d.Digest == v.Digest || d.Revision == 0 && served.allRun(name, v.Digest) {
		return broker.ErrNoTrial.With("version %s of plugin %s runs already: there is nothing to try", broker.ShortDigest(v.Digest), name)
	}
	if _, err = c.plugs.StoreModule(ctx, code); err != nil {
		return err
	}
	if _, err = changeDeployment(ctx, c, d, func(d broker.Deployment) (broker.Deployment, error) { return d.Try(v, f.trial.share), nil }); err != nil {
		return err
	}
	p := g.out.progress("waiting for the hosts of "+name, 0)
	late := awaitTrial(ctx, c, name, v.Digest, f.wait)
	p.end()
	g.warnOfAnotherName(ctx, c, name, code)
	if d, err = c.plugs.Deployment(ctx, name); err != nil {
		return err
	}
	if err := g.printTrial(cmd, c, &d, may); err != nil {
		return err
	}
	return late
}

// awaitTrial waits until every host of a plugin tries the version.
func awaitTrial(ctx context.Context, c *connection, plugin, digest string, patience time.Duration) error {
	_, err := awaitEach(ctx, c, plugin, patience, func(m *hostMonitor) (bool, error) {
		if m.Refused == digest {
			return true, fmt.Errorf("plugin %s: host %s cannot try version %s, and keeps %s: %s", plugin, m.host, broker.ShortDigest(digest), broker.ShortDigest(m.Digest), m.Refusal)
		}
		return m.OnTrial == digest, nil
	})
	return err
}

// promote has the version on trial run everywhere.
func (g pluginCommands) promote() *cobra.Command {
	wait := deployPatience
	cmd := &cobra.Command{
		Use:   "promote PLUGIN",
		Short: "Promote a plugin's canary or shadow to handle all work",
		Long: `Promote a plugin's canary or shadow to handle all work on all hosts, as plugin deploy does. Use plugin rollback to end a
trial without promoting, or to undo a promotion. A version that every host rejects is not promoted.`,
		Args: exactly("PLUGIN"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			was, err := deploymentOf(cmd, c, args[0])
			if err != nil {
				return err
			}
			served, err := pluginsOnHosts(cmd.Context(), c)
			if err != nil {
				return err
			}
			if served.allRefuse(was.Plugin, was.OnTrial()) {
				return fmt.Errorf("version %s is not promoted, since no host can run it: %s; parley plugin rollback %s ends its trial",
					broker.ShortDigest(was.OnTrial()), served[was.Plugin][0].Refusal, was.Plugin)
			}
			d, err := changeDeployment(cmd.Context(), c, was, promoteFrom(&was))
			if err != nil {
				return err
			}
			return g.printDeployed(cmd, c, api.Deployed{Plugin: d.Plugin, SHA256: d.Digest, Before: was.Digest, Status: "deployed", Added: []string{}, Dropped: []string{}}, wait)
		}),
	}
	cmd.Flags().Var(span{&wait}, "wait", "how long to wait for the hosts to run it")
	return cmd
}

// promoteFrom returns the change that promotes the version on trial in seen, and no other that has replaced it since.
func promoteFrom(seen *broker.Deployment) func(broker.Deployment) (broker.Deployment, error) {
	return func(d broker.Deployment) (broker.Deployment, error) {
		if now := d.OnTrial(); now != "" && now != seen.OnTrial() {
			return d, broker.ErrDeployedMeanwhile.With("version %s of plugin %s was put on trial meanwhile; check it with parley plugin trial", broker.ShortDigest(now), d.Plugin)
		}
		return d.Promote()
	}
}

// trial shows how the version on trial does.
func (g pluginCommands) trial() *cobra.Command {
	return &cobra.Command{
		Use:   "trial PLUGIN",
		Short: "Show the results of a plugin's canary or shadow",
		Long: `Show a canary's failure rate next to the running version's, or the fields in which a shadow's results differ, with an
example message. For an aborted canary, shows the reason.`,
		Args: exactly("PLUGIN"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			d, err := deploymentOf(cmd, c, args[0])
			if err != nil {
				return err
			}
			if d.OnTrial() == "" && d.GivenUp == nil {
				return broker.ErrNoTrial.With("plugin %s has no canary and no shadow", d.Plugin)
			}
			return g.printTrial(cmd, c, &d, mayChange{})
		}),
	}
}

// printTrial shows the trial of d, and of one that begins what its version may do more and less.
func (g pluginCommands) printTrial(cmd *cobra.Command, c *connection, d *broker.Deployment, may mayChange) error {
	j, err := trialFor(cmd.Context(), c, d)
	if err != nil {
		return err
	}
	served, err := pluginsOnHosts(cmd.Context(), c)
	if err != nil {
		return err
	}
	if served.allRefuse(d.Plugin, d.OnTrial()) {
		j.Status = statusRefused
	}
	j.Added, j.Dropped = may.added, may.dropped
	pairs := []any{"plugin", d.Plugin, "version", broker.ShortDigest(j.SHA256), "status", trialStatus[j.Status], "may now", orNone(j.Added), "may no more", orNone(j.Dropped)}
	if j.Status == statusRefused {
		return g.out.object(cmd, j, pairs...)
	}
	if j.Status == "shadow" {
		pairs = append(pairs, "repeated", english.Plural(j.Compared, "attempt"), "left out", j.LeftOut, "different", j.Different)
		for _, f := range j.Differences {
			pairs = append(pairs, "differs", fmt.Sprintf("%s, in %s, such as at message %d of %s", f.Field, english.Plural(f.Count, "attempt"), f.SequenceNumber, f.Queue))
		}
		return g.out.object(cmd, j, pairs...)
	}
	if j.Status == "canary" {
		pairs = append(pairs, "share", api.Percent(j.Share))
	}
	return g.out.object(cmd, j, append(pairs, "failed", api.Failures(j.Units, j.Failed), "beside it", broker.ShortDigest(d.Digest), "of that failed", api.Failures(j.KeptUnits, j.KeptFailed))...)
}

// trialStatus says what a version on trial is.
var trialStatus = map[string]string{"canary": "canary", "shadow": "shadow", "given_up": "aborted: too many failures", statusRefused: refusedText}

// trialFor is the trial of d, nil when there is none and no canary was given up.
func trialFor(ctx context.Context, c *connection, d *broker.Deployment) (*api.Trial, error) {
	if d.OnTrial() == "" {
		if d.GivenUp == nil {
			return nil, nil
		}
		return api.NewTrial(d, &broker.Trial{Canary: d.GivenUp.Canary, Current: d.GivenUp.Current}), nil
	}
	counts, err := c.plugs.Trial(ctx, d.Plugin, d.Trial)
	if err != nil {
		return nil, err
	}
	return api.NewTrial(d, &counts), nil
}
