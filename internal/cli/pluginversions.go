package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/broker/near"
)

// list shows the plugins that hosts serve, and those that were deployed.
func (g pluginCommands) list() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "List all plugins with their deployed and running versions",
		Args:  exactly(),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, _ []string) error {
			all, err := c.plugs.Deployments(cmd.Context())
			if err != nil {
				return err
			}
			served, err := pluginsOnHosts(cmd.Context(), c)
			if err != nil {
				return err
			}
			for _, name := range served.names() {
				if !slices.ContainsFunc(all, func(d broker.Deployment) bool { return d.Plugin == name }) {
					all = append(all, broker.Deployment{Plugin: name})
				}
			}
			slices.SortFunc(all, func(a, b broker.Deployment) int { return strings.Compare(a.Plugin, b.Plugin) })
			p := g.out.rows(cmd, "PLUGIN", "VERSION", "DEPLOYED", "BY", "VERSIONS", "RUNS ON", "TRIAL", "ERROR")
			for i := range all {
				d := &all[i]
				v, _ := d.Version(d.Digest)
				refusal := ""
				for _, m := range served[d.Plugin] {
					if m.Refused != "" {
						refusal = m.host + " cannot run " + broker.ShortDigest(m.Refused) + ": " + m.Refusal
					}
				}
				trial, err := trialFor(cmd.Context(), c, d)
				if err != nil {
					return err
				}
				p.row(api.Plugin{Plugin: d.Plugin, SHA256: d.Digest, Deployed: api.Time(v.Time), Client: v.Client, Versions: len(d.History), Hosts: served.json(d.Plugin), Trial: trial},
					d.Plugin, broker.ShortDigest(d.Digest), v.Time, v.Client, len(d.History), served.text(d.Plugin, d.Digest), trial.Text(), refusal)
			}
			return p.end("no plugins in namespace " + c.opt.namespace)
		}),
	}
}

// history shows the versions of one plugin.
func (g pluginCommands) history() *cobra.Command {
	return &cobra.Command{
		Use:   "history PLUGIN",
		Short: "Show the stored versions of a plugin, most recently deployed first",
		Args:  exactly("PLUGIN"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			d, err := deploymentOf(cmd, c, args[0])
			if err != nil {
				return err
			}
			served, err := pluginsOnHosts(cmd.Context(), c)
			if err != nil {
				return err
			}
			d.Digest = served.actual(d).Digest
			p := g.out.rows(cmd, "VERSION", "STATUS", "DEPLOYED", "BY", "BYTES", "MODULE")
			for i := range d.History {
				v := &d.History[i]
				j := api.NewPluginVersion(&d, v)
				if served.allRefuse(d.Plugin, v.Digest) {
					j.Status = statusRefused
				}
				p.row(j, broker.ShortDigest(v.Digest), j.Status, v.Time, v.Client, v.Bytes, v.From)
			}
			return p.end("")
		}),
	}
}

// deploymentOf returns that of a plugin which was deployed.
func deploymentOf(cmd *cobra.Command, c *connection, name string) (broker.Deployment, error) {
	d, err := c.plugs.Deployment(cmd.Context(), name)
	if err != nil || d.Revision > 0 {
		return d, err
	}
	all, err := c.plugs.Deployments(cmd.Context())
	if err != nil {
		return d, err
	}
	names := make([]string, len(all))
	for i := range all {
		names[i] = all[i].Plugin
	}
	return d, broker.ErrUnknownEntity.With("plugin %q was never deployed; %s", name, near.Hint(name, names, "its hosts run the source in their config files"))
}

// rollback has all hosts run an earlier version again.
func (g pluginCommands) rollback() *cobra.Command {
	var to string
	wait := deployPatience
	cmd := &cobra.Command{
		Use:   "rollback PLUGIN [--to VERSION]",
		Short: "Roll all hosts back to an earlier version of a plugin",
		Long: `Roll all hosts back to the previous version of a plugin, or with --to to any version in plugin history. Hosts switch as
they do for plugin deploy. During a canary or shadow trial, rollback without --to only ends the trial. After a canary
was aborted automatically, it reports that and keeps the running version; use --to to go further back.`,
		Args: exactly("PLUGIN"),
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			was, err := deploymentOf(cmd, c, args[0])
			if err != nil {
				return err
			}
			d, err := changeDeployment(cmd.Context(), c, was, rollBackFrom(&was, to))
			if err != nil {
				return err
			}
			j := api.Deployed{Plugin: d.Plugin, SHA256: d.Digest, Before: was.Digest, Status: "rolled_back", Added: []string{}, Dropped: []string{}}
			switch {
			case d.Digest != was.Digest:
			case d.GivenUp != nil:
				j.Status = "trial_ended"
				g.out.warn(abortedCanaryText(&d))
			case was.OnTrial() != "":
				j.Status = "trial_ended"
			default:
				j.Status = "unchanged"
			}
			return g.printDeployed(cmd, c, j, wait)
		}),
	}
	cmd.Flags().StringVar(&to, "to", "", "version to restore, as a SHA-256 prefix (default: the previous version)")
	_ = cmd.RegisterFlagCompletionFunc("to", cobra.NoFileCompletions) // elsewhere it is a service
	cmd.Flags().Var(span{&wait}, "wait", "how long to wait for the hosts to run it")
	return cmd
}

// rollBackFrom returns the change for a rollback that was decided on seen. If that ends a trial, and somebody else ends it first, the running
// version stays.
func rollBackFrom(seen *broker.Deployment, to string) func(broker.Deployment) (broker.Deployment, error) {
	return func(d broker.Deployment) (broker.Deployment, error) {
		if to == "" && seen.OnTrial() != "" && d.OnTrial() == "" {
			return d, nil
		}
		return d.RollBack(to)
	}
}

// abortedCanaryText explains why a rollback changed nothing.
func abortedCanaryText(d *broker.Deployment) string {
	text := fmt.Sprintf("canary %s was already aborted after it failed %s; version %s keeps running",
		broker.ShortDigest(d.GivenUp.Digest), api.Failures(d.GivenUp.Canary.Units, d.GivenUp.Canary.Failed), broker.ShortDigest(d.Digest))
	if v, _ := d.Version(d.Digest); v.Before != "" {
		text += fmt.Sprintf("; to go further back, run parley plugin rollback %s --to %s", shellWord(d.Plugin), broker.ShortDigest(v.Before))
	}
	return text
}
