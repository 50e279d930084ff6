package manifest

import (
	"slices"

	"parley/host/guest"
)

// Lists reports whether there is a manifest, with a list of capabilities.
func (m *Manifest) Lists() bool { return m != nil && m.Capabilities != nil }

// Difference returns which capabilities the plugin asks for that a version with
// those of granted does not have, and which of them it asks for no more. Without a
// manifest, or without a list there, it asks for unlisted: all that the operator's
// file lets it do.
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

// beyond are those of list that granted does not have.
func beyond(list, granted []string) (more []string) {
	for _, c := range list {
		if !slices.ContainsFunc(granted, func(g string) bool { return guest.Capability(g).Grants(guest.Capability(c)) }) {
			more = append(more, c)
		}
	}
	return more
}
