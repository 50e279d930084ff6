package templates

import (
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/text/english"
)

// Remedy is the advice for secrets that no key opens.
const Remedy = "discard no key, and give the template the one that they were set under as secret_key or previous_secret_key; " +
	"if it is lost, set or remove them with parley plugin set"

const maxNamedPlugins = 20

// Unreadable counts the stored secrets of a template's plugins that are sealed to none of the keys, and names those plugins. It returns "" if there are none.
func Unreadable(template string, publicKeys [][]byte, all []model.Deployment) string {
	return countSecrets(template, all, func(_, _ string, sealed []byte) bool { return !IsSealedTo(publicKeys, sealed) })
}

// Unreadable is the function Unreadable for the holder of the keys. It opens each secret, and so finds a damaged one too.
func (k Keyring) Unreadable(template string, all []model.Deployment) string {
	return countSecrets(template, all, func(plugin, secret string, sealed []byte) bool {
		_, err := k.Open(plugin, secret, sealed)
		return err != nil
	})
}

func countSecrets(template string, all []model.Deployment, counts func(plugin, secret string, sealed []byte) bool) string {
	var plugins []string
	count, pattern := 0, broker.PluginTemplate{Name: template}
	for i := range all {
		if all[i].Own == nil || !pattern.Matches(all[i].Plugin) {
			continue
		}
		before := count
		for name, sealed := range all[i].Own.Secrets {
			if counts(all[i].Plugin, name, sealed) {
				count++
			}
		}
		if count > before {
			plugins = append(plugins, all[i].Plugin)
		}
	}
	if count == 0 {
		return ""
	}
	slices.Sort(plugins)
	names := strings.Join(plugins[:min(len(plugins), maxNamedPlugins)], ", ")
	if len(plugins) > maxNamedPlugins {
		names += fmt.Sprintf(" and %d more", len(plugins)-maxNamedPlugins)
	}
	return fmt.Sprintf("%s of %s (%s)", english.Plural(count, "stored secret"), english.Plural(len(plugins), "plugin"), names)
}
