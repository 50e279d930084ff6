package hostcmd

import (
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/devstore"
	"parley/cmd/internal/cli/term"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
)

// dev is serve for who writes a plugin.
func (g commands) dev() *cobra.Command {
	d := &developer{Deps: cmdutil.Deps(g), provided: map[string]bool{}, sources: map[string]*devSource{}}
	var pairs []string
	cmd := &cobra.Command{
		Use:   "dev [DIR [--config KEY=VALUE]… | -f FILE] [--clock | --fixture | --data DIR] [--api ADDRESS]",
		Short: "Run a plugin with live reload on an embedded broker; needs no Redis",
		Long: `Run a plugin with live reload on an embedded in-memory broker. No Redis is needed.

Builds the plugin in DIR (default: the current directory) and creates a queue of the same name. With -f, or if DIR has a
parley.yaml and is no plugin itself, runs all plugins and definitions of that config file. Paste the printed export line
into another terminal to use any parley command with this broker. The HTTP API listens on loopback, and the printed curl
line has a token for it. The example message is from the plugin's test cases, if it has any. The printed link logs you in
to the web console once.

Without -f, the plugin gets what its plugin.yaml asks for. The queues and topics in its capabilities are created, each
topic with a subscription named dev. Each secret is read from the environment variable of its name, and config values
come from --config. If plugin.yaml lists queues and the folder's name is not among them, the plugin runs on the first
one.

Each attempt prints a line with its effects or its error. A plugin is rebuilt when a file changes that is in its folder
or went into its build. It is swapped in between attempts, so no message is lost, and running workflows go on with the
new code. A change to the config file, or to a secret file that it names, is applied too. After a failed build, the previous
version keeps running. A warning names each key that has no effect in dev, except host.api.listen.

Secrets from environment variables can also be in .env, beside the config file or in DIR. The real environment wins,
and an edit is applied. Files such as .env.local are not read.

Parley's schema is created or upgraded in each database of the config file, as by parley database migrate.

With --data, the data, the ports and the token survive a restart. That needs redis-server or valkey-server on PATH,
which dev starts and stops.

With --clock, whenever the broker is idle its clock jumps to the next timer, retry, schedule or scheduled message.
Handlers see the same clock. It does not jump while a Node or Python worker holds a message, and the config file needs no
plugins. With -o json, the first line has the API's URL and a token for such a worker. Finished jobs are kept,
unless the queue sets a retention.

--fixture is what the test fixtures start; see parley docs guide/08-test. Each line of stdin is a duration by which to advance
the clock, and optionally a JSON array of the queues that have workers. A JSON line with the API's URL and token answers it
once everything that became due has happened. Logs and failed attempts go to stderr. The end of stdin, or
a failed build, ends the command. A fixture keeps Parley's PostgreSQL tables in a temporary schema.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := d.checkClockFlags(); err != nil {
				return err
			}
			if d.fixture && g.Settings.FromEnv["env"] { // a pipeline's tests must not call the APIs of the environment that it deploys to
				g.Settings.Environment = ""
			}
			f, err := d.firstConfig(args)
			if err != nil {
				return err
			}
			if d.values, err = parseDevConfig(g.Out, pairs); err != nil {
				return err
			}
			if d.configPath != "" && len(d.values) > 0 {
				return cmdutil.Usagef("--config is for dev DIR: with -f, write config: under the plugin in %s", d.configPath)
			}
			ctx, stop := untilHangup(cmd.Context())
			defer stop()
			stdout, stderr := newBacklog(cmd.OutOrStdout(), g.Out.Warn), newBacklog(cmd.ErrOrStderr(), g.Out.Warn)
			defer stdout.close()
			defer stderr.close()
			d.tell = &devPrinter{out: g.Out, w: stdout, now: d.now}
			d.log = slog.New(term.LogHandler(stderr, slog.LevelError, g.Settings.JSON()))
			if d.fixture {
				d.tell.w = stderr
				return d.runFixture(ctx, f, cmd.InOrStdin(), cmd.OutOrStdout())
			}
			return d.run(ctx, f)
		},
	}
	cmdutil.FileFlag(cmd, &d.configPath)
	g.Settings.RegistryFlags(cmd.Flags())
	cmd.Flags().StringArrayVar(&pairs, "config", nil, "a config value of the plugin in DIR, as KEY=VALUE; may be repeated")
	_ = cmd.Flags().SetAnnotation("config", cmdutil.NoVariable, []string{}) // PARLEY_CONFIG names a file
	cmd.Flags().StringVar(&d.apiAddress, "api", devstore.AnyPort, "listen address of the HTTP API; port 0 picks a free one")
	cmd.Flags().BoolVar(&d.clocked, "clock", false, "when idle, advance the clock to the next timer, retry or schedule")
	cmd.Flags().BoolVar(&d.fixture, "fixture", false, "run for a test fixture, which advances the clock through stdin")
	cmd.Flags().BoolVar(&d.noSchedules, "no-schedules", false, "with --clock or --fixture, pause all schedules")
	cmd.Flags().BoolVar(&d.freshDatabases, "fresh-databases", false, "with --fixture, use an empty temporary database in place of each one in the config file")
	cmd.Flags().StringArrayVar(&d.mocks, "mock", nil, "replace an API's origin in the plugins' config and grants, as ORIGIN=ORIGIN; may be repeated")
	cmd.Flags().StringVar(&d.dataDir, "data", "", "keep data, ports and token in this folder; needs an installed Redis or Valkey")
	return cmd
}

// projectFile is the config file that init writes.
const projectFile = "parley.yaml"

// firstConfig returns the file of -f or of a project, or one that gives the plugin in a folder a queue of its name.
func (d *developer) firstConfig(args []string) (*config.File, error) {
	if d.configPath != "" {
		if len(args) > 0 {
			return nil, cmdutil.Usagef("%q is one argument too many: -f names the file, which names its plugins", args[0])
		}
		return d.loadConfig()
	}
	given := append(args, ".")[0]
	dir, err := filepath.Abs(given)
	if err != nil {
		return nil, cmdutil.Usagef("%v", err)
	}
	if file := filepath.Join(given, projectFile); fileExists(file) {
		if !hasOwnSources(dir) {
			d.configPath = file
			return d.loadConfig()
		}
		d.Out.Warn(file + " has no effect without -f, because the folder is a plugin itself")
	}
	if pluginbuild.Language(dir) == "" {
		return nil, cmdutil.Usagef("%s contains no plugin: create one with parley init or parley plugin new NAME, or run a config file with -f FILE", dir)
	}
	name := filepath.Base(dir)
	if err := model.CheckQueueName(name); err != nil {
		return nil, cmdutil.Usagef("the folder name %s is not a valid queue name: %v; rename the folder, or name the queue in a config file and use -f", dir, err)
	}
	d.folder = dir
	return d.loadConfig()
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// hasOwnSources tells a plugin from the root of a project, whose go.mod or package.json also suggests a language.
func hasOwnSources(dir string) bool {
	has := func(pattern string) bool {
		found, _ := fs.Glob(os.DirFS(dir), pattern) // the pattern is valid
		return len(found) > 0
	}
	switch pluginbuild.Language(dir) {
	case "":
		return false
	case "go":
		return has("*.go")
	case "assemblyscript":
		return has("asconfig.json") || has("assembly/index.ts") || has("index.ts")
	}
	return true
}
