package plugincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/broker"
	"parley/cmd/internal/cli/cmdutil"
	"parley/cmd/internal/cli/term"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/manifest"
	"parley/internal/plugin/pluginbuild"
)

type commands cmdutil.Deps

// Command returns the command "plugin".
func Command(d cmdutil.Deps) *cobra.Command {
	g := commands(d)
	return cmdutil.Group(
		"plugin", "Create, test, build, deploy and inspect plugins",
		g.create(), g.sdk(),
		g.test(),
		g.build(),
		g.inspect(),
		g.push(),
		g.pull(),
		g.sign(),
		g.verify(),
		g.signingKey(),
		cmdutil.Changes(g.replay(), "deadletter", "job", "uid", "digest", "file", "config"),
		cmdutil.Changes(g.deploy(), "file", "dir", "from", "canary"), cmdutil.Changes(g.set(), "plan", "config", "secret", "remove-config", "remove-secret"),
		g.list(), g.show(), g.logs(), g.usage(), g.try(),
		g.history(),
		cmdutil.Changes(g.rollback(), "to"),
		cmdutil.Changes(g.promote()),
		g.trial(),
		cmdutil.Changes(g.remove()),
	)
}

// anyMemory validates a module that is not about to run. Only the host that runs it knows its memory limit.
var anyMemory = guest.Limits{Memory: 4 << 30}

// build also inspects what it has compiled: a program that compiles need not be
// a plugin.
func (g commands) build() *cobra.Command {
	var out string
	var untrusted bool
	cmd := &cobra.Command{
		Use:   "build DIR --out FILE.wasm [--untrusted]",
		Short: "Compile a plugin folder: Go, TypeScript, JavaScript, Rust, C, AssemblyScript or Zig",
		Long: `Compile a plugin folder: Go, TypeScript, JavaScript, Rust, C, AssemblyScript or Zig.

A build trusts its folder: it can run the folder's programs, and put any file or variable of yours into the module.

--untrusted is for a folder that somebody else wrote. It takes TypeScript, JavaScript, Go without assembly, or a prebuilt
module. It runs no program of the folder, downloads none of its packages, and sees no file outside it and none of your
variables, so the folder needs its own node_modules or vendor. The limits are 100,000 files, 512 MiB of input, 5 minutes,
and 1 GiB for each of Node's heaps or 4 GiB for each of Go's processes.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if out == "" {
				return cmdutil.Usagef("--out FILE.wasm is missing")
			}
			code, err := buildModule(cmd.Context(), g.Out, args[0], untrusted)
			if err != nil {
				return err
			}
			if len(code) > config.MaxModuleBytes {
				return broker.ErrInvalid.With("the module has %d bytes, and the limit is %d", len(code), config.MaxModuleBytes)
			}
			info, err := guest.Inspect(code, anyMemory)
			if err != nil {
				return fmt.Errorf("%s is not written, since the module is not a valid plugin: %w", out, err)
			}
			if err := replaceFile(out, code); err != nil {
				return err
			}
			return g.Out.Object(cmd, BuiltJSON{out, info.Digest, info.Size}, "module", out, "sha256", info.Digest, "bytes", info.Size)
		},
	}
	cmd.Flags().StringVar(&out, "out", "", "output file for the module")
	cmd.Flags().BoolVar(&untrusted, "untrusted", false, "somebody else wrote the folder: run nothing of it, and read nothing outside it")
	return cmd
}

// buildModule compiles a folder, and prints the build's warning.
func buildModule(ctx context.Context, out *term.Console, dir string, untrusted bool) (code []byte, err error) {
	var report pluginbuild.Report
	progress := out.Progress("compiling "+dir, 0)
	if untrusted {
		code, report.Warning, err = pluginbuild.CompileUntrusted(ctx, dir)
	} else {
		code, report, err = pluginbuild.CompileAndReport(ctx, dir)
	}
	progress.End()
	if err == nil && report.Warning != "" {
		out.Warn(report.Warning)
	}
	return code, err
}

// inspect makes the checks that serve makes, under the limits that the flags say.
func (g commands) inspect() *cobra.Command {
	var memory, limit, file string
	cmd := &cobra.Command{
		Use:   "inspect FILE [-f CONFIG]",
		Short: "Show what a module imports and exports, and whether it can run",
		Long: `Show a module's imports and exports, the limits that would apply, and whether it can run under them. If it cannot,
prints the reason and exits with 2. With -f, also checks the module against the grants in that config file.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			flagged, err := inspectLimits(memory, limit)
			if err != nil {
				return err
			}
			code, err := config.ReadFile(args[0], config.MaxModuleBytes)
			if err != nil {
				return cmdutil.Usagef("the module %s cannot be read: %v", args[0], err)
			}
			m, refused := manifest.Of(code)
			if refused != nil {
				return nameFile(args[0], refused)
			}
			if g.Settings.FromEnv["file"] { // what the environment names is for serve
				file = ""
			}
			limits, notGranted := g.appliedLimits(file, args[0], m)
			limits.Memory, limits.Time = cmp.Or(flagged.Memory, limits.Memory), cmp.Or(flagged.Time, limits.Time)
			info, refused := guest.Inspect(code, limits)
			if refused != nil {
				return nameFile(args[0], refused)
			}
			if notGranted != nil {
				return notGranted
			}
			return g.print(cmd, info, m)
		},
	}
	cmdutil.FileFlag(cmd, &file)
	cmd.Flags().StringVar(&memory, "memory", "", fmt.Sprintf("memory limit to check against, such as 128MiB (default %dMiB)", guest.DefaultLimits.Memory>>20))
	cmd.Flags().StringVar(&limit, "time", "", "time limit to show, such as 5s (default "+guest.DefaultLimits.Time.String()+")")
	return cmd
}

// appliedLimits returns the limits of the module's entry with the most memory in a config file, which may be "", or else its manifest's.
// The error names what that file does not grant.
func (g commands) appliedLimits(file, module string, m *manifest.Manifest) (limits guest.Limits, err error) {
	var entries []config.Plugin
	if file != "" {
		var f *config.File
		if f, err = g.Settings.ReadConfig(file); err == nil {
			entries, err = deploy.ModuleGrants(f, module, m, g.Out.Warn)
		}
	}
	if m != nil && len(entries) == 0 {
		entries = append(entries, config.Plugin{Limits: m.Limits})
	}
	for i := range entries {
		own := deploy.GuestOptions(&entries[i]).Limits
		own.Memory = cmp.Or(own.Memory, guest.DefaultLimits.Memory)
		if own.Memory > limits.Memory {
			limits = own
		}
	}
	return limits, err
}

// inspectLimits reads the flags; what is not given stays zero, the default of
// package guest.
func inspectLimits(memory, limit string) (guest.Limits, error) {
	var l guest.Limits
	if memory != "" {
		size, err := config.ParseSize(memory)
		if err != nil {
			return l, cmdutil.Usagef("--memory %v", err)
		}
		l.Memory = int64(size)
	}
	if limit != "" {
		d, err := config.ParseDuration(limit)
		if err != nil {
			return l, cmdutil.Usagef("--time %v", err)
		}
		l.Time = d
	}
	return l, nil
}

// nameFile puts the name of a module in front of why it is refused.
func nameFile(file string, err error) error {
	e, ok := errors.AsType[*broker.Error](err)
	if !ok {
		return fmt.Errorf("%s: %w", file, err)
	}
	c := *e
	c.Text = file + ": " + e.Text
	return &c
}

// print shows what a module needs and has, and the limits that apply to it.
func (g commands) print(cmd *cobra.Command, info guest.Info, m *manifest.Manifest) error {
	kind := "handler (exports parley_handle)"
	if info.Command {
		kind = "WASI command (body on stdin, reply on stdout)"
	}
	j := NewInspectJSON(&info)
	j.Manifest = m
	pairs := []any{
		"sha256", info.Digest, "bytes", info.Size, "kind", kind,
		"memory", fmt.Sprintf("%s at the start, at most %s", kib(j.Memory.MinBytes), kib(j.Memory.MaxBytes)),
		"limit memory", kib(info.Limits.Memory), "limit time", info.Limits.Time, "limit fuel", fuelText(info.Limits.Fuel),
		"limit output", kib(int64(info.Limits.Output)), "limit effects", info.Limits.Effects,
		"limit effect bytes", kib(int64(info.Limits.EffectBytes)), "limit host calls", info.Limits.HostCalls,
	}
	pairs = append(pairs, manifestRows(m)...)
	pairs = append(pairs, term.Lines("needs capability", j.Needs)...)
	for _, f := range j.Imports {
		pairs = append(pairs, "imports", f.Module+"."+f.Name+" "+f.Kind)
	}
	for _, f := range j.Exports {
		pairs = append(pairs, "exports", f.Name+" "+f.Kind)
	}
	return g.Out.Object(cmd, j, pairs...)
}

// kib is a size in the greatest unit that leaves no rest.
func kib(n int64) string {
	if n%(1<<20) == 0 {
		return fmt.Sprintf("%d MiB", n>>20)
	}
	return fmt.Sprintf("%d KiB", n>>10)
}

// fuelText is a limit of work, of which there may be none.
func fuelText(n uint64) string {
	if n == 0 {
		return "none"
	}
	return fmt.Sprint(n)
}

// manifestRows are what people see of a manifest.
func manifestRows(m *manifest.Manifest) []any {
	if m == nil {
		return nil
	}
	rows := slices.Concat([]any{"name", m.Name, "abi", m.ABI},
		term.Lines("handles queue", m.Queues), term.Lines("handles type", m.Types), term.Lines("asks for", m.Capabilities), term.Lines("packs", m.Files))
	for _, key := range slices.Sorted(maps.Keys(m.Config)) {
		s := m.Config[key]
		says := []string{s.Type}
		switch {
		case bool(s.Required):
			says = append(says, "required")
		case s.Default != nil:
			says = append(says, fmt.Sprintf("default %q", *s.Default))
		}
		rows = append(rows, "config "+key, strings.Join(says, ", "))
	}
	return rows
}
