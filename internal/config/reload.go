package config

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
)

// KeepStartupKeys prepares f for a host that started with running. It replaces the keys that need a restart with those of running, and returns the
// ones that differed. The error says why the result cannot be applied.
func (f *File) KeepStartupKeys(running *File) (differing []string, err error) {
	if f.isEmpty() && !running.isEmpty() { // more likely a failed write than intentional
		return nil, refuse(f.name, 1, "the file is empty; to remove all plugins, write plugins: []")
	}
	differing = differingKeys("host", reflect.ValueOf(f.Host), reflect.ValueOf(running.Host))
	if len(f.Databases)+len(running.Databases) > 0 && !reflect.DeepEqual(f.Databases, running.Databases) {
		differing = append(differing, "databases")
	}
	if len(differing) == 0 {
		return nil, nil
	}
	f.Host, f.Databases = running.Host, running.Databases
	if err := f.check(); err != nil {
		return differing, fmt.Errorf("%w (a restart is needed to change %s)", err, strings.Join(differing, ", "))
	}
	return differing, nil
}

func (f *File) isEmpty() bool { return f.root == nil || f.root.Tag == "!!null" }

// differingKeys returns the dotted keys, from key on down, in which a and b differ.
func differingKeys(key string, a, b reflect.Value) (keys []string) {
	switch {
	case a.Kind() == reflect.Struct:
		for i := range a.NumField() {
			keys = append(keys, differingKeys(key+"."+a.Type().Field(i).Tag.Get("yaml"), a.Field(i), b.Field(i))...)
		}
	case a.Kind() == reflect.Slice && a.Len()+b.Len() == 0:
	case !reflect.DeepEqual(a.Interface(), b.Interface()):
		keys = append(keys, key)
	}
	return keys
}

// Files returns the path of f, and then those of the files that a reload reads: secrets, certificates, keys, schemas and plugin sources.
func (f *File) Files() []string {
	named := slices.Clone(f.Host.TrustedKeys)
	for _, t := range f.MessageTypes {
		named = append(named, t.Schemas...)
	}
	for i := range f.Plugins {
		named = append(named, f.Plugins[i].Source)
		for _, secret := range f.Plugins[i].Secrets {
			named = append(named, secret.File)
		}
	}
	for i := range f.PluginTemplates {
		t := &f.PluginTemplates[i]
		named = append(named, orZero(t.SecretKey).File, orZero(t.PreviousSecretKey).File)
		for _, secret := range t.Secrets {
			named = append(named, secret.File)
		}
	}
	for _, w := range f.Webhooks {
		named = append(named, orZero(w.Secret).File, orZero(w.PreviousSecret).File)
	}
	return slices.Concat([]string{f.name}, f.RedisFiles(), f.paths(named))
}

// RedisFiles returns the paths of the passwords and certificates for Redis.
func (f *File) RedisFiles() []string {
	h := &f.Host
	return f.paths([]string{h.RedisCA, h.RedisCert, h.RedisKey, h.RedisPasswordFile, h.RedisSentinelPasswordFile})
}

func (f *File) paths(named []string) (paths []string) {
	slices.Sort(named)
	for _, name := range slices.Compact(named) {
		if name != "" && !strings.HasPrefix(name, RegistryScheme) {
			paths = append(paths, f.Path(name))
		}
	}
	return paths
}
