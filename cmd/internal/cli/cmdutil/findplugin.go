package cmdutil

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/templates"
	"parley/internal/server/remote"
)

// FindPlugin finds a plugin in a configuration file: the one of that name, or without one the one for a queue. A template's plugin lacks its own values.
// origin is that template, or nil.
func (s *Settings) FindPlugin(file, name, queue string) (f *config.File, i int, origin *templates.Template, err error) {
	if f, err = s.ReadConfig(file); err != nil {
		return nil, 0, nil, err
	}
	i = slices.IndexFunc(f.Plugins, func(p config.Plugin) bool { return p.Name == name || name == "" && p.Queue == queue })
	own := cmp.Or(name, queue) // a template's plugin has a queue of its name
	t := templateOf(f, own)
	switch {
	case i >= 0:
		return f, i, nil, nil
	case t >= 0:
		return f.ForPlugin(t, own), 0, &templates.Template{File: f, Index: t}, nil
	case name == "":
		return nil, 0, nil, Usagef("%s has no plugin for the queue %q", file, queue)
	}
	return nil, 0, nil, Usagef("%s has no plugin %q", file, name)
}

// templateOf returns the index of the template that matches a plugin's name, or -1.
func templateOf(f *config.File, plugin string) int {
	return slices.IndexFunc(f.PluginTemplates, func(t config.PluginTemplate) bool { return broker.PluginTemplate{Name: t.Name}.Matches(plugin) })
}

// PluginWithConfig returns the entry of a queue's plugin with the config values that a host gives it.
func (s *Settings) PluginWithConfig(ctx context.Context, a *remote.UseCases, file, queue string) (*config.Plugin, error) {
	f, i, origin, err := s.FindPlugin(file, "", queue)
	if err != nil {
		return nil, err
	}
	if origin != nil {
		var detail api.PluginDetail
		if detail, err = a.Plugin(ctx, api.PluginRequest{Plugin: queue}); err == nil && detail.Values != nil {
			f, _, err = origin.Plugin(queue, &model.OwnValues{Plan: detail.Values.Plan, Config: detail.Values.Config})
		}
	}
	return &f.Plugins[i], err
}

// PluginWithSecrets is FindPlugin with the config values and secrets that a host gives the plugin. The console redacts the secrets.
func (s *Settings) PluginWithSecrets(ctx context.Context, a *remote.UseCases, file, name, queue string) (f *config.File, i int, secrets map[string]string, err error) {
	f, i, origin, err := s.FindPlugin(file, name, queue)
	if err != nil {
		return nil, 0, nil, err
	}
	if secrets, err = s.ReadSecrets(f, i); err != nil || origin == nil {
		return f, i, secrets, err
	}
	name, origin.Secrets = f.Plugins[i].Name, secrets
	d, err := a.Deployment(ctx, name)
	if err != nil || d.Own == nil {
		return f, i, secrets, err
	}
	if len(d.Own.Secrets) > 0 {
		if err := origin.ReadKeys(s.secretReader(origin.File)); err != nil {
			return nil, 0, nil, err
		}
	}
	if f, secrets, err = origin.Plugin(name, d.Own); err != nil {
		return nil, 0, nil, fmt.Errorf("plugin %s: %w", name, err)
	}
	for _, value := range secrets {
		s.Secrets.Add(value)
	}
	return f, i, secrets, nil
}
