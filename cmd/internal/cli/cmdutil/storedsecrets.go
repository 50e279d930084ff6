package cmdutil

import (
	"context"
	"slices"
	"strings"

	"parley/internal/config"
	"parley/internal/model"
	"parley/internal/plugin/templates"
	"parley/internal/server/remote"
)

// UnreadableSecrets describes the stored secrets of templates' plugins that the keys of f cannot open, or returns "". It reads only the keys of
// templates that have such secrets, and warns of the secrets of other templates.
func (s *Settings) UnreadableSecrets(ctx context.Context, a *remote.UseCases, f *config.File, warn func(string, ...any)) (string, error) {
	if len(f.PluginTemplates) == 0 {
		return "", nil
	}
	plugins, err := a.Plugins(ctx)
	if err != nil {
		return "", err
	}
	var withSecrets []model.Deployment
	for i := range plugins {
		name := plugins[i].Plugin
		if plugins[i].Template == "" && templateOf(f, name) < 0 {
			continue
		}
		d, err := a.Deployment(ctx, name)
		if err != nil {
			return "", err
		}
		if d.Own != nil && len(d.Own.Secrets) > 0 {
			withSecrets = append(withSecrets, d)
		}
	}
	ofOthers := slices.DeleteFunc(slices.Clone(withSecrets), func(d model.Deployment) bool { return templateOf(f, d.Plugin) >= 0 })
	if unchecked := templates.Unreadable("*", nil, ofOthers); unchecked != "" { // another file may have their template
		warn("no template of the file matches " + unchecked + ", so those were not checked; if one should, correct its name")
	}
	var losses []string
	for i := range f.PluginTemplates {
		t, name := templates.Template{File: f, Index: i}, f.PluginTemplates[i].Name
		if templates.Unreadable(name, nil, withSecrets) == "" {
			continue
		}
		if err := t.ReadKeys(s.secretReader(f)); err != nil {
			return "", err
		}
		if lost := t.Keys.Unreadable(name, withSecrets); lost != "" {
			losses = append(losses, lost)
		}
	}
	return strings.Join(losses, "; "), nil
}
