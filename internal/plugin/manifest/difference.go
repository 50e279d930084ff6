package manifest

import (
	"slices"

	"parley/host/guest"
)

// Lists reports whether m is not nil and has a list of capabilities.
func (m *Manifest) Lists() bool { return m != nil && m.Capabilities != nil }

// Difference returns the capabilities that the plugin requests beyond granted, those of another version, and the
// granted ones that it no longer requests. Without a manifest or a list, it counts as requesting unlisted: all that the
// config file allows.
func (m *Manifest) Difference(granted, unlisted []string) (added, dropped []string) {
	asked := unlisted
	if m.Lists() {
		asked = m.capabilitiesWith(unlisted)
	}
	if slices.Contains(granted, AnyHTTP) { // granted is the manifest of another version
		granted = (&Manifest{Capabilities: granted}).capabilitiesWith(asked)
	}
	return beyond(asked, granted), beyond(granted, asked)
}

// beyond returns the capabilities in list that granted does not cover.
func beyond(list, granted []string) (more []string) {
	for _, c := range list {
		if !Covers(granted, guest.Capability(c)) {
			more = append(more, c)
		}
	}
	return more
}

// Covers reports whether one of the listed capabilities grants c.
func Covers(listed []string, c guest.Capability) bool {
	return slices.ContainsFunc(listed, func(g string) bool { return guest.Capability(g).Grants(c) })
}
