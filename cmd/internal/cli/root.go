package cli

import (
	"slices"

	"github.com/spf13/cobra"

	"parley/client"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/consolecmd"
	"parley/cmd/internal/cli/databasecmd"
	"parley/cmd/internal/cli/deadlettercmd"
	"parley/cmd/internal/cli/definitioncmd"
	"parley/cmd/internal/cli/dialogcmd"
	"parley/cmd/internal/cli/hostcmd"
	"parley/cmd/internal/cli/jobcmd"
	"parley/cmd/internal/cli/messagecmd"
	"parley/cmd/internal/cli/monitorcmd"
	"parley/cmd/internal/cli/namespacecmd"
	"parley/cmd/internal/cli/plugincmd"
	"parley/cmd/internal/cli/queuecmd"
	"parley/cmd/internal/cli/schedulecmd"
	"parley/cmd/internal/cli/sessioncmd"
	"parley/cmd/internal/cli/tokencmd"
	"parley/cmd/internal/cli/topiccmd"
	"parley/internal/system/buildinfo"
)

// rootCommand is parley itself, with all commands below it.
func rootCommand(d cmdutil.Deps) *cobra.Command {
	root := &cobra.Command{
		Use:   "parley",
		Short: "Run event-driven workers written as WebAssembly plugins, on queues in Redis",
		Long: `Run event-driven workers written as WebAssembly plugins, on queues in Redis.

Get started:
  parley init shop             Write a project
  parley dev shop              Run it without Redis, and reload it as you edit
  parley serve -f parley.yaml  Run it in production, on Redis
  parley docs guide            Read the guide; other words search the manual`,
		Version:       buildinfo.Current().String(),
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error {
			if completing([]string{cmd.CalledAs()}) {
				return nil // the flags are those of another command
			}
			if err := d.Settings.Prepare(cmd, args); err != nil {
				return err
			}
			return d.Settings.CheckOneFile()
		},
	}
	root.SetFlagErrorFunc(cmdutil.BadFlag)
	root.SetHelpFunc(help)
	root.SetHelpCommand(helpCommand())
	root.InitDefaultHelpFlag() // else what follows it is taken for its value
	root.InitDefaultVersionFlag()
	root.Flags().Lookup("version").Usage = "print the version"
	f := root.PersistentFlags()
	f.StringVar(&d.Settings.Redis, "redis", "", "Redis URL, redis://[user][:password]@host:port/db or another form in parley help urls; prefer PARLEY_REDIS if it has a password (default "+client.DefaultURL+")")
	d.Settings.AddAccess(f)
	d.Settings.AddRemote(f)
	f.StringVar(&d.Settings.Namespace, "namespace", "", "namespace to use (default \""+client.DefaultNamespace+"\")")
	f.StringVar(&d.Settings.Environment, "env", "", "environment of the config file to use; hosts of another one reject the command (see parley docs configuration)")
	f.StringVarP(&d.Settings.Output, "output", "o", "table", "output format: table or json")
	f.BoolVar(&d.Settings.AllowEviction, "allow-eviction", false, "accept a Redis that may evict keys, and so lose messages")
	f.BoolVar(&d.Settings.Wide, "wide", false, "show all columns and full values, regardless of terminal width")
	f.BoolVar(&d.Settings.UTC, "utc", false, "show times in UTC instead of the local time zone (JSON always has UTC)")
	addSection(root, "Develop", append(hostcmd.DevelopCommands(d), plugincmd.BuildCommand(d), plugincmd.Command(d))...)
	addSection(root, "Run", append(slices.Concat(hostcmd.RunCommands(d), plugincmd.ProjectCommands(d)), tokencmd.Command(d), databasecmd.Command(d),
		namespacecmd.Command(d, monitorcmd.AuditCommand(d)), sampleConfigCommand())...)
	addSection(root, "Messages", append(messagecmd.Commands(d), jobcmd.Command(d), deadlettercmd.Command(d), deadlettercmd.BulkCommand(d))...)
	addSection(root, "Queues and topics", append([]*cobra.Command{queuecmd.Command(d), sessioncmd.Command(d)}, topiccmd.Commands(d)...)...)
	addSection(root, "Dialogs and schedules", append([]*cobra.Command{dialogcmd.Command(d), schedulecmd.Command(d)}, definitioncmd.Commands(d)...)...)
	addSection(root, "Monitor and diagnose", append([]*cobra.Command{consolecmd.Command(d)}, monitorcmd.Commands(d)...)...)
	addSection(root, helpSection, docsCommand(), versionCommand(d))
	root.SetHelpCommandGroupID(helpSection)
	root.SetCompletionCommandGroupID(helpSection)
	addExamples(root)
	addArgumentChecks(root)
	return root
}

// helpSection is the last section of parley --help.
const helpSection = "Help"

// addSection adds commands to root under a heading of its help.
func addSection(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title + ":"})
	for _, cmd := range commands {
		cmd.GroupID = title
		root.AddCommand(cmd)
	}
}
