// Package templates has what a host needs to run the plugins of its templates, and the encryption of their secrets.
package templates

import (
	"context"
	"fmt"
	"maps"
	"reflect"
	"sync/atomic"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/placement"
)

// Template is an entry of plugin_templates, with what the files and variables that it names contain.
type Template struct {
	File    *config.File
	Index   int
	Secrets map[string]string // that all its plugins get
	Keys    Keyring
}

// Entry returns the template as the config file has it.
func (t *Template) Entry() *config.PluginTemplate { return &t.File.PluginTemplates[t.Index] }

// ReadKeys fills Keys from the entry's secret_key and previous_secret_key.
func (t *Template) ReadKeys(read func(config.Secret) (string, error)) error {
	entry := t.Entry()
	for i, source := range []*config.Secret{entry.SecretKey, entry.PreviousSecretKey} {
		if source == nil {
			continue
		}
		text, err := read(*source)
		if err == nil {
			t.Keys, err = t.Keys.With(text)
		}
		if key := []string{"secret_key", "previous_secret_key"}[i]; err != nil {
			return t.File.Refuse(fmt.Errorf("the %s of the template %q %w", key, entry.Name, err), "plugin_templates", t.Index, key)
		}
	}
	return nil
}

// Equal reports whether a plugin would run in the same way under both. other may be nil.
func (t *Template) Equal(other *Template) bool {
	return t == other || other != nil && reflect.DeepEqual(t.Entry(), other.Entry()) && maps.Equal(t.Secrets, other.Secrets) &&
		reflect.DeepEqual(t.Keys.Public(), other.Keys.Public())
}

// Plugin returns a config file with one plugin of the template, and its secrets. The plugin's own values override the template's. After an error,
// the secrets are incomplete.
func (t *Template) Plugin(name string, own *model.OwnValues) (f *config.File, secrets map[string]string, err error) {
	f, secrets = t.File.ForPlan(t.Index, name, own.Plan), merged(t.Secrets, nil)
	if _, hasPlan := t.Entry().OnPlan(own.Plan); !hasPlan {
		return f, secrets, fmt.Errorf("its plan %s is not in this config file; add it to the template's plans", own.Plan)
	}
	entry := &f.Plugins[0]
	entry.Config, entry.Secrets = merged(entry.Config, own.Config), merged(entry.Secrets, nil)
	for secret, sealed := range own.Secrets {
		if secrets[secret], err = t.Keys.Open(name, secret, sealed); err != nil {
			return f, secrets, fmt.Errorf("its secret %s cannot be decrypted: %w", secret, err)
		}
		entry.Secrets[secret] = config.Secret{Variable: secret}
	}
	return f, secrets, nil
}

func merged[T any](base, over map[string]T) map[string]T {
	all := make(map[string]T, len(base)+len(over))
	maps.Copy(all, base)
	maps.Copy(all, over)
	return all
}

// Set is the templates of one config file.
type Set []*Template

// For returns the template that matches a name, or nil.
func (s Set) For(plugin string) *Template {
	for _, t := range s {
		if (broker.PluginTemplate{Name: t.Entry().Name}).Matches(plugin) {
			return t
		}
	}
	return nil
}

// Host is what loading on demand needs of a server.
type Host struct {
	Plugins func(context.Context) ([]string, error) // the names of all templates' plugins in the namespace, sorted
	Waker   model.Waker
	Sweeper host.Sweeper
	Budget  *guest.Budget
	// Placement says which plugins this host should load.
	Placement *placement.Placement
	// HeldVersions returns the versions that are held for one plugin's workflows.
	HeldVersions func(ctx context.Context, plugin string) ([]model.HeldVersion, error)
	// Open returns the resources of one plugin.
	Open func(entry *config.Plugin, secrets map[string]string) Resources
	// Changed is called as model.Deployments.WatchDeployments calls its argument.
	Changed func(plugin string)
	// FlushLogs returns when the logs and statistics of a plugin's ended attempts are stored.
	FlushLogs func(ctx context.Context, plugin string)

	// AwaitRoom has the plugins that the memory budget keeps from loading.
	AwaitRoom atomic.Pointer[[]string]
}

// Resources is what one loaded plugin has of its host.
type Resources struct {
	Provide  func(*guest.Options)
	Database host.Database // nil: none
	Close    func()
}
