package deploy

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/plugin/manifest"
	"parley/internal/plugin/pluginbuild"
)

// Grant returns plugin i of f as a module with manifest m would run. It warns about settings that the plugin does not read.
func Grant(f *config.File, i int, m *manifest.Manifest, warn func(string, ...any)) (config.Plugin, error) {
	p, spare, err := m.Grant(f, i)
	for _, text := range spare {
		warn(text)
	}
	return p, err
}

// CheckGrants rejects a plugin of f that asks for more than f grants. It builds nothing and skips sources that are not on this machine.
func CheckGrants(f *config.File, warn func(string, ...any)) error {
	for i := range f.Plugins {
		if f.Plugins[i].Source == "" {
			continue
		}
		m, err := manifestAt(f.Path(f.Plugins[i].Source))
		if errors.Is(err, os.ErrNotExist) {
			continue
		}
		if err != nil {
			return f.Refuse(err, "plugins", i, "source")
		}
		if _, err := Grant(f, i, m, warn); err != nil {
			return err
		}
	}
	return nil
}

// manifestAt returns the manifest of a plugin folder or module, or nil if it has none.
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

// ModuleGrants checks the module at path against the plugins of f that have it as their source, or else its name. It returns them as they would run.
func ModuleGrants(f *config.File, path string, m *manifest.Manifest, warn func(string, ...any)) (_ []config.Plugin, err error) {
	var same, named []int
	for i, p := range f.Plugins {
		if p.Push != nil {
			continue
		}
		if p.Source != "" && absolute(f.Path(p.Source)) == absolute(path) {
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
		return nil, broker.ErrInvalid.With("%s has no plugin with the source %s or with that module's name", f.Files()[0], path)
	}
	granted := make([]config.Plugin, len(same))
	for n, i := range same {
		if granted[n], err = Grant(f, i, m, warn); err != nil {
			return nil, err
		}
	}
	return granted, nil
}

func absolute(path string) string {
	if abs, err := filepath.Abs(path); err == nil {
		return abs
	}
	return path
}

// GuestOptions converts a plugin of a config file to the options of guest.Load.
func GuestOptions(p *config.Plugin) guest.Options {
	o := guest.Options{Name: p.Name, Config: p.Config, Instances: guest.Instances(p.Instances), Confined: p.Confined, Args: p.Args, Env: p.Env}
	for _, c := range p.Capabilities {
		o.Capabilities = append(o.Capabilities, guest.Capability(c))
	}
	if !p.Confined { // a manifest that lists capabilities gets only the secrets that it requests
		for _, name := range slices.Sorted(maps.Keys(p.Secrets)) {
			o.Capabilities = append(o.Capabilities, guest.SecretOf+guest.Capability(name))
		}
	}
	if p.MaxInvocations != nil {
		o.MaxInvocations = *p.MaxInvocations
	}
	l := p.Limits
	o.Limits = guest.Limits{
		Memory: int64(orZero(l.Memory)), Time: time.Duration(orZero(l.Time)), Fuel: uint64(orZero(l.Fuel)),
		Output: int(orZero(l.Output)), Reply: int(orZero(l.Reply)), Effects: orZero(l.Effects),
		EffectBytes: int(orZero(l.EffectBytes)), HostCalls: orZero(l.HostCalls), HTTP: l.HTTP(),
		TmpBytes: int64(orZero(l.TmpBytes)), TmpFiles: orZero(l.TmpFiles),
	}
	return o
}

// Activation returns how a host runs r as the plugin p of a config file.
func Activation(p *config.Plugin, r host.Runner) host.PluginConfig {
	c := host.PluginConfig{
		Name: p.Name, Queue: p.Queue, Runner: r, MaxReaders: orZero(p.MaxReaders), Top: orZero(p.Top),
		MaxPostponement: time.Duration(orZero(p.MaxPostponement)), MaxUnanswered: orZero(p.MaxUnanswered), FailWhenUnavailable: p.OnUnavailable == "fail",
		TracePaths: bool(p.TracePaths), BatchWait: (*time.Duration)(p.BatchWait),
	}
	if p.MaxReaders != nil && *p.MaxReaders == 0 {
		c.MaxReaders = host.NoReaders
	}
	return c
}

// Limits returns the limits that a module runs under.
func Limits(i *guest.Info) api.PluginLimits {
	l := &i.Limits
	return api.PluginLimits{
		Memory: l.Memory, Time: l.Time.String(), Fuel: l.Fuel, Output: l.Output, Reply: l.Reply, Effects: l.Effects, EffectBytes: l.EffectBytes, HostCalls: l.HostCalls,
	}
}

// orZero returns the value of an optional key.
func orZero[T any](v *T) (value T) {
	if v != nil {
		value = *v
	}
	return value
}
