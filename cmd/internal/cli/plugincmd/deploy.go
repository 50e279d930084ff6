package plugincmd

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/api"
	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/manifest"
	"parley/internal/plugin/registry"
	"parley/internal/text/english"
)

const deployHelp = `Deploy a new version of a plugin to all hosts, from a module, a registry, or a folder that is built first.

The module is validated as in serve; an invalid one is rejected with exit code 2 before anything changes. Each host
switches between attempts: running attempts finish on the old version, and delivery does not pause. A host that cannot
run the new version keeps the previous one; the command then gives each host's reason and exits with 1. Deploying the running
version does nothing. The default --wait is extended while a host compiles a large module.

Added and removed capabilities are printed, and added ones require --allow. If no host is up, the comparison is with the
deployed version; if there is none, every capability counts as added.

A deploy to a template's plugin is always --untrusted: it runs nothing of the folder, and reads nothing outside it. For any
other plugin, a build trusts its folder unless you pass that flag. See parley plugin build --help.

The first deploy to a name that matches one of the hosts' plugin_templates creates the plugin and its queue. Such a
plugin needs no --allow, since its template is the bound. See parley docs templates.

A deployed version overrides source: in the hosts' config files, even after a restart, until that source changes to one
that no host has had before.

With --canary, the version gets a share of the work: whole conversations and sessions, or individual plain messages. Its
failed messages are retried at once on the running version, and it is aborted automatically if it fails more often. A
workflow stays on the version that began it, also for its retries. With --shadow, the version repeats attempts and its
effects are discarded. Check the results with plugin trial, then run plugin promote or plugin rollback.
With --canary 0%, the version is staged: hosts verify and start it, and give it no work.

With --canary and --promote, the command waits for the result. It promotes the canary once --min-attempts messages have
succeeded on it, and its failure rate is at most 2 percentage points above the running version's. A workflow
counts once, by how it ends; one in a long wait counts as a success after a minute, which may outlast the timeout.
If a host rejects the canary, it is aborted, --trial-timeout passes or the command is interrupted, the trial ends and
the exit code is 1. So too little traffic fails. If the command is killed, the hosts end the trial after the timeout.

plugin history shows who deployed a version, its --note, and its git commit: that of a --dir or --file that git tracks,
with -dirty if there are uncommitted changes, or else the one that CI names, as in GITHUB_SHA. --git-commit overrides both.
An untrusted version has only the commit that --git-commit gives.`

// deployFlags are what a deploy was asked for.
type deployFlags struct {
	from  moduleFlags
	trial tryFlags
	allow bool
	wait  time.Duration

	promotion    promotionFlags
	commit, note string
}

// deploy stores a module that was checked, and has all hosts run it.
func (g commands) deploy() *cobra.Command {
	f := deployFlags{wait: api.DefaultRolloutWait}
	cmd := &cobra.Command{
		Use:   "deploy PLUGIN --file FILE.wasm | --dir DIR | --from oci://HOST/REPOSITORY:TAG [--allow] [--canary 10% [--promote] | --shadow] [--note TEXT]",
		Short: "Deploy a new version of a plugin to all hosts",
		Long:  deployHelp,
		PreRunE: func(cmd *cobra.Command, _ []string) error {
			return cmp.Or(f.trial.check(), f.promotion.check(cmd.Flags(), g.Settings, f.trial.isCanary || f.trial.shadow, f.trial.share), f.from.check(g.Settings))
		},
		RunE: g.Conn.Anywhere(func(cmd *cobra.Command, c *cmdutil.Link, args []string) error {
			return g.runDeploy(cmd, c, &f, args[0])
		}),
	}
	cmd.Flags().StringVar(&f.from.file, "file", "", "the module")
	cmd.Flags().StringVar(&f.from.dir, "dir", "", "plugin folder to build and deploy")
	cmd.Flags().StringVar(&f.from.ref, "from", "", "the module in a registry, oci://HOST/REPOSITORY:TAG")
	cmd.Flags().BoolVar(&f.from.untrusted, "untrusted", false, "somebody else supplied --dir or --file: run nothing of it, and read nothing outside it (always so for a template's plugin)")
	cmd.Flags().BoolVar(&f.trial.shadow, "shadow", false, "run it as a shadow: repeat attempts without effects, and count the differences")
	f.add(cmd.Flags(), g.Settings)
	return cmd
}

// add adds the flags that deploy and plugin deploy share.
func (f *deployFlags) add(flags *pflag.FlagSet, s *cmdutil.Settings) {
	s.RegistryFlags(flags)
	flags.BoolVar(&f.allow, "allow", false, "allow capabilities that the running version does not have")
	flags.Var(cmdutil.DurationFlag{To: &f.wait}, "wait", "how long to wait for the hosts to run it")
	flags.StringVar(&f.note, "note", "", "a note for plugin history")
	flags.StringVar(&f.commit, "git-commit", "", "the commit that it was built from (default: HEAD, if git tracks the source, or else that of the CI run)")
	flags.Var(shareFlag{&f.trial}, "canary", "run it as a canary on this share of the work, 1% to 99%; 0% stages it without work")
	f.promotion.add(flags)
}

// request returns what the flags say of a deploy from source. Call it before the build, which may write files.
func (f *deployFlags) request(ctx context.Context, out *term.Console, source string) api.DeployRequest {
	commit := f.commit
	if commit == "" && f.from.ref == "" && !deploy.InRegistry(source) && !f.from.untrusted {
		var err error
		if commit, err = commitOf(ctx, source); err != nil {
			out.Warn("the version gets no git commit; pass one with --git-commit", "error", err)
		}
	}
	return api.DeployRequest{
		Allow: f.allow, Canary: f.trial.share, Stage: f.trial.isCanary && f.trial.share == 0, Shadow: f.trial.shadow, Wait: f.wait,
		Commit: commit, Note: f.note, TrialTimeout: f.promotion.timeout,
	}
}

func (g commands) runDeploy(cmd *cobra.Command, c *cmdutil.Link, f *deployFlags, name string) error {
	ctx := cmd.Context()
	if err := c.Admin.CheckPluginName(ctx, name); err != nil {
		return err
	}
	if f.from.ref == "" && !f.from.untrusted {
		var err error
		if f.from.untrusted, err = c.Admin.IsOfTemplate(ctx, name); err != nil {
			return err
		}
	}
	req := f.request(ctx, g.Out, f.from.name())
	code, err := f.from.module(ctx, g.Out, g.Settings.Registries)
	if err != nil {
		return err
	}
	req.Plugin, req.Module, req.Source, req.Signatures = name, code, f.from.name(), f.from.signatures
	if f.promotion.enabled {
		return runRollout(g, cmd, name, canaryRun{rolloutsOf(c), g.Out, f.promotion}.deployAndPromote, req)
	}
	return runRollout(g, cmd, name, rolloutsOf(c).deploy, req)
}

// moduleFlags say which module is meant.
type moduleFlags struct {
	file, dir, ref string
	untrusted      bool
	signatures     []broker.ModuleSignature // that came with the module, once it was read
}

// check wants one of the three. Another one wins over a file that only the
// environment names: that may be the one of serve.
func (m *moduleFlags) check(s *cmdutil.Settings) error {
	if m.dir+m.ref != "" && s.FromEnv["file"] {
		m.file = ""
	}
	given := 0
	for _, name := range []string{m.file, m.dir, m.ref} {
		if name != "" {
			given++
		}
	}
	if given != 1 {
		return cmdutil.Usagef("pass a module with --file FILE.wasm, a folder with --dir DIR, or a registry reference with --from oci://HOST/REPOSITORY:TAG")
	}
	if m.untrusted && m.ref != "" && !s.FromEnv["untrusted"] {
		return cmdutil.Usagef("--untrusted is for --dir and --file; a module from a registry is never built, so leave it out")
	}
	return nil
}

// name is what was given, with its digest once it came from a registry.
func (m *moduleFlags) name() string { return m.file + m.dir + m.ref }

// module reads, pulls or builds it.
func (m *moduleFlags) module(ctx context.Context, out *term.Console, registries registry.Client) ([]byte, error) {
	if m.ref != "" {
		defer out.Progress("pulling "+m.ref, 0).End()
		pulled, err := pullModule(ctx, registries, m.ref)
		if err == nil {
			m.ref, m.signatures = pulled.From, pulled.Signatures
		}
		return pulled.Code, err
	}
	if m.untrusted && m.file != "" {
		if err := checkUntrustedFile(m.file); err != nil {
			return nil, err
		}
	}
	info, err := os.Stat(m.name())
	switch {
	case err != nil:
		return nil, cmdutil.Usagef("there is no %s", m.name())
	case m.file != "" && info.IsDir():
		return nil, cmdutil.Usagef("%s is a folder: build it with --dir %s", m.file, english.ShellWord(m.file))
	case m.dir != "" && !info.IsDir():
		return nil, cmdutil.Usagef("%s is not a folder: deploy a module with --file %s", m.dir, english.ShellWord(m.dir))
	case m.dir != "" && m.untrusted:
		return buildModule(ctx, out, m.dir, true)
	case m.dir != "":
		defer out.Progress("compiling "+m.dir, 0).End()
	}
	read, err := deploy.Load(ctx, registries, m.name())
	m.signatures = read.Signatures
	return read.Code, err
}

// checkUntrustedFile rejects links and pipes among a module and the files that are read beside it.
func checkUntrustedFile(module string) error {
	for _, path := range []string{module, deploy.SignatureFile(module), deploy.BundleFile(module), filepath.Join(filepath.Dir(module), manifest.File)} {
		if info, err := os.Lstat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
			return cmdutil.Usagef("%s is a link or a special file, which an untrusted deploy does not read; replace it with a copy", path)
		}
	}
	return nil
}

// runRollout calls a use case that changes a plugin's version, and prints its result.
func runRollout[R any](g commands, cmd *cobra.Command, plugin string, do func(context.Context, R, func(api.RolloutProgress)) (api.Rollout, error), req R) error {
	waiting := g.Out.Progress("waiting for the hosts of "+plugin, 0)
	result, err := do(cmd.Context(), req, func(p api.RolloutProgress) {
		if p.Compiling > 0 {
			waiting.Describe("compiling " + plugin + " on " + english.Plural(p.Compiling, "host"))
		}
	})
	waiting.End()
	g.Out.WarnAll(result.Warnings...)
	if err == nil && result.Incomplete != "" {
		err = errors.New(result.Incomplete)
	}
	switch {
	case result.Deployed != nil:
		return cmp.Or(g.printDeployed(cmd, result.Deployed), err)
	case result.Trial != nil:
		return cmp.Or(g.printTrial(cmd, result.Trial), err)
	}
	return err
}

func (g commands) printDeployed(cmd *cobra.Command, d *api.Deployed) error {
	pinned := term.When(d.Jobs > 0, english.Plural(d.Jobs, "unfinished job"))
	module := term.When(deploy.InRegistry(d.Module), d.Module) // its tag may mean another module tomorrow
	before := term.When(d.Before != "" && d.Before != d.SHA256, model.ShortDigest(d.Before))
	return g.Out.Object(cmd, d, "plugin", d.Plugin, "module", module, "version", model.ShortDigest(d.SHA256), "status", rolloutText[d.Status], "before", before,
		"may now", joined(d.Added), "may no more", joined(d.Dropped), "runs on", cmp.Or(runsOn(d.Hosts, d.SHA256), "none; those that start run it"),
		"on other versions", pinned)
}

// rolloutText is the status of a deploy or a trial in a table.
var rolloutText = map[string]string{
	api.RolloutDeployed: "deployed", api.RolloutUnchanged: "unchanged: this version runs already", api.RolloutRolledBack: "rolled back",
	api.RolloutTrialEnded: "the trial has ended", api.RolloutRefused: "rejected by every host",
	api.TrialCanary: "canary", api.TrialShadow: "shadow", api.TrialAborted: "aborted",
}

// hostsText counts hosts by version, and names the versions other than digest.
func hostsText(hosts []api.HostVersion, digest string) string {
	running := map[string]int{}
	for _, h := range hosts {
		running[h.SHA256]++
	}
	var parts []string
	for _, version := range slices.Sorted(maps.Keys(running)) {
		text := english.Plural(running[version], "host")
		if version == "" && digest != "" {
			text += " with no version"
		} else if version != digest {
			text += " with " + model.ShortDigest(version)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

func joined(list []string) string { return strings.Join(list, ", ") }
