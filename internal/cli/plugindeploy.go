package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"parley/host/deploy"

	"github.com/spf13/cobra"

	"parley/api"
	"parley/broker"
	"parley/broker/near"
	"parley/host/guest"
)

// deployPatience is how long a command waits for hosts to switch, unless it is
// told otherwise.
const deployPatience = 30 * time.Second

const deployHelp = `Deploy a new version of a plugin to all hosts, from a module, a registry, or a folder that is built first.

The module is validated as in serve; an invalid one is rejected with exit code 2 before anything changes. Each host
switches between attempts: running attempts finish on the old version, and delivery does not pause. A host that cannot
run the new version keeps the previous one; the command then names that host and exits with 1. Deploying the running
version does nothing.

Added and removed capabilities are printed, and added ones require --allow. If no host is up, the comparison is with the
deployed version; if there is none, every capability counts as added.

A deployed version overrides source: in the hosts' config files, even after a restart, until that source changes to one
that no host has had before.

With --canary, the version gets a share of the work: whole conversations and sessions, or individual plain messages. Its
failed attempts are retried at once on the running version, and it is aborted automatically if it fails more often. With
--shadow, it repeats attempts and its effects are discarded. Check the results with plugin trial, then run plugin
promote or plugin rollback.`

// deployFlags are what plugin deploy was asked for.
type deployFlags struct {
	from  moduleFlags
	trial tryFlags
	allow bool
	wait  time.Duration
}

// deploy stores a module that was checked, and has all hosts run it.
func (g pluginCommands) deploy() *cobra.Command {
	f := deployFlags{wait: deployPatience}
	cmd := &cobra.Command{
		Use:     "deploy PLUGIN --file FILE.wasm | --dir DIR | --from oci://HOST/REPOSITORY:TAG [--allow] [--canary 10% | --shadow]",
		Short:   "Deploy a new version of a plugin to all hosts",
		Long:    deployHelp,
		Args:    exactly("PLUGIN"),
		PreRunE: func(*cobra.Command, []string) error { return cmp.Or(f.trial.check(), f.from.check(g.settings)) },
		RunE: g.conn.action(func(cmd *cobra.Command, c *connection, args []string) error {
			return g.runDeploy(cmd, c, &f, args[0])
		}),
	}
	cmd.Flags().StringVar(&f.from.file, "file", "", "the module")
	cmd.Flags().StringVar(&f.from.dir, "dir", "", "plugin folder to build and deploy")
	cmd.Flags().StringVar(&f.from.ref, "from", "", "the module in a registry, oci://HOST/REPOSITORY:TAG")
	g.settings.registryFlags(cmd.Flags())
	cmd.Flags().BoolVar(&f.allow, "allow", false, "allow capabilities that the running version does not have")
	cmd.Flags().Var(span{&f.wait}, "wait", "how long to wait for the hosts to run it")
	f.trial.add(cmd.Flags())
	return cmd
}

func (g pluginCommands) runDeploy(cmd *cobra.Command, c *connection, f *deployFlags, name string) error {
	ctx := cmd.Context()
	served, err := servedOrDeployed(ctx, c, name)
	if err != nil {
		return err
	}
	code, err := f.from.module(ctx, g.out)
	if err != nil {
		return err
	}
	info, refused := guest.Inspect(code, guest.Limits{Memory: served.memory(name)})
	if refused != nil {
		return nameFile(f.from.name(), refused)
	}
	may, err := f.may(ctx, c, served, name, code)
	if err != nil {
		return err
	}
	v := broker.DeployedVersion{Digest: info.Digest, Bytes: info.Size, From: f.from.name(), Signatures: f.from.signatures}
	if err := addSignatures(ctx, c, name, &v); err != nil {
		return err
	}
	if f.trial.tries() {
		return g.try(cmd, c, served, f, name, v, code, may)
	}
	was, err := deployVersion(ctx, c, served, name, v, code)
	if err != nil {
		return err
	}
	status := "deployed"
	if was == v.Digest {
		status = "unchanged"
	} else {
		defer g.warnOfAnotherName(ctx, c, name, code)
	}
	return g.printDeployed(cmd, c, api.Deployed{Plugin: name, SHA256: v.Digest, Before: was, Status: status, Added: may.added, Dropped: may.dropped, Module: v.From}, f.wait)
}

// moduleFlags say which module is meant.
type moduleFlags struct {
	file, dir, ref string
	signatures     []broker.ModuleSignature // that came with the module, once it was read
}

// check wants one of the three. Another one wins over a file that only the
// environment names: that may be the one of serve.
func (m *moduleFlags) check(s *settings) error {
	if m.dir+m.ref != "" && s.fromEnv["file"] {
		m.file = ""
	}
	given := 0
	for _, name := range []string{m.file, m.dir, m.ref} {
		if name != "" {
			given++
		}
	}
	if given != 1 {
		return usage("pass a module with --file FILE.wasm, a folder with --dir DIR, or a registry reference with --from oci://HOST/REPOSITORY:TAG")
	}
	return nil
}

// name is what was given, with its digest once it came from a registry.
func (m *moduleFlags) name() string { return m.file + m.dir + m.ref }

// module reads, pulls or builds it.
func (m *moduleFlags) module(ctx context.Context, out *console) ([]byte, error) {
	if m.ref != "" {
		defer out.progress("pulling "+m.ref, 0).end()
		pulled, err := deploy.Pull(ctx, out.settings.registries, m.ref)
		if err == nil {
			m.ref, m.signatures = pulled.From, pulled.Signatures
		}
		return pulled.Code, err
	}
	info, err := os.Stat(m.name())
	switch {
	case err != nil:
		return nil, usage("there is no %s", m.name())
	case m.file != "" && info.IsDir():
		return nil, usage("%s is a folder: build it with --dir %s", m.file, m.file)
	case m.dir != "" && !info.IsDir():
		return nil, usage("%s is not a folder: deploy a module with --file %s", m.dir, m.dir)
	case m.dir != "":
		defer out.progress("compiling "+m.dir, 0).end()
	}
	read, err := deploy.Load(ctx, out.settings.registries, m.name())
	m.signatures = read.Signatures
	return read.Code, err
}

// servedOrDeployed returns what hosts serve, and refuses the name of a plugin
// that none of them has and nobody has deployed, unless no host runs at all.
func servedOrDeployed(ctx context.Context, c *connection, name string) (pluginHosts, error) {
	served, err := pluginsOnHosts(ctx, c)
	if err != nil || len(served) == 0 || len(served[name]) > 0 {
		return served, err
	}
	d, err := c.plugs.Deployment(ctx, name)
	if err == nil && d.Revision == 0 {
		err = broker.ErrUnknownEntity.With("no host serves a plugin %q; %s", name, near.Hint(name, served.names(), "parley plugin list shows those there are"))
	}
	return served, err
}

// deployVersion stores a module and has it run, unless it does. It returns the
// digest of what was deployed, or ran everywhere, before.
func deployVersion(ctx context.Context, c *connection, served pluginHosts, name string, v broker.DeployedVersion, code []byte) (was string, err error) {
	d, err := c.plugs.Deployment(ctx, name)
	if err != nil {
		return "", err
	}
	if d.Revision == 0 && served.allRun(name, v.Digest) {
		return v.Digest, nil // by the files of the hosts
	}
	if d.Digest == v.Digest {
		if _, err = c.plugs.Module(ctx, v.Digest); err != nil { // it is damaged, so that this heals it
			_, err = c.plugs.StoreModule(ctx, code)
		}
		return v.Digest, err
	}
	if _, err = c.plugs.StoreModule(ctx, code); err != nil {
		return "", err
	}
	_, err = changeDeployment(ctx, c, d, func(d broker.Deployment) (broker.Deployment, error) { return served.actual(d).Deploy(v), nil })
	return d.Digest, err
}

// changeDeployment changes what is deployed. What hosts note there of their
// files stands in nobody's way; another version that came meanwhile does.
func changeDeployment(ctx context.Context, c *connection, was broker.Deployment, change func(broker.Deployment) (broker.Deployment, error)) (broker.Deployment, error) {
	for {
		to, err := change(was)
		if err != nil {
			return was, err
		}
		to, err = c.plugs.ChangeDeployment(ctx, was, to)
		if !errors.Is(err, broker.ErrDeployedMeanwhile) {
			return to, err
		}
		now, failed := c.plugs.Deployment(ctx, was.Plugin)
		if failed != nil {
			return was, failed
		}
		if now.Digest != was.Digest || now.Revision == was.Revision {
			return now, err
		}
		was = now
	}
}

// printDeployed waits for the hosts, and says what they run.
func (g pluginCommands) printDeployed(cmd *cobra.Command, c *connection, j api.Deployed, wait time.Duration) error {
	p := g.out.progress("waiting for the hosts of "+j.Plugin, 0)
	served, late := awaitHosts(cmd.Context(), c, j.Plugin, j.SHA256, wait)
	p.end()
	j.Hosts = served.json(j.Plugin)
	if served.allRefuse(j.Plugin, j.SHA256) {
		j.Status = statusRefused
	}
	hosts := served.text(j.Plugin, j.SHA256)
	if hosts == "" {
		hosts = "none; those that start run it"
	}
	before, module := any(nil), any(nil)
	if deploy.InRegistry(j.Module) { // whose tag may mean another one tomorrow
		module = j.Module
	}
	if j.Before != "" && j.Before != j.SHA256 {
		before = broker.ShortDigest(j.Before)
	}
	err := g.out.object(cmd, j, "plugin", j.Plugin, "module", module, "version", broker.ShortDigest(j.SHA256), "status", deployedText[j.Status], "before", before,
		"may now", orNone(j.Added), "may no more", orNone(j.Dropped), "runs on", hosts)
	if err == nil && late != nil {
		return fmt.Errorf("plugin %s: %w", j.Plugin, late)
	}
	return err
}

// The status of a version that no host can run, in JSON and in a table.
const (
	statusRefused = "refused"
	refusedText   = "rejected by every host"
)

// deployedText says what was done.
var deployedText = map[string]string{
	"deployed": "deployed", "unchanged": "unchanged: this version runs already", "rolled_back": "rolled back", "trial_ended": "the trial has ended", statusRefused: refusedText,
}
