package authorized

import (
	"context"
	"slices"
	"strings"

	"parley/api"
	"parley/internal/config/hostsettings"
	"parley/internal/hidden/inclient"
	"parley/internal/model/caller"
)

// Wiring is what only the running hosts know about where messages go.
type Wiring struct {
	Webhooks []hostsettings.Webhook // only for an unscoped caller, like all of the hosts' settings
	Grants   map[string][]string    // the capabilities of each plugin in scope, on any host
}

// Wiring returns the webhooks and grants of the running hosts.
func (l *Layer) Wiring(ctx context.Context) (Wiring, error) {
	p := caller.Principal(ctx)
	if err := p.CheckRole(api.PermissionRead); err != nil {
		return Wiring{}, err
	}
	hosts, err := inclient.Store(l.client).ListHosts(ctx)
	w := Wiring{Grants: map[string][]string{}}
	for _, host := range hosts {
		for _, m := range host.Monitors {
			for grant := range strings.SplitSeq(m.Capabilities, "\n") {
				if p.InScope(m.Queue) && grant != "" && !slices.Contains(w.Grants[m.Plugin], grant) {
					w.Grants[m.Plugin] = append(w.Grants[m.Plugin], grant)
				}
			}
		}
	}
	if err != nil || !p.Unscoped() {
		return w, err
	}
	stored, err := inclient.Store(l.client).HostSettings(ctx)
	w.Webhooks = hostsettings.Webhooks(hostsettings.Decode(stored))
	return w, err
}
