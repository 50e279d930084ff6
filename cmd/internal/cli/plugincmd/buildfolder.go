package plugincmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/cli/cmdutil"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/manifest"
	"parley/sdk/build"
)

// BuildCommand returns parley build.
func BuildCommand(d cmdutil.Deps) *cobra.Command {
	b := &folderBuild{Deps: d, files: map[string][]byte{}, origins: map[string]string{}, moved: map[string]string{}}
	cmd := &cobra.Command{
		Use:   "build -f FILE [--out DIR] [--cache DIR]",
		Short: "Build all plugins of a config file into a folder that a host runs without a toolchain",
		Long: `Build all plugins of a config file into DIR, with a parley.yaml whose sources are those modules. The folder serves every
environment of the file: run it with parley serve -f DIR/parley.yaml --env NAME.

Each module is checked against the grants of each environment, and nothing is written unless all pass. Prebuilt modules
with their signatures, schemas, trusted keys and certificates are copied. Secrets and private keys are not. Registry
references and files with an absolute path stay as they are.

With --cache, each module is also compiled to machine code, so that a host whose host.cache is that folder compiles nothing.
That includes registry references and absolute paths. It holds for this release of Parley and this kind of CPU.`,
		Args: cmdutil.NoArgsButFile,
		RunE: b.run,
	}
	cmdutil.FileFlag(cmd, &b.file)
	cmd.Flags().StringVar(&b.out, "out", "", "output folder")
	cmd.Flags().StringVar(&b.cache, "cache", "", "also compile the modules into this folder, for host.cache")
	return cmd
}

const (
	builtConfig = "parley.yaml"
	builtHeader = "# Written by parley build. Edit the original, and build again.\n"
)

// folderBuild is one run of parley build.
type folderBuild struct {
	cmdutil.Deps
	file, out, cache string

	files   map[string][]byte // by path in the folder; nil: it must not exist
	origins map[string]string // the original of each of those
	moved   map[string]string // paths in the folder by path in the config file
	modules []BuiltJSON
	warned  []string
	toCache []cachedModule
}

func (b *folderBuild) run(cmd *cobra.Command, _ []string) error {
	if b.file == "" || b.out == "" && b.cache == "" {
		return cmdutil.Usagef("name the config file and the output folder, as in parley build -f parley.yaml --out dist")
	}
	if err := b.checkOutput(); err != nil {
		return err
	}
	selected, err := b.Settings.ReadConfig(b.file)
	if err != nil {
		return err
	}
	for _, name := range append([]string{""}, selected.Environments...) {
		f, err := config.Environment(name).Load(b.file)
		if err != nil && name == "" { // the top level may be complete only with an environment
			continue
		}
		if err == nil {
			err = b.add(cmd.Context(), f)
		}
		if err != nil && name != "" {
			return cmdutil.Usagef("environment %s: %v", name, err)
		} else if err != nil {
			return err
		}
	}
	if err := b.fillCache(cmd.Context()); err != nil {
		return err
	}
	if err := b.write(selected); err != nil {
		return cmdutil.Usagef("%s cannot be written: %v", b.out, err)
	}
	rows := b.Out.Rows(cmd, "MODULE", "SHA256", "BYTES")
	for _, m := range b.modules {
		rows.Row(m, m.Module, m.SHA256, m.Bytes)
	}
	return rows.End("the file has no plugins to build")
}

// checkOutput protects a config file that somebody wrote.
func (b *folderBuild) checkOutput() error {
	path := filepath.Join(b.out, builtConfig)
	if text, err := os.ReadFile(path); b.out != "" && err == nil && !bytes.HasPrefix(text, []byte(strings.TrimSpace(builtHeader))) {
		return cmdutil.Usagef("%s is not from an earlier build, and would be overwritten; name another folder, such as --out dist", path)
	}
	return nil
}

// warn prints a warning once, however many environments have it.
func (b *folderBuild) warn(text string, _ ...any) {
	if !slices.Contains(b.warned, text) {
		b.warned = append(b.warned, text)
		b.Out.Warn(text)
	}
}

// add collects what one environment needs.
func (b *folderBuild) add(ctx context.Context, f *config.File) error {
	for _, text := range f.Warnings() {
		b.warn(text)
	}
	for i := range f.Plugins {
		if err := b.addPlugin(ctx, f, i); err != nil {
			return err
		}
	}
	if b.out == "" {
		return nil
	}
	for i, t := range f.MessageTypes {
		for j, schema := range t.Schemas {
			if filepath.IsAbs(schema) {
				continue
			}
			b.moved[schema] = hostsettings.BuiltPath(schema)
			if err := b.copy(f.Path(schema), b.moved[schema]); err != nil {
				return f.Refuse(err, "message_types", i, "schemas", j)
			}
		}
	}
	public, private := hostFiles(f)
	for _, path := range slices.Concat(public, private) {
		if path == "" || filepath.IsAbs(path) {
			continue
		}
		mayCopy := filepath.IsLocal(path) && !slices.Contains(private, path)
		if !mayCopy || b.copy(f.Path(path), hostsettings.BuiltPath(path)) != nil {
			b.warn(fmt.Sprintf("%s is not copied: provide it as %s on each host, or give it an absolute path", path, filepath.Join(b.out, path)))
		}
	}
	return nil
}

// hostFiles returns the files that f names besides sources and schemas. Unset keys give "".
func hostFiles(f *config.File) (public, private []string) {
	h := &f.Host
	public = append([]string{h.RedisCA, h.RedisCert, h.API.TLSCert, h.Outbound.CA}, h.TrustedKeys...)
	private = []string{h.RedisKey, h.RedisPasswordFile, h.RedisSentinelPasswordFile, h.API.TLSKey}
	var secrets []*config.Secret
	if oidc := h.Console.OIDC; oidc != nil {
		public, secrets = append(public, oidc.CA), append(secrets, oidc.ClientSecret)
	}
	for _, w := range f.Webhooks {
		secrets = append(secrets, w.Secret, w.PreviousSecret)
	}
	for _, d := range f.Databases {
		secrets = append(secrets, &d.URL)
	}
	plugins := slices.Clone(f.Plugins)
	for _, t := range f.PluginTemplates {
		plugins, secrets = append(plugins, t.Plugin), append(secrets, t.SecretKey, t.PreviousSecretKey)
	}
	for _, p := range plugins {
		for _, secret := range p.Secrets {
			secrets = append(secrets, &secret)
		}
	}
	for _, secret := range secrets {
		if secret != nil {
			private = append(private, secret.File)
		}
	}
	slices.Sort(private)
	return public, private
}

func (b *folderBuild) addPlugin(ctx context.Context, f *config.File, i int) error {
	p := &f.Plugins[i]
	source := f.Path(p.Source)
	info, err := os.Stat(source)
	isFolder := err == nil && info.IsDir()
	isOnHost := filepath.IsAbs(p.Source) && !isFolder
	if p.Source == "" {
		return nil
	}
	if deploy.InRegistry(source) || isOnHost {
		return b.cacheUncopied(ctx, f, i)
	}
	to := hostsettings.ModulePath(p.Source)
	b.moved[p.Source] = to
	if b.origins[to] != source {
		if err := b.addModule(ctx, source, to, isFolder); err != nil {
			return f.Refuse(err, "plugins", i, "source")
		}
		b.toCache = append(b.toCache, cachedModule{f, i, b.files[to]})
	}
	m, err := manifest.Of(b.files[to])
	if err == nil {
		_, err = deploy.Grant(f, i, m, b.warn)
	}
	return err
}

func (b *folderBuild) addModule(ctx context.Context, source, to string, isFolder bool) error {
	progress := b.Out.Progress("building "+source, 0)
	module, err := deploy.Load(ctx, b.Settings.Registries, source)
	if progress.End(); err != nil {
		return err
	}
	if len(module.Code) > config.MaxModuleBytes {
		return fmt.Errorf("the module has %d bytes, and the limit is %d", len(module.Code), config.MaxModuleBytes)
	}
	info, err := guest.Inspect(module.Code, anyMemory)
	if err != nil {
		return err
	}
	shown := filepath.Join(b.out, to)
	if b.out == "" {
		shown = source
	}
	b.modules = append(b.modules, BuiltJSON{shown, info.Digest, info.Size})
	for _, beside := range []func(string) string{deploy.SignatureFile, deploy.BundleFile} {
		b.files[beside(to)] = nil // that of an earlier build is for another module
		if isFolder {
			continue
		}
		if err := b.copy(beside(source), beside(to)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return b.put(source, to, module.Code)
}

func (b *folderBuild) copy(from, to string) error {
	data, err := config.ReadFile(from, config.MaxModuleBytes)
	if err != nil {
		return fmt.Errorf("%s cannot be read: %w", from, err)
	}
	return b.put(from, to, data)
}

func (b *folderBuild) put(from, to string, data []byte) error {
	if other := b.origins[to]; other != "" && other != from {
		return fmt.Errorf("%s and %s would both become %s; rename one", other, from, filepath.Join(b.out, to))
	}
	b.files[to], b.origins[to] = data, from
	return nil
}

// write ends with the config file, so that a host that watches it finds the rest.
func (b *folderBuild) write(f *config.File) error {
	if b.out == "" {
		return nil
	}
	text, err := f.Relocated(b.moved)
	if err != nil {
		return err
	}
	names := append(slices.Sorted(maps.Keys(b.files)), builtConfig)
	b.files[builtConfig] = append([]byte(builtHeader), text...)
	for _, name := range names {
		path := filepath.Join(b.out, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			return err
		}
		if b.files[name] != nil {
			err = build.Replace(path, b.files[name])
		} else if err = os.Remove(path); errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
	}
	return nil
}
