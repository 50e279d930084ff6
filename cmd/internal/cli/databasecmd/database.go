// Package databasecmd has the command database.
package databasecmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/runner/postgres"
)

type commands cmdutil.Deps

// Command returns parley database.
func Command(d cmdutil.Deps) *cobra.Command {
	g := commands(d)
	return cmdutil.Group("database", "Migrate PostgreSQL databases, and show their receipts and outbox",
		cmdutil.Changes(g.migrate(), "file", "owner-url", "db-role"), g.list(), g.stuck(), cmdutil.Changes(g.liftFence()))
}

// migration has the flags of database migrate.
type migration struct {
	commands
	file, ownerURL, role string
	textIndex            string // on, off, or "" to leave it
	print                bool
	config               *config.File
}

func (g commands) migrate() *cobra.Command {
	m := migration{commands: g}
	cmd := &cobra.Command{
		Use:   "migrate [NAME] -f FILE [--owner-url URL] [--db-role ROLE] [--text-index on|off] [--print]",
		Short: "Create or upgrade Parley's schema in the databases of a config file",
		Long: `Create or upgrade the schema parley in each database of a config file, or in the one named. Running it again changes nothing.
It needs no Redis. A database that a queue of the file names in jobs.history also gets the tables for that.

Without --owner-url, the role that hosts connect as creates the schema and owns it, so a plugin's SQL could change Parley's
tables. In production, pass the URL of another role. Its password can be in PGPASSWORD.

--text-index off drops the index for searching a job history by words, which causes most of the history's writes. Searches
then read every row. The choice stays until you change it.

--print writes the SQL to stdout instead, for your own migration tool. If the database cannot be reached, it prints the
whole schema.`,
		RunE: m.run,
	}
	cmd.Flags().StringVarP(&m.file, "file", "f", "", "config file that defines the databases")
	cmd.Flags().StringVar(&m.ownerURL, "owner-url", "", "connect as this role, which will own the schema (default: the URL in the file)")
	cmd.Flags().StringVar(&m.role, "db-role", "", "the role that hosts act as, if a pooler maps their login name (default: the user in the file's URL)")
	cmd.Flags().StringVar(&m.textIndex, "text-index", "", "on or off: whether a job history has an index for words (default: as before, and at first on)")
	cmd.Flags().BoolVar(&m.print, "print", false, "print the SQL and change nothing")
	return cmd
}

func (m *migration) run(cmd *cobra.Command, args []string) error {
	m.Settings.Secrets.AddURL(m.ownerURL)
	databases, err := m.chosen(args)
	if err != nil {
		return err
	}
	if err := m.checkTextIndex(databases); err != nil {
		return err
	}
	if m.print {
		return m.printSQL(cmd, databases[0])
	}
	p := m.Out.Rows(cmd, "DATABASE", "STATUS", "VERSION", "ROLE")
	for _, d := range databases {
		role := m.roleOf(d)
		m.Conn.Announce("database " + d.Name + " at " + postgres.AddressOf(cmp.Or(m.ownerURL, d.URL)))
		done, err := m.migrate(cmd, d, false)
		if err == nil && m.setsTextIndex(d) {
			done.Warning, err = postgres.SetTextIndex(cmd.Context(), cmp.Or(m.ownerURL, d.URL), m.textIndex == "on")
		}
		if err != nil {
			return fmt.Errorf("database %s: %w", d.Name, err)
		}
		if done.Warning != "" {
			m.Out.Warn("database " + d.Name + ": " + done.Warning)
		}
		row := api.DatabaseMigration{Name: d.Name, FromVersion: done.From, Version: max(done.From, postgres.SchemaVersion), Role: role}
		p.Row(row, d.Name, statusOf(&row, done.History || m.setsTextIndex(d)), strconv.Itoa(row.Version), role)
	}
	return p.End("")
}

func (m *migration) setsTextIndex(d postgres.Options) bool {
	return m.textIndex != "" && m.config.HasHistoryIn(d.Name)
}

func (m *migration) checkTextIndex(databases []postgres.Options) error {
	switch {
	case m.textIndex == "":
		return nil
	case m.textIndex != "on" && m.textIndex != "off":
		return cmdutil.Usagef("--text-index must be on or off, got %q", m.textIndex)
	case !slices.ContainsFunc(databases, m.setsTextIndex):
		return cmdutil.Usagef("--text-index is for a database that a queue names in jobs.history, and %s has none", m.file)
	}
	return nil
}

// migrate adds the tables of the job history only if the config file uses them.
func (m *migration) migrate(cmd *cobra.Command, d postgres.Options, dryRun bool) (postgres.Migration, error) {
	migrate := postgres.Migrate
	if m.config.HasHistoryIn(d.Name) {
		migrate = postgres.MigrateWithHistory
	}
	return migrate(cmd.Context(), cmp.Or(m.ownerURL, d.URL), d.Namespace, m.roleOf(d), dryRun)
}

func (m *migration) roleOf(d postgres.Options) string {
	login, _, _ := postgres.LoginOf(d.URL) // reading the options has parsed it
	return cmp.Or(m.role, login)
}

func statusOf(m *api.DatabaseMigration, addedHistory bool) string {
	switch {
	case m.FromVersion == m.Version && !addedHistory:
		return "unchanged"
	case m.FromVersion == 0:
		return "created"
	}
	return "upgraded"
}

// chosen returns the databases that the command is for.
func (m *migration) chosen(args []string) ([]postgres.Options, error) {
	f, opt, err := m.Settings.Load(m.file)
	if err != nil {
		return nil, err
	}
	m.config = f
	var chosen []postgres.Options
	if len(args) > 0 {
		if _, err := f.FindDatabase(args[0]); err != nil {
			return nil, cmdutil.Usagef("%v", err)
		}
	}
	for i := range f.Databases {
		if len(args) > 0 && f.Databases[i].Name != args[0] {
			continue
		}
		d, err := m.Settings.Database(f, i, opt.Namespace)
		if err != nil {
			return nil, err
		}
		chosen = append(chosen, d)
	}
	switch {
	case len(chosen) == 0:
		return nil, cmdutil.Usagef(`%s defines no database: add databases: [{name: shop, url: "env:SHOP_DB"}]`, m.file)
	case len(chosen) > 1 && (m.print || m.ownerURL != "" || m.role != ""):
		return nil, cmdutil.Usagef("%s defines several databases, but --print, --owner-url and --db-role are for one: name it", m.file)
	}
	return chosen, nil
}

func (m *migration) printSQL(cmd *cobra.Command, d postgres.Options) error {
	role := m.roleOf(d)
	planned, err := m.migrate(cmd, d, true)
	if err != nil && !errors.Is(err, broker.ErrDatabaseUnreachable) {
		return fmt.Errorf("database %s: %w", d.Name, err)
	}
	script := planned.SQL()
	if m.setsTextIndex(d) {
		script += postgres.TextIndexSQL(m.textIndex == "on")
	}
	if m.Settings.JSON() {
		return term.WriteJSON(cmd.OutOrStdout(), api.DatabaseMigration{Name: d.Name, FromVersion: planned.From, Version: postgres.SchemaVersion, Role: role, SQL: script})
	}
	return term.WriteText(cmd.OutOrStdout(), script)
}

const noReports = "no host has reported a database in the last five minutes"

func (g commands) list() *cobra.Command {
	return &cobra.Command{
		Use:   "list",
		Short: "Show pending receipts and the outbox of each database, as hosts last reported them",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			databases, err := c.Admin.Databases(cmd.Context())
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "DATABASE", "PENDING RECEIPTS", "OUTBOX LAG", "STUCK ROWS", "ERROR")
			for _, d := range databases {
				lag := time.Duration(d.OutboxLagSeconds * float64(time.Second)).Round(time.Millisecond)
				p.Row(d, d.Name, strconv.FormatInt(d.PendingReceipts, 10), lag.String(), strconv.FormatInt(d.StuckRows, 10), problemOf(&d))
			}
			return p.End(noReports)
		}),
	}
}

// staleReport is the age at which a report is overdue. Hosts make one every 10 s.
const staleReport = 25 * time.Second

func problemOf(d *api.Database) string {
	if age := time.Duration(d.AgeSeconds) * time.Second; age > staleReport {
		return strings.TrimSuffix(fmt.Sprintf("these figures are %v old: check that a host is running; %s", age, d.Error), "; ")
	}
	if d.Error == "" && d.RewoundQueues > 0 {
		return "Redis has lost committed effects: see parley events --type receipts_lost"
	}
	return d.Error
}

func (g commands) stuck() *cobra.Command {
	return &cobra.Command{
		Use:   "stuck",
		Short: "List outbox rows that the broker rejected, up to 20 per database",
		Long: `List outbox rows that the broker rejected, up to 20 per database. Such a row stays in parley.outbox with its error, is tried
again every 5 s, and holds up only the later rows of its session. Remove the cause, or update or delete the row by its id.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			databases, err := c.Admin.Databases(cmd.Context())
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "DATABASE", "ID", "QUEUE", "SESSION", "ERROR")
			for _, d := range databases {
				for _, row := range d.Stuck {
					p.Row(row, d.Name, row.ID, row.Queue, row.SessionID, row.Error)
				}
			}
			if len(databases) == 0 {
				return p.End(noReports)
			}
			return p.End("no stuck rows in the last report; parley database list says if that is old")
		}),
	}
}

func (g commands) liftFence() *cobra.Command {
	return &cobra.Command{
		Use:   "lift-fence NAME",
		Short: "Let queues go on without the recovery of a database",
		Long: `After Redis has restarted or failed over, job queues and queues with a database wait until a host has applied that database's receipts.
This command ends the wait. Use it for a database that you have removed from the config, or that stays down for too long.

If Redis has lost writes, a job that the database had cancelled can then run, and a signal can go to a job that had ended. SQL still
commits once. A running host of the database registers it again for the next failover.`,
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			lifted, err := c.Admin.LiftFence(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "DATABASE", "QUEUES")
			p.Row(lifted, lifted.Database, strconv.Itoa(lifted.Queues))
			return p.End("")
		}),
	}
}
