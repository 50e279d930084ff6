// Package namespacecmd has the commands that export and import a namespace.
package namespacecmd

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/text/english"
)

type commands cmdutil.Deps

// Command returns parley namespace. An import ends by running audit.
func Command(d cmdutil.Deps, audit *cobra.Command) *cobra.Command {
	g := commands(d)
	return cmdutil.Group("namespace", "Back up a namespace, or move it to another server", g.export(), cmdutil.Changes(g.importFile(audit)))
}

func (g commands) export() *cobra.Command {
	return &cobra.Command{
		Use:   "export FILE",
		Short: "Write everything in the namespace to a file",
		Long: `Write everything in the namespace to a compressed file that only you can read. FILE is replaced only if the export
succeeds; - means stdout.

Stop all hosts and clients first, or export from a restored snapshot. The export fails if anything changes meanwhile,
or if Redis has lost a plugin's module.`,
		PreRun: func(*cobra.Command, []string) { g.Settings.AllowEarlierFormat() },
		RunE: g.Conn.Action(func(cmd *cobra.Command, c *cmdutil.Connection, args []string) error {
			var summary admin.ExportSummary
			progress := g.Out.Progress("exporting", 0)
			tookStdout, err := writeOutput(args[0], cmd.OutOrStdout(), func(out io.Writer) (err error) {
				summary, err = c.Admin.Export(cmd.Context(), out, showProgress(progress))
				return err
			})
			progress.End()
			if err != nil || tookStdout {
				return err
			}
			return g.printSummary(cmd, "exported", c.Opt.Namespace, summary)
		}),
	}
}

func (g commands) importFile(audit *cobra.Command) *cobra.Command {
	var opt admin.ImportOptions
	cmd := &cobra.Command{
		Use:   "import FILE [--rename]",
		Short: "Fill an empty namespace from an export, and audit it",
		Long: `Fill an empty namespace from an export, and audit it. The server may be of another kind or version; - means stdin.

An export of an earlier release is migrated. No client can open the namespace until the import is complete.
If it fails or is killed, run it again.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			target, err := g.Settings.ConnectOptions(nil)
			if err != nil {
				return err
			}
			in, err := openInput(cmd.Context(), args[0], g.Out.Stdin)
			if err != nil {
				return err
			}
			defer func() { _ = in.Close() }()
			g.Conn.Announce(g.Settings.Where(target))
			progress := g.Out.Progress("importing", 0)
			opt.Progress = showProgress(progress)
			summary, err := admin.Import(cmd.Context(), target.Client(), in, opt)
			progress.End()
			if err != nil {
				return err
			}
			if err := g.printSummary(cmd, "imported", target.Namespace, summary); err != nil {
				return err
			}
			if summary.Namespace != target.Namespace && summary.Tokens > 0 {
				cmd.PrintErrf("left out %s of %s; create new ones for %s with parley token create\n",
					english.Plural(summary.Tokens, "API token"), summary.Namespace, target.Namespace)
			}
			if err := audit.RunE(cmd, nil); err != nil && !errors.Is(err, broker.ErrUnknownEntity) { // it may have no queues
				return fmt.Errorf("the import is complete, but its audit failed: %w", err)
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&opt.Rename, "rename", false, "accept the export of a namespace with another name; this leaves out its API tokens, and changes handlers' idempotency keys")
	return cmd
}

func showProgress(line *term.Progress) func(stage string, keys, bytes int64) {
	const step = 64 << 10
	shown := int64(-1)
	return func(stage string, keys, bytes int64) {
		if bytes/step != shown {
			shown = bytes / step
			line.Describe(fmt.Sprintf("%s: %s, %s", stage, english.Plural(keys, "key"), english.Bytes(bytes)))
		}
	}
}

type summaryJSON struct {
	Namespace string   `json:"namespace"`
	Time      api.Time `json:"time"`
	Keys      int64    `json:"redis_keys"`
	Bytes     int64    `json:"bytes"`
}

func (g commands) printSummary(cmd *cobra.Command, done, namespace string, s admin.ExportSummary) error {
	return g.Out.Result(cmd, summaryJSON{namespace, api.Time(s.Time), s.Keys, s.Bytes}, "%s namespace %s: %s, %s (the export began at %s)\n",
		done, namespace, english.Plural(s.Keys, "key"), english.Bytes(s.Bytes), term.Cell(s.Time))
}
