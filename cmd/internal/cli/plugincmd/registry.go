package plugincmd

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/host/guest"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/registry"
	"parley/internal/plugin/signature"
	"parley/sdk/build"
)

// push stores a plugin in a registry.
func (g commands) push() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "push FILE.wasm|DIR oci://HOST/REPOSITORY:TAG",
		Short: "Push a plugin to an OCI registry",
		Long: `Push a plugin to an OCI registry as a CNCF Wasm artifact. A folder is built first.

Prints the reference with its digest. Use that in source: or with plugin deploy --from to pin the exact module.

Credentials come from docker login. A signature file next to FILE.wasm is not pushed: sign the artifact with plugin
sign.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			ref, err := registry.Parse(args[1])
			if err != nil {
				return err
			}
			m, info, err := g.pluginOf(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			p := g.Out.Progress("pushing "+args[0], 0)
			ref, err = g.Settings.Registries.Push(cmd.Context(), ref, m.Code)
			if p.End(); err != nil {
				return err
			}
			return g.Out.Object(cmd, BuiltJSON{ref.String(), info.Digest, info.Size}, "module", ref, "sha256", info.Digest, "bytes", info.Size)
		},
	}
	g.Settings.RegistryFlags(cmd.Flags())
	return cmd
}

// pluginOf returns the module of a source, and refuses what is no plugin.
func (g commands) pluginOf(ctx context.Context, source string) (deploy.Module, guest.Info, error) {
	p := g.Out.Progress("reading "+source, 0)
	m, err := deploy.Load(ctx, g.Settings.Registries, source)
	if p.End(); err != nil {
		return m, guest.Info{}, asUsage(err)
	}
	info, err := guest.Inspect(m.Code, anyMemory)
	if err != nil {
		return m, info, nameFile(source, err)
	}
	return m, info, nil
}

// asUsage is an error with a code: its own, or that of a refused value. nil stays nil.
func asUsage(err error) error {
	if err == nil || cmdutil.IsParleyError(err) {
		return err
	}
	return cmdutil.Usagef("%v", err)
}

// pull brings a plugin from a registry into a file.
func (g commands) pull() *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "pull oci://HOST/REPOSITORY:TAG --out FILE.wasm",
		Short: "Download a plugin from an OCI registry",
		Long: `Download a plugin from an OCI registry, and save its signatures in FILE.wasm.sig. An artifact that is not a module, is
too large or does not match its digest is rejected, and nothing is written.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if out == "" {
				return cmdutil.Usagef("--out FILE.wasm is missing")
			}
			p := g.Out.Progress("pulling "+args[0], 0)
			m, err := pullModule(cmd.Context(), g.Settings.Registries, args[0])
			if p.End(); err != nil {
				return err
			}
			if err := writeModule(out, m); err != nil {
				return err
			}
			digest := deploy.Digest(m.Code)
			return g.Out.Object(cmd, PulledJSON{m.From, out, digest, len(m.Code), len(m.Signatures)},
				"reference", m.From, "module", out, "sha256", digest, "bytes", len(m.Code), "signatures", len(m.Signatures))
		},
	}
	cmd.Flags().StringVar(&out, "out", "", "output file for the module")
	g.Settings.RegistryFlags(cmd.Flags())
	return cmd
}

// pullModule takes a module as unsigned if the registry refuses only its signatures. A host that requires one still rejects it.
func pullModule(ctx context.Context, registries registry.Client, source string) (deploy.Module, error) {
	m, err := deploy.Pull(ctx, registries, source)
	if m.Code != nil && registry.Refused(err) {
		return m, nil
	}
	return m, err
}

// writeModule makes a file of the module, and one of its signatures beside it. One of an
// earlier module is taken away.
func writeModule(file string, m deploy.Module) error {
	if err := replaceFile(file, m.Code); err != nil {
		return err
	}
	if len(m.Signatures) > 0 {
		return replaceFile(deploy.SignatureFile(file), signature.Format(m.Signatures))
	}
	if err := os.Remove(deploy.SignatureFile(file)); err != nil && !os.IsNotExist(err) {
		return cmdutil.Usagef("the signature of an earlier module cannot be removed: %v", err)
	}
	return nil
}

// replaceFile writes a file atomically. A symbolic link is replaced, not followed.
func replaceFile(path string, data []byte) error {
	if err := build.Replace(path, data); err != nil {
		return cmdutil.Usagef("%s cannot be written: %v", path, err)
	}
	return nil
}
