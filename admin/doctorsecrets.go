package admin

import (
	"fmt"
	"slices"

	"parley/api"
	"parley/broker/redisbroker"
	"parley/internal/config/hostsettings"
	"parley/internal/plugin/templates"
	"parley/internal/text/english"
)

// secretFindings compares the stored secrets of templates' plugins with the keys that the live hosts have published.
func secretFindings(info *redisbroker.NamespaceInfo) (findings []api.Finding) {
	stored := 0
	for i := range info.TemplatePlugins {
		if own := info.TemplatePlugins[i].Own; own != nil {
			stored += len(own.Secrets)
		}
	}
	var losses []string
	hostsWith, checked := map[string][]string{}, 0
	for _, h := range hostsettings.Decode(info.Settings) {
		checked += min(len(h.Templates), 1)
		for _, t := range h.Templates {
			lost := templates.Unreadable(t.Name, t.Keys, info.TemplatePlugins)
			if lost != "" && !slices.Contains(losses, lost) {
				losses = append(losses, lost)
			}
			hostsWith[lost] = append(hostsWith[lost], h.Host)
		}
	}
	for _, lost := range losses {
		value := fmt.Sprintf("unreadable on %s: %s", someOf(hostsWith[lost]), lost)
		findings = append(findings, api.Finding{Check: "secrets", Level: api.LevelError, Value: value, Advice: templates.Remedy})
	}
	if stored == 0 || len(findings) > 0 {
		return findings
	}
	f := api.Finding{Check: "secrets", Level: api.LevelOK, Value: fmt.Sprintf("%d stored, checked with the keys of %s", stored, english.Plural(checked, "live host"))}
	if checked == 0 {
		f.Value = fmt.Sprintf("%d stored, and no live host has keys to check them with", stored)
		f.Advice = "parley doctor -f FILE checks them with the keys of a config file"
	}
	return []api.Finding{f}
}
