package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/broker/near"
	"parley/broker/redisbroker"
	"parley/internal/buildinfo"
)

// The commands, by what they are about. One file holds one command, as a method
// of its group.
type (
	fileCommands       deps // take a configuration file
	messageCommands    deps // send, receive and settle single messages
	queueCommands      deps // parley queue
	topicCommands      deps // parley topic, subscription and rule
	sessionCommands    deps // parley session
	dialogCommands     deps // parley dialog
	deadletterCommands deps // parley deadletter
	scheduleCommands   deps // parley schedule
	pluginCommands     deps // parley plugin
	watchCommands      deps // look at the whole namespace, or at the server
)

// rootCommand is parley itself, with all commands below it.
func rootCommand(d deps) *cobra.Command {
	root := &cobra.Command{
		Use:   "parley",
		Short: "Run event-driven workers written as WebAssembly plugins, on queues in Redis",
		Long: `Run event-driven workers written as WebAssembly plugins, on queues in Redis.

Every flag has an environment variable, except ` + flagsWithoutVariable() + `: --redis is PARLEY_REDIS and --body-file is
PARLEY_BODY_FILE. A flag overrides its variable, and a variable overrides the config file. To read the Redis URL or a password from
a file, add _FILE to the variable's name, as in PARLEY_REDIS_FILE.

Redis URLs (write rediss for TLS, which also applies to the Sentinels):
` + redisForms() + `

Exit codes: 0 success; 1 failure, or a limit was exceeded; 2 invalid flag, file or module; 3 not allowed in the entity's current
state; 4 entity, handle or sequence number not found; 5 Redis is unreachable.`,
		Version:       buildinfo.Current().String(),
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if completing([]string{cmd.CalledAs()}) {
				return nil // the flags are those of another command
			}
			return d.settings.prepare(cmd)
		},
	}
	root.SetFlagErrorFunc(badFlag)
	root.SetHelpFunc(help)
	root.SetHelpCommand(helpCommand())
	root.InitDefaultHelpFlag() // else what follows it is taken for its value
	root.InitDefaultVersionFlag()
	root.Flags().Lookup("version").Usage = "print the version"
	f := root.PersistentFlags()
	f.StringVar(&d.settings.redis, "redis", "", "Redis URL, redis://[user][:password]@host:port/db or another form listed above; prefer PARLEY_REDIS if it has a password (default "+defaultRedis+")")
	d.settings.addAccess(f)
	f.StringVar(&d.settings.namespace, "namespace", "", "namespace to use (default \""+defaultNamespace+"\")")
	f.StringVarP(&d.settings.output, "output", "o", "table", "output format: table or json")
	f.BoolVar(&d.settings.allowEviction, "allow-eviction", false, "accept a Redis that may evict keys, and so lose messages")
	f.BoolVar(&d.settings.wide, "wide", false, "show all columns and full values, regardless of terminal width")
	f.BoolVar(&d.settings.utc, "utc", false, "show times in UTC instead of the local time zone (JSON always has UTC)")
	messages, topics, watch := messageCommands(d), topicCommands(d), watchCommands(d)
	addSection(root, "Develop", demoCommand(), fileCommands(d).dev(), pluginCommands(d).command())
	addSection(root, "Run", fileCommands(d).serve(), fileCommands(d).apply(), sampleConfigCommand())
	addSection(root, "Messages", messages.send(), messages.receive(), messages.peek(), messages.settle(), messages.command(), deadletterCommands(d).command())
	addSection(root, "Queues and topics", queueCommands(d).command(), sessionCommands(d).command(), topics.topic(), topics.subscription(), topics.rule())
	addSection(root, "Dialogs and schedules", dialogCommands(d).command(), scheduleCommands(d).command(),
		serviceKind.command(d), contractKind.command(d), typeKind.command(d), priorityKind.command(d), notificationKind.command(d))
	addSection(root, "Monitor and diagnose", watch.events(), watch.monitor(), watch.trace(), watch.audit(), watch.doctor())
	addSection(root, helpSection, docsCommand())
	root.SetHelpCommandGroupID(helpSection)
	root.SetCompletionCommandGroupID(helpSection)
	addExamples(root)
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

// flagsWithoutVariable lists the flags that the environment cannot set.
func flagsWithoutVariable() string {
	last := len(withoutTwin) - 1
	return "--" + strings.Join(withoutTwin[:last], ", --") + " and --" + withoutTwin[last]
}

// group makes a command that only holds others: alone, or with a word that is
// none of them, it is a usage error.
func group(use, short string, subs ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short}
	cmd.AddCommand(subs...)
	onlyHolds(cmd)
	return cmd
}

// onlyHolds has a command refuse to run by itself, and name the commands below it.
func onlyHolds(cmd *cobra.Command) {
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if len(args) > 0 {
			return unknownCommand(cmd, args[0])
		}
		return usage("name a command: %s", strings.Join(commandNames(cmd), ", "))
	}
}

// commandNames are the commands right below cmd.
func commandNames(cmd *cobra.Command) []string {
	var names []string
	for _, s := range cmd.Commands() {
		names = append(names, s.Name())
	}
	return names
}

// unknownCommand names the command that may have been meant.
func unknownCommand(cmd *cobra.Command, name string) error {
	names := commandNames(cmd)
	otherwise := "use one of " + strings.Join(names, ", ")
	switch {
	case cmd.Flags().Lookup(name) != nil: // such as version
		otherwise = fmt.Sprintf("did you mean --%s?", name)
	case !cmd.HasParent():
		otherwise = cmd.Name() + " help lists the commands"
	}
	return usage("unknown command %q; %s", cmd.CommandPath()+" "+name, near.Hint(name, names, otherwise))
}

// exactly refuses any other number of arguments than those named, in words.
func exactly(names ...string) cobra.PositionalArgs { return between(len(names), names...) }

// several wants one argument of a name or more.
func several(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return usage("%s is missing: %s", name, cmd.UseLine())
		}
		return nil
	}
}

// between accepts the first least of the named arguments up to all of them.
func between(least int, names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < least:
			return usage("%s is missing: %s", names[len(args)], cmd.UseLine())
		case len(args) > len(names):
			return usage("%q is one argument too many: %s", args[len(names)], cmd.UseLine())
		}
		return nil
	}
}

// positive refuses a flag's number below 1.
func positive(flag string, n int) error {
	if n < 1 {
		return usage("%s must be at least 1, got %d", flag, n)
	}
	return nil
}

// redisForms are the forms of --redis, a line each.
func redisForms() string {
	var lines []string
	for _, f := range redisbroker.Forms() {
		lines = append(lines, "  "+f[1])
	}
	return strings.Join(lines, "\n")
}
