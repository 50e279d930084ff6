package plugincmd

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/hidden/inadmin"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/runner/outbound"
	"parley/internal/runner/postgres"
)

// replay is what plugin replay was asked for.
type replay struct {
	settings *cmdutil.Settings
	file     string // module or folder
	path     string // of the dead letter
	jobs     string // the queue of the job, in place of path
	uid      string // of the job
	with     string // configuration file
	to       string // digest of a version that was deployed

	commit bool // do what the version would do
	live   bool // send its HTTP calls

	config *config.File // of --config, once the version is loaded
	plugin *config.Plugin
}

// replay runs a dead letter where nobody sees it.
func (g commands) replay() *cobra.Command {
	r := replay{settings: g.Settings}
	cmd := &cobra.Command{
		Use:   "replay [PLUGIN] (--deadletter PATH SEQ | --job QUEUE ID) [--digest VERSION] [--file DIR|FILE.wasm] [--config FILE] [--live | --commit]",
		Short: "Replay a dead letter or a finished job against a plugin version",
		Long: `Replay a dead letter against a plugin version, and show the outcome, the effects, and the resulting session or
conversation state. By default this is a dry run: the dead letter stays and nothing is sent. With --commit, a successful
attempt is committed and the dead letter is removed atomically; otherwise the dead letter stays and the exit code is 1.

The default version is the one deployed as PLUGIN. Choose one from parley plugin history with --digest, or any folder or
module with --file. --config names the host's config file: its plugin of that name, or the queue's plugin, supplies
grants, config, secrets and limits, and the source if nothing is deployed. --commit requires --config, so that the
replay has the same permissions as on a host.

A replay stops at the handler's first HTTP call or SQL statement and prints it. With --live or --commit, HTTP calls are sent
and are not rolled back. SQL is rolled back with --live, and committed with --commit.

With --job, the case of parley job show --as-case runs, and the differences from the job's end are listed.`,
		Args:    cmdutil.Between(1, "PLUGIN", "SEQ"),
		PreRunE: r.read,
		RunE:    g.Conn.Anywhere(r.run),
	}
	f := cmd.Flags()
	f.StringVar(&r.path, "deadletter", "", "queue that owns the dead letter")
	f.StringVar(&r.jobs, "job", "", "queue that has the finished job")
	f.StringVar(&r.uid, "uid", "", "which of the jobs that had this id (default: the latest)")
	f.BoolVar(&r.commit, "commit", false, "commit the effects and remove the dead letter; requires --config")
	f.BoolVar(&r.live, "live", false, "send the handler's HTTP calls and run its SQL, but commit nothing; needs --config")
	f.StringVar(&r.to, "digest", "", "version to run, as a SHA-256 prefix (default: the deployed version)")
	f.StringVar(&r.file, "file", "", "plugin folder or module to run")
	f.StringVar(&r.with, "config", "", "host config file that defines the plugin")
	return cmdutil.MessageIDFlag(cmd)
}

func (r *replay) read(cmd *cobra.Command, args []string) error {
	switch named := len(args) > 1; {
	case r.path == "" && r.jobs == "":
		return cmdutil.Usagef("--deadletter is missing: %s", cmd.UseLine())
	case r.path != "" && r.jobs+r.uid != "":
		return cmdutil.Usagef("--deadletter names a dead letter, and --job and --uid a job: pass only one")
	case r.jobs != "" && (r.commit || r.live):
		return cmdutil.Usagef("the replay of a job changes nothing and makes no call; to repeat its work, run parley job rerun")
	case r.file != "" && r.to != "":
		return cmdutil.Usagef("--file and --digest both name a version: pass only one")
	case r.to != "" && !named:
		return cmdutil.Usagef("--digest requires a plugin name: %s", cmd.UseLine())
	case r.commit && r.with == "":
		return cmdutil.Usagef("--commit needs the plugin's grants: add --config FILE with the config file of parley serve")
	case r.live && r.with == "":
		return cmdutil.Usagef("--live needs the plugin's grants: add --config FILE, with the config file of parley serve")
	case r.file == "" && r.with == "" && !named:
		return cmdutil.Usagef("no version given: name a deployed plugin, a folder or module with --file, or a config file that defines the plugin with --config")
	}
	return nil
}

// request is for a job's id, or a dead letter's sequence number.
func (r *replay) request(cmd *cobra.Command, which string) (api.ReplayRequest, error) {
	if r.jobs != "" && which != "" {
		return api.ReplayRequest{Path: r.jobs, JobID: which, JobUID: r.uid}, nil
	}
	seq, err := cmdutil.ParseSequence(which)
	if err == nil {
		err = cmdutil.ExpectMessageIDs(cmd, seq)
	}
	return api.ReplayRequest{Path: r.path, SequenceNumber: seq, Live: r.live, Commit: r.commit}, err
}

func (r *replay) run(cmd *cobra.Command, link *cmdutil.Link, args []string) error {
	req, err := r.request(cmd, args[len(args)-1])
	if err != nil {
		return err
	}
	if r.with == "" {
		return r.runUnconfigured(cmd, link, req, strings.Join(args[:len(args)-1], ""))
	}
	c := link.Redis
	if c == nil {
		return cmdutil.Usagef("a replay with --config runs the plugin here as a host would, and so needs Redis: run it with --redis, or leave --config out")
	}
	var db *postgres.Database
	result, err := inadmin.Of(c.Admin).ReplayWith(cmd.Context(), req, inadmin.ReplayOptions{
		CacheDir: deploy.CacheDir(""),
		Load: func(queue string) ([]byte, guest.Options, error) {
			return r.version(cmd, link, strings.Join(args[:len(args)-1], ""), queue)
		},
		Database: func() (inbox host.Database, err error) {
			if db, err = r.openDatabase(c); db == nil {
				return nil, err
			}
			return db.Inbox(deploy.InboxOptions(r.plugin))
		},
	})
	if db != nil {
		db.Close()
	}
	if result.Outcome == "" {
		return err
	}
	return cmp.Or(printReplay(cmd, r.settings, &result, "--live"), err)
}

// runUnconfigured gives the module what its manifest asks for.
func (r *replay) runUnconfigured(cmd *cobra.Command, link *cmdutil.Link, req api.ReplayRequest, plugin string) error {
	if req.Plugin, req.SHA256 = plugin, r.to; r.file != "" {
		var err error // before a build or an upload
		if req.JobID != "" {
			_, err = link.Admin.Job(cmd.Context(), api.JobRef{Queue: req.Path, ID: req.JobID, UID: req.JobUID})
		} else {
			_, err = link.Admin.DeadLetter(cmd.Context(), req.Path, req.SequenceNumber)
		}
		if err != nil {
			return err
		}
		found, err := deploy.Load(cmd.Context(), r.settings.Registries, r.file)
		if err != nil {
			return asUsage(err)
		}
		req.Module = found.Code
	}
	result, err := link.Admin.ReplayDeadLetter(cmd.Context(), req)
	if result.Outcome == "" {
		return err
	}
	return cmp.Or(printReplay(cmd, r.settings, &result, "--live"), err)
}

// version is the module that is meant, with its options.
func (r *replay) version(cmd *cobra.Command, link *cmdutil.Link, name, queue string) (module []byte, o guest.Options, err error) {
	c := link.Redis
	f, i, secrets, err := r.settings.PluginWithSecrets(cmd.Context(), link.Admin, r.with, name, queue)
	if err != nil {
		return nil, o, err
	}
	name, r.config, r.plugin = f.Plugins[i].Name, f, &f.Plugins[i]
	if f.Plugins[i].Push != nil {
		return nil, o, cmdutil.Usagef("%s is a push plugin and has no module to replay: resubmit the dead letter instead", name)
	}
	d, err := inclient.Store(c.Client).Deployment(cmd.Context(), name)
	if err != nil {
		return nil, o, err
	}
	source := r.file
	if r.to == "" && d.Digest == "" && f.Plugins[i].Source != "" {
		source = cmp.Or(source, f.Path(f.Plugins[i].Source))
	}
	found, err := r.module(cmd, c, name, source)
	if err == nil {
		err = deploy.Verify(f, name, &found)
	}
	if err != nil {
		return nil, o, err
	}
	if o, err = cmdutil.GuestOptions(f, i, secrets, found.Code); err == nil {
		o.HTTP, err = liveClient(c, f, i)
	}
	return found.Code, o, err
}

// module is that of source, or without one a version that was deployed.
func (r *replay) module(cmd *cobra.Command, c *cmdutil.Connection, name, source string) (deploy.Module, error) {
	if source == "" {
		stored, err := c.Admin.PluginModule(cmd.Context(), name, r.to)
		return deploy.Module{Code: stored.Code, From: stored.Source, Signatures: stored.Signatures}, err
	}
	found, err := deploy.Load(cmd.Context(), r.settings.Registries, source)
	return found, asUsage(err)
}

// openDatabase returns the plugin's database, or nil if it has none.
func (r *replay) openDatabase(c *cmdutil.Connection) (*postgres.Database, error) {
	if r.plugin.Database() == "" {
		return nil, nil
	}
	i, _ := r.config.FindDatabase(r.plugin.Database()) // loading the file has checked it
	opt, err := r.settings.Database(r.config, i, c.Opt.Namespace)
	if err != nil {
		return nil, err
	}
	return postgres.Open(inclient.Store(c.Client), opt)
}

// liveClient returns the client with which a replay calls out as plugin i of the file would.
func liveClient(c *cmdutil.Connection, f *config.File, i int) (*outbound.Client, error) {
	network, err := deploy.Network(f, inclient.Store(c.Client).ServerAddresses)
	return outbound.NewClient(outbound.Options{Network: network, Unavailable: f.Plugins[i].UnavailableStatuses}), err
}

// printReplay shows the result in the form of a plugin test's expectation, so that it can be copied into one. liveFlag lets the handler go on
// past a call.
func printReplay(cmd *cobra.Command, settings *cmdutil.Settings, result *inadmin.Replayed, liveFlag string) error {
	if settings.JSON() {
		return term.WriteJSON(cmd.OutOrStdout(), result.Replay)
	}
	text, err := result.Text()
	if err != nil {
		return err
	}
	head := "# version " + model.ShortDigest(result.Digest) + "\n"
	if call := result.StoppedCall; call != nil && call.URL == "" {
		head += fmt.Sprintf("# not run: %q\n", call.Body)
	} else if call != nil {
		head += fmt.Sprintf("# not sent: %s %q\n# body: %q\n", call.Method, call.URL, call.Body)
	}
	if result.StoppedCall != nil && liveFlag != "" {
		head += "# to continue past it, pass " + liveFlag + "\n"
	}
	for _, call := range result.Calls {
		head += fmt.Sprintf("# sent: %s %q: %s\n", call.Method, call.Host, cmp.Or(call.Error, fmt.Sprint(call.Status)))
	}
	for _, gap := range result.NotRecorded {
		head += "# not recorded: " + gap + "\n"
	}
	for _, difference := range result.Differences {
		head += "# differs in " + strings.ReplaceAll(difference, "\n", " ") + "\n"
	}
	return term.WriteText(cmd.OutOrStdout(), head+string(text))
}
