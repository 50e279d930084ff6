package cli

import (
	"context"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/host/guest"
	"parley/host/registry"
	"parley/host/signature"
)

// registryFlags add what a command has to know to use a registry.
func (s *settings) registryFlags(f *pflag.FlagSet) {
	f.BoolVar(&s.registries.PlainHTTP, "plain-http", false, "allow plain HTTP for remote registries too")
}

// push stores a plugin in a registry.
func (g pluginCommands) push() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "push FILE.wasm|DIR oci://HOST/REPOSITORY:TAG",
		Short: "Push a plugin to an OCI registry",
		Long: `Push a plugin to an OCI registry as a CNCF Wasm artifact. A folder is built first.

Prints the reference with its digest. Use that in source: or with plugin deploy --from to pin the exact module.

Credentials come from docker login. A signature file next to FILE.wasm is not pushed: sign the artifact with plugin
sign.`,
		Args: exactly("FILE.wasm|DIR", "oci://HOST/REPOSITORY:TAG"),
		RunE: func(cmd *cobra.Command, args []string) error {
			ref, err := registry.Parse(args[1])
			if err != nil {
				return err
			}
			m, info, err := g.pluginOf(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			p := g.out.progress("pushing "+args[0], 0)
			ref, err = g.settings.registries.Push(cmd.Context(), ref, m.code)
			if p.end(); err != nil {
				return err
			}
			return g.out.object(cmd, builtJSON{ref.String(), info.Digest, info.Size}, "module", ref, "sha256", info.Digest, "bytes", info.Size)
		},
	}
	g.settings.registryFlags(cmd.Flags())
	return cmd
}

// pluginOf returns the module of a source, and refuses what is no plugin.
func (g pluginCommands) pluginOf(ctx context.Context, source string) (sourced, guest.Info, error) {
	p := g.out.progress("reading "+source, 0)
	m, err := g.settings.moduleOf(ctx, source)
	if p.end(); err != nil {
		return m, guest.Info{}, asUsage(err)
	}
	info, err := guest.Inspect(m.code, guest.Limits{})
	if err != nil {
		return m, info, nameFile(source, err)
	}
	return m, info, nil
}

// asUsage is an error with a code: its own, or that of a refused value.
func asUsage(err error) error {
	if isOurs(err) {
		return err
	}
	return usage("%v", err)
}

// pull brings a plugin from a registry into a file.
func (g pluginCommands) pull() *cobra.Command {
	var out string
	cmd := &cobra.Command{
		Use:   "pull oci://HOST/REPOSITORY:TAG --out FILE.wasm",
		Short: "Download a plugin from an OCI registry",
		Long: `Download a plugin from an OCI registry, and save its signatures in FILE.wasm.sig. An artifact that is not a module, is
too large or does not match its digest is rejected, and nothing is written.`,
		Args: exactly("oci://HOST/REPOSITORY:TAG"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if out == "" {
				return usage("--out FILE.wasm is missing")
			}
			p := g.out.progress("pulling "+args[0], 0)
			m, err := g.settings.pull(cmd.Context(), args[0])
			if p.end(); err != nil {
				return err
			}
			if err := m.write(out); err != nil {
				return err
			}
			digest := sha256Of(m.code)
			return g.out.object(cmd, pulledJSON{m.from, out, digest, len(m.code), len(m.signatures)},
				"reference", m.from, "module", out, "sha256", digest, "bytes", len(m.code), "signatures", len(m.signatures))
		},
	}
	cmd.Flags().StringVar(&out, "out", "", "output file for the module")
	g.settings.registryFlags(cmd.Flags())
	return cmd
}

// write makes a file of the module, and one of its signatures beside it. One of an
// earlier module is taken away.
func (m *sourced) write(file string) error {
	if err := replaceFile(file, m.code); err != nil {
		return err
	}
	if len(m.signatures) > 0 {
		return replaceFile(signatureFile(file), signature.Format(m.signatures))
	}
	if err := os.Remove(signatureFile(file)); err != nil && !os.IsNotExist(err) {
		return usage("the signature of an earlier module cannot be removed: %v", err)
	}
	return nil
}

// replaceFile writes a file whole or not at all.
func replaceFile(path string, data []byte) error {
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return usage("%s cannot be written: %v", path, err)
	}
	_, err = f.Write(data)
	if err == nil {
		err = f.Chmod(0o644)
	}
	if closed := f.Close(); err == nil {
		err = closed
	}
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		_ = os.Remove(f.Name())
		return usage("%s cannot be written: %v", path, err)
	}
	return nil
}
