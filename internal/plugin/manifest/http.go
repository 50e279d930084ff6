package manifest

import (
	"maps"
	"net/url"
	"slices"
	"strings"

	"parley/host/guest"
	"parley/internal/runner/outbound"
)

// AnyHTTP in a manifest asks for whichever origins the host's config grants the plugin. It is for a plugin that reads its URL from its config.
const AnyHTTP = "http"

func isHTTPGrant(capability string) bool { return strings.HasPrefix(capability, string(guest.ToHTTP)) }

// capabilitiesWith returns what the manifest asks for, with the HTTP grants among granted in the place of AnyHTTP.
func (m *Manifest) capabilitiesWith(granted []string) []string {
	if !slices.Contains(m.Capabilities, AnyHTTP) {
		return m.Capabilities
	}
	all := slices.DeleteFunc(slices.Clone(m.Capabilities), func(c string) bool { return c == AnyHTTP })
	for _, c := range granted {
		if isHTTPGrant(c) && !slices.Contains(all, c) {
			all = append(all, c)
		}
	}
	return all
}

// grantsFor returns a grant for each config value that is an HTTP URL.
func grantsFor(config map[string]string) (grants []string) {
	for _, key := range slices.Sorted(maps.Keys(config)) {
		if u, err := url.Parse(config[key]); err == nil {
			if origin, err := outbound.OriginOf(u); err == nil {
				grants = append(grants, string(guest.ToHTTP)+origin.String())
			}
		}
	}
	return grants
}
