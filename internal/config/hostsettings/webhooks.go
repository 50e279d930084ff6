package hostsettings

import (
	"maps"
	"slices"
	"strings"
)

// Webhook is one that some host serves.
type Webhook struct{ Name, Queue string }

// Webhooks returns those of all hosts, each host's by name. One appears twice if hosts send it to different queues.
func Webhooks(hosts []Report) (all []Webhook) {
	for _, host := range hosts {
		for _, title := range slices.Sorted(maps.Keys(host.Sections)) {
			name, isWebhook := strings.CutPrefix(title, webhookPrefix)
			if hook := (Webhook{name, host.Sections[title]["queue"]}); isWebhook && !slices.Contains(all, hook) {
				all = append(all, hook)
			}
		}
	}
	return all
}
