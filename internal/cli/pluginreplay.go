package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"strings"
	"time"

	"parley/host/deploy"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/host/cases"
	"parley/host/config"
	"parley/host/guest"
	"parley/host/manifest"
)

// replay is what plugin replay was asked for.
type replay struct {
	out  *console
	file string // module or folder
	path string // of the dead letter
	with string // configuration file
	to   string // digest of a version that was deployed

	commit bool // do what the version would do
	live   bool // send its HTTP calls

	stopped *api.StoppedCall // the call that was not sent; nil: none
}

// replay runs a dead letter where nobody sees it.
func (g pluginCommands) replay() *cobra.Command {
	r := replay{out: g.out}
	cmd := &cobra.Command{
		Use:   "replay [PLUGIN] --deadletter PATH SEQ [--digest VERSION] [--file DIR|FILE.wasm] [--config FILE] [--live | --commit]",
		Short: "Replay a dead letter against a plugin version",
		Long: `Replay a dead letter against a plugin version, and show the outcome, the effects, and the resulting session or
conversation state. By default this is a dry run: the dead letter stays and nothing is sent. With --commit, a successful
attempt is committed and the dead letter is removed atomically; otherwise the dead letter stays and the exit code is 1.

The default version is the one deployed as PLUGIN. Choose one from parley plugin history with --digest, or any folder or
module with --file. --config names the host's config file: its plugin of that name, or the queue's plugin, supplies
grants, config, secrets and limits, and the source if nothing is deployed. --commit requires --config, so that the
replay has the same permissions as on a host.

A replay stops at the handler's first HTTP call and prints it. With --live or --commit the calls are sent, and are not rolled back.`,
		Args:    between(1, "PLUGIN", "SEQ"),
		PreRunE: r.read,
		RunE:    g.conn.action(r.run),
	}
	f := cmd.Flags()
	f.StringVar(&r.path, "deadletter", "", "queue that owns the dead letter")
	f.BoolVar(&r.commit, "commit", false, "commit the effects and remove the dead letter; requires --config")
	f.BoolVar(&r.live, "live", false, "send the handler's HTTP calls, but commit nothing; needs --config")
	f.StringVar(&r.to, "digest", "", "version to run, as a SHA-256 prefix (default: the deployed version)")
	f.StringVar(&r.file, "file", "", "plugin folder or module to run")
	f.StringVar(&r.with, "config", "", "host config file that defines the plugin")
	return cmd
}

func (r *replay) read(cmd *cobra.Command, args []string) error {
	switch named := len(args) > 1; {
	case r.path == "":
		return usage("--deadletter is missing: %s", cmd.UseLine())
	case r.file != "" && r.to != "":
		return usage("--file and --digest both name a version: pass only one")
	case r.to != "" && !named:
		return usage("--digest requires a plugin name: %s", cmd.UseLine())
	case r.commit && r.with == "":
		return usage("--commit needs the plugin's grants: add --config FILE with the config file of parley serve")
	case r.live && r.with == "":
		return usage("--live needs the plugin's grants: add --config FILE, with the config file of parley serve")
	case r.file == "" && r.with == "" && !named:
		return usage("no version given: name a deployed plugin, a folder or module with --file, or a config file that defines the plugin with --config")
	}
	return nil
}

func (r *replay) run(cmd *cobra.Command, c *connection, args []string) error {
	ctx := cmd.Context()
	seq, err := sequence(args[len(args)-1])
	if err != nil {
		return err
	}
	found, err := c.Admin.DeadLetter(ctx, r.path, seq)
	if err != nil {
		return err
	}
	m := found.Stored
	if m.Dead.Raw != nil {
		return broker.ErrResubmitMalformed
	}
	module, options, err := r.version(cmd, c, strings.Join(args[:len(args)-1], ""), m.Dead.Source)
	if err != nil {
		return err
	}
	unit, err := c.unitOf(ctx, m)
	if err != nil {
		return err
	}
	options.Peeker, options.Retainer, options.CacheDir = c, c, deploy.CacheDir("")
	res, digest, err := c.attempt(ctx, module, options, unit, m.Dead.Source, r.interceptor(options.Secrets.Redact))
	if err != nil {
		return err
	}
	want := cases.WantOf(&res)
	if unit.Group != "" {
		want.SetState(stateAfter(unit.State, res.Settlement.Effects))
	}
	if !r.commit {
		return r.print(cmd, &want, digest)
	}
	var refused error
	if want.Outcome == cases.Committed {
		refused = r.settle(ctx, c, m, &res.Settlement)
	} else {
		refused = fmt.Errorf("the dead letter %d of %s stays, since this version does not commit it", seq, r.path)
	}
	return cmp.Or(r.print(cmd, &want, digest), refused)
}

// settle does what the version did, and takes the dead letter away.
func (r *replay) settle(ctx context.Context, c *connection, m *broker.Message, s *broker.Settlement) error {
	if broker.Buries(s) || broker.Defers(s) {
		return broker.ErrDeadLetterAgain.With("this version has the message dead-lettered or deferred, so %d of %s stays", m.SequenceNumber, r.path)
	}
	broker.AutoEnd(s)
	return c.dead.CommitDead(ctx, r.path, m, s.Unit.State, s.Effects)
}

// version is the module that is meant, with its options.
func (r *replay) version(cmd *cobra.Command, c *connection, name, queue string) (module []byte, o guest.Options, err error) {
	source := r.file
	var f *config.File
	i := 0
	if r.with != "" {
		if f, i, err = pluginOf(r.with, name, queue); err != nil {
			return nil, o, err
		}
		name = f.Plugins[i].Name
		if f.Plugins[i].Push != nil {
			return nil, o, usage("%s is a push plugin and has no module to replay: resubmit the dead letter instead", name)
		}
		d, err := c.plugs.Deployment(cmd.Context(), name)
		if err != nil {
			return nil, o, err
		}
		if r.to == "" && d.Digest == "" {
			source = cmp.Or(source, f.Path(f.Plugins[i].Source))
		}
	}
	found, err := r.module(cmd, c, name, source)
	if err == nil && f != nil {
		err = deploy.Verify(f, f.Plugins[i].Name, &found)
	}
	if err != nil {
		return nil, o, err
	}
	module = found.Code
	if f != nil {
		if o, err = r.granted(f, i, module); err == nil {
			o.HTTP, err = liveClient(c, f, i)
		}
		return module, o, err
	}
	options, err := allowed(module)
	if err != nil {
		return nil, o, err
	}
	o, err = options(&config.Plugin{Name: name})
	return module, o, err
}

// module is that of source, or without one a version that was deployed.
func (r *replay) module(cmd *cobra.Command, c *connection, name, source string) (deploy.Module, error) {
	if source == "" {
		return deployedModule(cmd, c, name, r.to)
	}
	found, err := deploy.Load(cmd.Context(), r.out.settings.registries, source)
	if err != nil {
		return found, asUsage(err)
	}
	return found, nil
}

// deployedModule is a version of a plugin that was deployed: the one whose digest begins with to, or without that the one that runs.
func deployedModule(cmd *cobra.Command, c *connection, name, to string) (m deploy.Module, err error) {
	d, err := deploymentOf(cmd, c, name)
	if err != nil {
		return m, err
	}
	if to != "" {
		if d, err = d.RollBack(to); err != nil {
			return m, err
		}
	}
	v, _ := d.Version(d.Digest)
	m.From, m.Signatures = v.From, v.Signatures
	m.Code, err = c.plugs.Module(cmd.Context(), d.Digest)
	return m, err
}

// granted are the options of plugin i of a file for that module, as serve has them.
func (r *replay) granted(f *config.File, i int, module []byte) (o guest.Options, err error) {
	m, err := manifest.Of(module)
	if err != nil {
		return o, err
	}
	p, _, err := m.Grant(f, i)
	if err != nil {
		return o, err
	}
	secrets, err := r.out.settings.readSecrets(f, i)
	if err != nil {
		return o, err
	}
	o = deploy.GuestOptions(&p)
	o.Secrets = guest.NewSecrets(secrets)
	return o, nil
}

// unitOf is the unit of work in which a handler would get a dead letter if it came back now.
func (c *connection) unitOf(ctx context.Context, m *broker.Message) (*broker.Unit, error) {
	state, err := c.Admin.DeadLetterState(ctx, m)
	if err != nil {
		return nil, err
	}
	u := &broker.Unit{ID: 1, Messages: []broker.Message{cases.Undead(m)}, State: state, AutoEnd: true}
	switch {
	case m.Conversation != "":
		u.Group = "g:" + m.Group
	case m.SessionID != "":
		u.Group = "s:" + m.SessionID
	}
	return u, nil
}

// attempt runs a unit with a module, and tells what came of it. The broker says what it would refuse, and gets nothing.
func (c *connection) attempt(ctx context.Context, module []byte, o guest.Options, unit *broker.Unit, queue string, calls host.HTTPInterceptor) (res host.Result, digest string, err error) {
	plugin, err := guest.Load(ctx, module, o)
	if err != nil {
		return res, "", err
	}
	defer func() { _ = plugin.Close(context.WithoutCancel(ctx)) }() // nothing runs in it
	res = plugin.Run(ctx, &host.Invocation{
		Queue: queue, Unit: unit, Attempt: unit.Messages[0].Delivery(), Now: time.Now, Effects: c.Client.Broker(),
		Namespace: c.opt.namespace, HTTP: calls,
	})
	return res, plugin.Digest(), ctx.Err()
}

// stateAfter is what a commit makes of the state of its group.
func stateAfter(state broker.GroupState, effects []broker.Effect) map[string][]byte {
	after := maps.Clone(map[string][]byte(state))
	if after == nil {
		after = make(map[string][]byte)
	}
	for i := range effects {
		switch e := &effects[i]; e.Kind {
		case broker.EffectPutState:
			after[e.Key] = bytes.Clone(e.Value)
		case broker.EffectDeleteState:
			delete(after, e.Key)
		}
	}
	return after
}

// print shows people what a case would want, which they can copy into one.
func (r *replay) print(cmd *cobra.Command, want *cases.Want, digest string) error {
	if r.out.settings.json() {
		j, err := newReplayJSON(want, digest)
		if err != nil {
			return err
		}
		j.StoppedCall = r.stopped
		return writeJSON(cmd.OutOrStdout(), j)
	}
	text, err := cases.Text(want)
	if err != nil {
		return err
	}
	return writeText(cmd.OutOrStdout(), "# version "+broker.ShortDigest(digest)+"\n"+r.stoppedText()+string(text))
}
