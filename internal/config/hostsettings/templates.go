package hostsettings

import (
	"bytes"
	"slices"

	"parley/broker"
	"parley/internal/model"
)

// Template is what a host publishes of a plugin template. A plugin that it has not loaded is in no heartbeat, so this stands in for it.
type Template struct {
	Host         string              `json:"-"`
	LacksRoom    bool                `json:"-"` // for the plugin that TemplatesFor was asked about
	Name         string              `json:"name"`
	MaxReaders   int                 `json:"max_readers"`
	Limits       model.AttemptLimits `json:"limits"`                 // of time and memory
	Capabilities []string            `json:"capabilities,omitempty"` // with its own name in the place of a plugin's
	Keys         [][]byte            `json:"keys,omitempty"`         // the public halves of secret_key and previous_secret_key, in each spelling

	Plans    map[string]Template `json:"plans,omitempty"`    // each with MaxReaders and Limits
	Webhooks map[string]string   `json:"webhooks,omitempty"` // those that the host serves, each with the name of its secret
}

// TemplatesFor returns the template of each host that has one for a plugin.
func TemplatesFor(hosts []Report, plugin string) (found []Template) {
	for i := range hosts {
		for _, t := range hosts[i].Templates {
			if (broker.PluginTemplate{Name: t.Name}).Matches(plugin) {
				t.Host, t.LacksRoom = hosts[i].Host, slices.Contains(hosts[i].AwaitRoom, plugin)
				found = append(found, t)
			}
		}
	}
	return found
}

// CommonKey returns a key that all these templates have, preferably a current one, or nil.
func CommonKey(templates []Template) []byte {
	if len(templates) == 0 {
		return nil
	}
	for _, key := range templates[0].Keys {
		lacks := func(t Template) bool {
			return !slices.ContainsFunc(t.Keys, func(other []byte) bool { return bytes.Equal(key, other) })
		}
		if !slices.ContainsFunc(templates, lacks) {
			return key
		}
	}
	return nil
}
