package hostcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/hidden/inclient"
	"parley/internal/runner/postgres"
	"parley/internal/server"
)

const migrationConsequence = "cannot be undone, and earlier releases of Parley can no longer open the namespace"

func (g commands) upgradeFormat() *cobra.Command {
	p := &applying{Deps: cmdutil.Deps(g), sure: cmdutil.Confirmation{Out: g.Out}, checkPlugins: true, isUpgrade: true}
	cmd := &cobra.Command{
		Use:   "upgrade-format [-f FILE] [--dry-run] [--yes]",
		Short: "Check an upgrade from an earlier release, or migrate its namespace to this storage format",
		Long: `Migrate a namespace of an earlier release to this release's storage format. A new host does the same when it starts.

Run it with --dry-run -f FILE before you stop anything. It checks Redis, the file, its modules, secrets and databases as
a host of this release would, and prints what would change, and which hosts the migration waits for. It changes nothing,
and fails only if this release would reject something.

The migration cannot be undone, and is rejected while an earlier release uses the namespace. It does not apply the file.
If it is interrupted, run it again or start a host.`,
		Args: cmdutil.NoArgsButFile,
		PreRunE: func(*cobra.Command, []string) error {
			if p.dryRun {
				return nil
			}
			return p.sure.Require(migrationConsequence)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if p.file != "" {
				return p.resolve(cmd, func(r *resolved) error { return p.upgradeWithFile(cmd, r) })
			}
			p.Settings.AllowEarlierFormat()
			return p.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, _ []string) error { return p.upgrade(cmd, c) })(cmd, args)
		},
	}
	cmdutil.FileFlag(cmd, &p.file)
	cmd.Flags().BoolVar(&p.dryRun, "dry-run", false, "only check, and print what would change")
	g.Settings.RegistryFlags(cmd.Flags())
	p.sure.Flag(cmd)
	return cmd
}

func (p *applying) upgradeWithFile(cmd *cobra.Command, r *resolved) error {
	if err := server.CheckHost(serverOptions(p.Settings, r.file, nil)); err != nil {
		return err
	}
	if err := p.checkSchemas(cmd.Context(), r); err != nil {
		return err
	}
	r.defs.Origin.Yield = true // as a host applies it
	changes, err := r.link.Admin.PreviewApply(cmd.Context(), r.defs)
	switch {
	case err != nil:
		return err
	case p.dryRun:
		return p.print(cmd, r.file, r.link.Opt, changes)
	}
	p.Conn.Announce(p.Settings.Where(r.link.Opt))
	return p.upgrade(cmd, r.link.Redis)
}

// checkSchemas rejects what keeps a host from starting. An outage does not.
func (p *applying) checkSchemas(ctx context.Context, r *resolved) error {
	for i := range r.file.Databases {
		opt, err := p.Settings.Database(r.file, i, r.link.Opt.Namespace)
		if err != nil {
			return err
		}
		if err := postgres.Diagnose(ctx, opt.URL, opt.Namespace).Problem; errors.Is(err, broker.ErrDatabaseSchema) {
			return fmt.Errorf("database %s: %w", opt.Name, err)
		} else if err != nil {
			p.Out.Warn("database "+opt.Name+" has a problem, although a host would start", "error", err)
		}
	}
	return nil
}

func (p *applying) upgrade(cmd *cobra.Command, c *cmdutil.Connection) error {
	migration := inclient.Store(c.Client).Migration()
	plan, err := migration.Plan(cmd.Context())
	if err == nil && !p.dryRun && plan != nil {
		if err = migration.CheckStopped(cmd.Context()); err == nil {
			err = p.sure.Ask("migrates namespace %s. That %s", c.Opt.Namespace, migrationConsequence)
		}
		if err == nil {
			err = inclient.Store(c.Client).Migrate(cmd.Context())
		}
	}
	if err != nil {
		return err
	}
	var changes []api.Change
	for _, change := range plan {
		changes = append(changes, api.Change(change))
	}
	return p.printChanges(cmd, c.Opt, changes, "nothing to do: the namespace has this release's storage format")
}
