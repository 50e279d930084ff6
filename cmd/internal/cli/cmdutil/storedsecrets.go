package cmdutil

import (
	"context"
	"strings"

	"parley/broker"
	"parley/host/config"
	"parley/internal/remote"
	"parley/internal/templates"
)

// UnreadableSecrets describes the stored secrets of templates' plugins that the keys of f cannot open, or returns "". It reads only the keys of
// templates that have such secrets.
func (s *Settings) UnreadableSecrets(ctx context.Context, a *remote.UseCases, f *config.File) (string, error) {
	if len(f.PluginTemplates) == 0 {
		return "", nil
	}
	plugins, err := a.Plugins(ctx)
	if err != nil {
		return "", err
	}
	var withSecrets []broker.Deployment
	for i := range plugins {
		name := plugins[i].Plugin
		if templateOf(f, name) < 0 {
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
	var losses []string
	for i := range f.PluginTemplates {
		t, name := templates.Template{File: f, Index: i}, f.PluginTemplates[i].Name
		if templates.Unreadable(name, nil, withSecrets) == "" {
			continue
		}
		if err := t.ReadKeys(s.secretReader(f)); err != nil {
			return "", err
		}
		if lost := templates.Unreadable(name, t.Keys.Public(), withSecrets); lost != "" {
			losses = append(losses, lost)
		}
	}
	return strings.Join(losses, "; "), nil
}
