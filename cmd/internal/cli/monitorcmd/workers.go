package monitorcmd

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
)

func (g commands) workers() *cobra.Command {
	return &cobra.Command{
		Use:   "workers",
		Short: "List the Node and Python workers that poll for messages",
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, _ []string) error {
			workers, err := c.Admin.Workers(cmd.Context())
			if err != nil {
				return err
			}
			p := g.Out.Rows(cmd, "NAME", "STATUS", "CLIENT", "QUEUES", "RUNNING", "LAST SEEN")
			for _, w := range workers {
				var running any = "unknown"
				if w.Running != nil {
					running = *w.Running
				}
				p.Row(w, w.Name, w.Status, w.Client, strings.Join(w.Queues, ", "), running, term.OrNever(time.Time(w.LastSeen)))
			}
			return p.End("no workers in namespace " + c.Opt.Namespace)
		}),
	}
}
