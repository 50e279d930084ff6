package templates

import (
	"fmt"
	"slices"
	"strings"

	"parley/broker"
	"parley/internal/english"
)

// Remedy is the advice for secrets that no key opens.
const Remedy = "discard no key, and give the template the one that they were set under as secret_key or previous_secret_key; " +
	"if it is lost, set or remove them with parley plugin set"

const maxNamedPlugins = 20

// Unreadable counts the stored secrets of a template's plugins that none of the keys opens, and names those plugins. It returns "" if there are none.
func Unreadable(template string, publicKeys [][]byte, all []broker.Deployment) string {
	var plugins []string
	count, pattern := 0, broker.PluginTemplate{Name: template}
	for i := range all {
		if all[i].Own == nil || !pattern.Matches(all[i].Plugin) {
			continue
		}
		before := count
		for _, sealed := range all[i].Own.Secrets {
			if !IsSealedTo(publicKeys, sealed) {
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
