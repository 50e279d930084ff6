package plugincmd

import (
	"cmp"
	"errors"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/model"
)

// ProjectCommands returns parley deploy and parley rollback.
func ProjectCommands(d cmdutil.Deps) []*cobra.Command {
	return []*cobra.Command{cmdutil.Changes(commands(d).deployProject(), "canary"), cmdutil.Changes(commands(d).rollBackProject())}
}

func (g commands) deployProject() *cobra.Command {
	var path string
	r := releaseRun{g: g, flags: &deployFlags{wait: api.DefaultRolloutWait}}
	cmd := &cobra.Command{
		Use:   "deploy -f FILE [--dry-run] [--allow] [--canary 10% [--promote]] [--note TEXT]",
		Short: "Deploy the plugins and definitions of a config file, and switch all plugins in one step",
		Long: `Build each source of a config file, have the hosts start the changed plugins without work, apply the definitions, and
switch all plugins in one step. The file needs a name. One that parley build wrote needs no compiler.

If a host's file lacks a plugin, grant, secret, config key, webhook or database of this one, the command prints the lines
to add and exits with 2. If a host rejects a module, it exits with 1. No plugin has switched then. After an interruption,
run it again. Nothing is pruned; a definition that has left the file is named. A plugin's first version is validated,
but starts only with the switch.

With --canary and --promote, every changed plugin must first pass as a canary, as in plugin deploy. Without --promote, the
canaries stay: finish with another deploy, or end them with rollback.`,
		Args: cmdutil.NoArgsButFile,
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			return r.flags.promotion.check(cmd.Flags(), g.Settings, true, r.flags.trial.share)
		},
		RunE: g.withProject(&path, func(cmd *cobra.Command, c *cmdutil.Link, f *config.File, _ []string) error {
			g.Out.WarnAll(f.Warnings()...)
			r.canaryRun, r.file, r.req.Wait = canaryRun{rolloutsOf(c), g.Out, r.flags.promotion}, f, r.flags.wait
			return r.run(cmd)
		}),
	}
	cmdutil.FileFlag(cmd, &path)
	cmd.Flags().BoolVar(&r.dryRun, "dry-run", false, "build, check and print the plan, but start no module and change nothing")
	r.flags.add(cmd.Flags(), g.Settings)
	return cmd
}

func (g commands) rollBackProject() *cobra.Command {
	var path string
	req := api.ReleaseRollbackRequest{Wait: api.DefaultRolloutWait}
	cmd := &cobra.Command{
		Use:   "rollback [RELEASE] -f FILE",
		Short: "Take back the code of the latest deploy of a config file, in one step",
		Long: `Return the plugins that the latest release has changed to their versions before it, in one step. Definitions and data stay.
With its id, a repeat changes nothing; without it, a repeat goes back one release more.

A deploy that fails cleans up after itself, so do not follow it with a rollback. If a later deploy has staged a version,
only its trials end, unless you name the release.`,
		RunE: g.withProject(&path, func(cmd *cobra.Command, c *cmdutil.Link, f *config.File, args []string) error {
			for _, p := range f.Plugins {
				if p.Source != "" {
					req.Plugins = append(req.Plugins, p.Name)
				}
			}
			req.Release = strings.Join(args, "")
			waiting := g.Out.Progress("waiting for the hosts", 0)
			result, err := c.Admin.RollBackRelease(cmd.Context(), req)
			waiting.End()
			return g.printRelease(cmd, &result, err)
		}),
	}
	cmdutil.FileFlag(cmd, &path)
	cmd.Flags().Var(cmdutil.DurationFlag{To: &req.Wait}, "wait", "how long to wait for the hosts to run it")
	return cmd
}

// withProject reads the config file at path, and connects to its namespace.
func (g commands) withProject(path *string, do func(*cobra.Command, *cmdutil.Link, *config.File, []string) error) func(*cobra.Command, []string) error {
	return func(cmd *cobra.Command, args []string) error {
		g.Settings.AllowRemote()
		f, opt, err := g.Settings.Load(*path)
		if err != nil {
			return err
		}
		if f.Name == "" {
			return cmdutil.Usagef("%s needs a name, by which the hosts of this project are known; add one, such as name: shop", *path)
		}
		opt.Log = g.Out.Warn
		c, err := g.Conn.Link(cmd.Context(), opt)
		if err != nil {
			return err
		}
		defer c.Close()
		g.Conn.Announce(g.Settings.Where(c.Opt))
		return do(cmd, c, f, args)
	}
}

// printRelease prints a result if there is one, and returns the error that goes with it.
func (g commands) printRelease(cmd *cobra.Command, r *api.Release, err error) error {
	if r.Status == "" {
		return err
	}
	g.Out.WarnAll(r.Warnings...)
	pairs := []any{"release", r.ID, "status", strings.ReplaceAll(r.Status, "_", " ")}
	for _, d := range r.Plugins {
		versions := model.ShortDigest(d.SHA256)
		if d.Before != d.SHA256 {
			versions = model.ShortDigest(d.Before) + " → " + versions
		}
		pairs = append(pairs, "plugin", d.Plugin+" "+versions+", "+strings.ReplaceAll(d.Status, "_", " ")+"; runs on "+cmp.Or(runsOn(d.Hosts, d.SHA256), "none"),
			"may now", joined(d.Added), "may no more", joined(d.Dropped))
	}
	for _, c := range r.Definitions {
		pairs = append(pairs, c.Action, strings.TrimSuffix(strings.ReplaceAll(c.Kind, "_", " ")+" "+c.Name+": "+c.Detail, ": "))
	}
	pairs = append(pairs, term.Lines("remains", r.Remains)...)
	if err == nil && r.Incomplete != "" {
		err = errors.New(r.Incomplete)
	}
	return cmp.Or(g.Out.Object(cmd, r, pairs...), err)
}
