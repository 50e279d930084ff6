package monitorcmd

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/admin"
	"parley/api"
	"parley/client"
	"parley/cmd/internal/cli/cmdutil"
	"parley/internal/config"
	"parley/internal/hidden/inadmin"
	"parley/internal/plugin/templates"
	"parley/internal/runner/postgres"
)

// doctor opens no broker before Redis has passed, because a broker rejects a server that is not fit.
func (g commands) doctor() *cobra.Command {
	var acl bool
	var file string
	cmd := &cobra.Command{
		Use:   "doctor [-f FILE]",
		Short: "Check a Redis server: version, eviction, ACL permissions, persistence, cluster, clock, latency",
		Long: `Check whether a Redis server is suitable: version, eviction policy, ACL permissions, persistence, cluster, clock and
latency. On a Cluster, every master is checked. It also shows the namespace's storage format, and lists the databases
that queues would wait for after a restart, and the running hosts that have no memory limit,
differ in revision, grants or settings, or lack the key to a stored secret. Nothing is changed.

With -f, the server is the one of that config file, and its PostgreSQL databases are checked too: version, schema,
durability, whether the role is too powerful for a plugin, and whether the connections of the running hosts fit
max_connections. So are its templates' keys: they must open every stored secret.

--acl skips the checks and needs no Redis: it prints an ACL SETUSER command that grants the URL's user the minimum
permissions for the namespace. Without a user in the URL, it is for a new one named parley. Add on >PASSWORD yourself.

Exits with 0 if there are no errors (warnings are allowed), and with 2 if a setting must be changed.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			g.Settings.AllowEarlierFormat()
			f, opt, err := g.doctorTarget(file)
			if err != nil {
				return err
			}
			at := opt.Client()
			if acl {
				return g.printACL(cmd, at)
			}
			diagnosis, err := admin.Doctor(cmd.Context(), at)
			if err != nil {
				return err
			}
			diagnosis.Findings = append(diagnosis.Findings, g.fileKeyFindings(cmd.Context(), f, opt, diagnosis.Findings)...)
			databases := make([]postgres.Options, len(f.Databases))
			for i := range databases {
				if databases[i], err = g.Settings.Database(f, i, opt.Namespace); err != nil {
					return err
				}
			}
			hosts := 0
			if needsHosts := len(databases) > 0 || opt.HasEnvironment(); needsHosts && diagnosis.Err() == nil {
				if hosts, err = g.countHosts(cmd.Context(), opt); err != nil {
					return err
				}
			}
			diagnosis.Findings = append(diagnosis.Findings, inadmin.DiagnoseDatabases(cmd.Context(), databases, hosts)...)
			p := g.Out.Rows(cmd, "CHECK", "LEVEL", "VALUE", "ADVICE")
			for _, f := range diagnosis.Findings {
				p.Row(f, f.Check, f.Level, f.Value, f.Advice)
			}
			return cmp.Or(p.End(""), diagnosis.Err())
		},
	}
	cmd.Flags().BoolVar(&acl, "acl", false, "print an ACL SETUSER command with the minimum permissions that Parley needs")
	cmd.Flags().StringVarP(&file, "file", "f", "", "config file whose Redis server and databases to check")
	return cmd
}

// fileKeyFindings checks the stored secrets with the keys of the file, unless earlier findings say that Redis is not fit.
func (g commands) fileKeyFindings(ctx context.Context, f *config.File, opt cmdutil.ConnectOptions, earlier []api.Finding) []api.Finding {
	isUnfit := slices.ContainsFunc(earlier, func(f api.Finding) bool { return f.Level == api.LevelError && f.Check != "secrets" })
	if isUnfit || len(f.PluginTemplates) == 0 {
		return nil
	}
	var lost string
	c, err := g.Conn.Link(ctx, opt)
	if err == nil {
		defer c.Close()
		lost, err = g.Settings.UnreadableSecrets(ctx, c.Admin, f, g.Out.Warn)
	}
	finding := api.Finding{Check: "secrets with the file", Level: api.LevelOK, Value: "its keys open all that are stored for its templates"}
	switch {
	case err != nil: // often a variable that only hosts have
		finding.Level, finding.Value, finding.Advice = api.LevelWarning, "unknown", "it could not be checked: "+err.Error()
	case lost != "":
		finding.Level, finding.Value, finding.Advice = api.LevelError, "unreadable: "+lost, templates.Remedy
	}
	return []api.Finding{finding}
}

// countHosts also rejects the hosts of another environment.
func (g commands) countHosts(ctx context.Context, opt cmdutil.ConnectOptions) (int, error) {
	c, err := g.Conn.Link(ctx, opt)
	if err != nil {
		return 0, err
	}
	defer c.Close()
	hosts, err := c.Admin.Hosts(ctx)
	return len(hosts), err
}

func (g commands) doctorTarget(file string) (*config.File, cmdutil.ConnectOptions, error) {
	if file != "" {
		return g.Settings.Load(file)
	}
	opt, err := g.Settings.ConnectOptions(nil)
	return &config.File{}, opt, err
}

// printACL prints the minimum permissions as a command for redis-cli.
func (g commands) printACL(cmd *cobra.Command, opt client.Options) error {
	acl, err := admin.MinimumACL(opt)
	if err != nil {
		return err
	}
	return g.Out.Result(cmd, acl, "%s\n# to enable all doctor checks, add: +%s\n", acl.Line, strings.Join(acl.Advised, " +"))
}
