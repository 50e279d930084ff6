package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"parley/host/deploy"

	"parley/broker"
	"parley/host/guest"
	"parley/host/manifest"
)

// capabilityLines are capabilities as a host reports them.
func capabilityLines(all []guest.Capability) string {
	lines := make([]string, len(all))
	for i, c := range all {
		lines[i] = string(c)
	}
	return strings.Join(lines, "\n")
}

// capabilityList undoes capabilityLines.
func capabilityList(lines string) []string {
	return strings.FieldsFunc(lines, func(r rune) bool { return r == '\n' })
}

// mayChange is what a version may do more than the one before it, and what less.
type mayChange struct {
	added, dropped []string
	why            string // what is added needs --allow, in words that follow its list
}

// difference compares what a manifest asks for with what the version may do that
// runs: what some host does not grant to it is added, and what one of them need
// not grant any more is dropped.
func (p pluginHosts) difference(plugin string, m *manifest.Manifest) mayChange {
	var added, dropped []string
	for _, h := range p[plugin] {
		unlisted := cmp.Or(h.Unlisted, capabilityLines(guest.Freedoms())) // a host of an earlier build does not say
		more, less := m.Difference(capabilityList(h.Capabilities), capabilityList(unlisted))
		added, dropped = append(added, more...), append(dropped, less...)
	}
	return mayChange{unique(added), unique(dropped), "which the version that runs may not do"}
}

// differenceWithoutHosts compares the manifest of the version digest with that of
// the one that is deployed. Nobody says what the files grant, so a version that
// drops its list may get anything. With nothing to compare with, all is added.
func differenceWithoutHosts(ctx context.Context, c *connection, plugin, digest string, m *manifest.Manifest) (mayChange, error) {
	d, err := c.plugs.Deployment(ctx, plugin)
	if err != nil || d.Digest == digest {
		return mayChange{added: []string{}, dropped: []string{}}, err
	}
	free := capabilityList(capabilityLines(guest.Freedoms()))
	anything := capabilityList(capabilityLines(guest.Unlisted(guest.Capabilities())))
	code, err := c.plugs.Module(ctx, d.Digest)
	if errors.Is(err, broker.ErrUnknownModule) || errors.Is(err, broker.ErrCorrupt) { // also when none is deployed
		added, _ := m.Difference(nil, free)
		return mayChange{unique(added), []string{}, "and no host is up to say what the version before may do"}, nil
	}
	if err != nil {
		return mayChange{}, err
	}
	before, err := manifest.Of(code)
	if err != nil {
		return mayChange{}, err
	}
	added, dropped := m.Difference(free, free)
	if before.Lists() {
		added, dropped = m.Difference(before.Capabilities, anything)
	}
	return mayChange{unique(added), unique(dropped), "which the version that is deployed does not ask for"}, nil
}

// may returns what a module may do more and less than the version before it, and
// refuses more without --allow.
func (f *deployFlags) may(ctx context.Context, c *connection, served pluginHosts, plugin string, code []byte) (may mayChange, err error) {
	m, err := manifest.Of(code)
	if err != nil {
		return may, nameFile(f.from.name(), err)
	}
	if len(served[plugin]) > 0 {
		may = served.difference(plugin, m)
	} else {
		may, err = differenceWithoutHosts(ctx, c, plugin, deploy.Digest(code), m)
	}
	if err != nil || len(may.added) == 0 || f.allow {
		return may, err
	}
	asks := "asks for"
	if !m.Lists() {
		asks = "lists no capabilities and so may get"
	}
	return may, usage("%s %s %s, %s: deploy it with --allow to permit this", f.from.name(), asks, strings.Join(may.added, ", "), may.why)
}

// unique is a list in order, each text once, and never nil.
func unique(list []string) []string {
	slices.Sort(list)
	return append([]string{}, slices.Compact(list)...)
}

// orNone is a list on one line, nothing for an empty one.
func orNone(list []string) any {
	if len(list) == 0 {
		return nil
	}
	return strings.Join(list, ", ")
}
