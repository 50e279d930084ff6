package cli

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"parley/host/config"
	"parley/host/guest"
	"parley/host/manifest"
	"parley/host/pluginbuild"
)

// options returns what makes of a module of plugin i what guest.Load takes beside
// it: what the module's manifest asks for and the file grants. A module that the
// file does not let run without a signature is refused. Each version of a
// plugin has options of its own, and all of them share its secrets, which are read
// here.
func (s *server) options(i int) (moduleOptions, error) {
	values, err := s.settings.readSecrets(s.file, i)
	if err != nil {
		return nil, err
	}
	if err := s.trust.open(s.file); err != nil {
		return nil, err
	}
	secrets := guest.NewSecrets(values)
	s.handed[i] = secrets
	httpClient := s.httpClient(i)
	return func(module []byte) (guest.Options, error) {
		if err := s.trust.check(s.file.Plugins[i].Name, module); err != nil {
			return guest.Options{}, s.file.Refuse(err, "host", "require_signature")
		}
		m, err := manifest.Of(module)
		if err != nil {
			return guest.Options{}, s.file.Refuse(err, "plugins", i, "source")
		}
		p, err := grant(s.file, i, m, s.log.Warn)
		if err != nil {
			return guest.Options{}, err
		}
		o := guestOptions(&p)
		o.CacheDir, o.Log, o.Peeker, o.Retainer, o.Secrets = cacheFolder(s.file.Host.Cache), s.guestLog, &s.peeker, &s.peeker, secrets
		o.HTTP, o.Budget = httpClient, s.callers.budget
		return o, nil
	}, nil
}

// grant is m.Grant for plugin i of the file, and warns of what the file states and
// the plugin does not read.
func grant(f *config.File, i int, m *manifest.Manifest, warn func(string, ...any)) (config.Plugin, error) {
	p, spare, err := m.Grant(f, i)
	if err != nil {
		return p, err
	}
	for _, text := range spare {
		warn(text)
	}
	return p, nil
}

// checkGrants refuses a plugin of the file that asks for more than the file
// grants. It builds nothing, and what is not on this machine it leaves to the
// hosts.
func checkGrants(f *config.File, warn func(string, ...any)) error {
	for i := range f.Plugins {
		if f.Plugins[i].Push != nil {
			continue
		}
		m, err := manifestAt(f.Path(f.Plugins[i].Source))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return f.Refuse(err, "plugins", i, "source")
		}
		if _, err := grant(f, i, m, warn); err != nil {
			return err
		}
	}
	return nil
}

// manifestAt is the manifest of a plugin's folder or of a module, nil when it has
// none.
func manifestAt(source string) (*manifest.Manifest, error) {
	info, err := os.Stat(source)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		return pluginbuild.Manifest(source)
	}
	code, err := config.ReadFile(source, config.MaxModuleBytes)
	if err != nil {
		return nil, err
	}
	return manifest.Of(code)
}

// grantedBy compares the module at path with a configuration file: with the
// plugins there that have it as their source, else with those of its name.
func grantedBy(file, path string, m *manifest.Manifest, warn func(string, ...any)) error {
	f, err := config.Load(file)
	if err != nil {
		return err
	}
	var same, named []int
	for i, p := range f.Plugins {
		if p.Push != nil {
			continue
		}
		if absolute(f.Path(p.Source)) == absolute(path) {
			same = append(same, i)
		}
		if m != nil && p.Name == m.Name {
			named = append(named, i)
		}
	}
	if len(same) == 0 {
		same = named
	}
	if len(same) == 0 {
		return usage("%s has no plugin with the source %s, nor one of its name", file, path)
	}
	for _, i := range same {
		if _, err := grant(f, i, m, warn); err != nil {
			return err
		}
	}
	return nil
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// manifestRows are what people see of a manifest.
func manifestRows(m *manifest.Manifest) []any {
	if m == nil {
		return nil
	}
	rows := []any{"name", m.Name, "abi", m.ABI}
	add := func(key string, values []string) {
		for _, v := range values {
			rows = append(rows, key, v)
		}
	}
	add("handles queue", m.Queues)
	add("handles type", m.Types)
	add("asks for", m.Capabilities)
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

// readSecrets returns the secrets of plugin i of the file by name, and has the
// console hide them.
func (s *settings) readSecrets(f *config.File, i int) (map[string]string, error) {
	p := &f.Plugins[i]
	values := map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(p.Secrets)) {
		value, err := s.readSecret(f, p.Secrets[name])
		if err != nil {
			return nil, f.Refuse(fmt.Errorf("the secret %s of plugin %s %w", name, p.Name, err), "plugins", i, "secrets", name)
		}
		values[name] = value
		s.secrets.keep(value)
	}
	return values, nil
}

// readSecret reads a secret. The error goes on behind its name, and says where it
// was looked for.
func (s *settings) readSecret(f *config.File, at config.Secret) (string, error) {
	if at.Variable != "" {
		value := s.getenv(at.Variable)
		if value == "" {
			return "", fmt.Errorf("is missing: set the variable %s for this process", at.Variable)
		}
		return value, nil
	}
	text, err := config.ReadText(f.Path(at.File), maxSecretBytes)
	if err != nil {
		return "", fmt.Errorf("cannot be read from %s: %w", at.File, err)
	}
	value := strings.TrimRight(string(text), "\r\n")
	if value == "" {
		return "", fmt.Errorf("is missing: the file %s is empty", at.File)
	}
	return value, nil
}

// renewSecrets reads the secrets of all plugins anew. One that cannot be read
// leaves its plugin those that it has.
func (s *server) renewSecrets() error {
	var failed error
	for i, handed := range s.handed {
		values, err := s.settings.readSecrets(s.file, i)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		handed.Replace(values)
	}
	return failed
}
