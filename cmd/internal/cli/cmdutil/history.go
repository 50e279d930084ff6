package cmdutil

import (
	"github.com/spf13/cobra"

	"parley/internal/config"
	"parley/internal/hidden/inadmin"
	"parley/internal/hidden/inclient"
	"parley/internal/runner/postgres"
)

const historyAnnotation = "history"

// WithHistoryFlag adds the flag with which Connector.Action also opens the job history and the dialog archive.
func WithHistoryFlag(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().StringP("file", "f", "", "config file that defines the databases of jobs.history and archive_database (default: only Redis is read)")
	cmd.Flags().Lookup("file").Annotations = map[string][]string{historyAnnotation: nil}
	Selects(cmd, "file")
	return cmd
}

// optionsFor returns the config file of WithHistoryFlag, or nil, and the options of the connection.
func (c *Connector) optionsFor(cmd *cobra.Command) (*config.File, ConnectOptions, error) {
	if flag := cmd.Flags().Lookup("file"); flag != nil && flag.Changed {
		if _, isForHistory := flag.Annotations[historyAnnotation]; isForHistory {
			return c.Settings.Load(flag.Value.String())
		}
	}
	opt, err := c.Settings.ConnectOptions(nil)
	return nil, opt, err
}

// openHistory gives the connection's Admin the databases that f uses for history. It connects to none yet.
func (c *Connector) openHistory(f *config.File, b *Connection) (closeAll func(), err error) {
	var databases []*postgres.Database
	closeAll = func() {
		for _, db := range databases {
			db.Close()
		}
	}
	for i := 0; f != nil && i < len(f.Databases); i++ {
		opt, err := c.Settings.Database(f, i, b.Client.Namespace())
		if err != nil && !f.HasHistoryIn(f.Databases[i].Name) { // the user need not have the secrets of other databases
			continue
		} else if err != nil {
			return closeAll, err
		}
		db, err := postgres.Open(inclient.Store(b.Client), opt)
		if err != nil {
			return closeAll, err
		}
		databases = append(databases, db)
	}
	inadmin.Of(b.Admin).UseDatabases(databases...)
	return closeAll, nil
}
