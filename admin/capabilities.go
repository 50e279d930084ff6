package admin

import (
	"context"
	"errors"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/host/guest"
	"parley/internal/model/convert"
	"parley/internal/plugin/manifest"
)

// capabilityChange is what a version may do that the previous one may not, and the reverse.
type capabilityChange struct {
	added, dropped []string
	baseline       string // what added was compared with, as a clause that follows the list
}

// checkCapabilities compares a module with the version before it, and rejects added capabilities unless the request allows them.
func (a *Admin) checkCapabilities(ctx context.Context, req *api.DeployRequest, digest string, hosts pluginHosts) (change capabilityChange, err error) {
	m, err := manifest.Of(req.Module)
	if err != nil {
		return change, withSource(req.Source, err)
	}
	if running := hosts.running(); len(running) > 0 {
		change = running.capabilityChange(m)
	} else {
		change, err = a.capabilityChangeWithoutHosts(ctx, req.Plugin, digest, m, hosts)
	}
	if err != nil || len(change.added) == 0 || req.Allow {
		return change, err
	}
	asks := "asks for"
	if !m.Lists() {
		asks = "lists no capabilities and so may get"
	}
	return change, broker.ErrInvalid.With("%s %s %s, %s", req.Source, asks, strings.Join(change.added, ", "), change.baseline).
		WithHint(": deploy it with --allow to permit this")
}

// capabilityChange compares a manifest with the running version. A capability is added if some host does not grant it to that version, and
// dropped if some host no longer needs to.
func (hosts pluginHosts) capabilityChange(m *manifest.Manifest) capabilityChange {
	var added, dropped []string
	for _, h := range hosts {
		more, less := m.Difference(splitLines(h.Capabilities), splitLines(h.Unlisted))
		added, dropped = append(added, more...), append(dropped, less...)
	}
	return capabilityChange{sortedSet(added), sortedSet(dropped), "which the version that runs may not do"}
}

// capabilityChangeWithoutHosts compares a manifest with that of the deployed version, if no host runs one. The hosts' grants are unknown, so a version that drops
// its list may get anything. With nothing to compare with, everything counts as added.
func (a *Admin) capabilityChangeWithoutHosts(ctx context.Context, plugin, digest string, m *manifest.Manifest, waiting pluginHosts) (capabilityChange, error) {
	d, err := a.broker.Deployment(ctx, plugin)
	current, _ := d.Version(d.Digest)
	isFirst := waiting.awaitFirstDeploy() && (d.Digest == "" || current.Unstarted && current.Before == "") // like a source, it needs only the hosts' grants
	if err != nil || d.Digest == digest || isFirst {
		return capabilityChange{added: []string{}, dropped: []string{}}, err
	}
	free := capabilityNames(guest.Freedoms())
	code, err := a.broker.Module(ctx, d.Digest)
	if errors.Is(err, broker.ErrUnknownModule) || errors.Is(err, broker.ErrCorrupt) { // also when none is deployed
		added, _ := m.Difference(nil, free)
		return capabilityChange{sortedSet(added), []string{}, "and no host is up to say what the version before may do"}, nil
	}
	if err != nil {
		return capabilityChange{}, err
	}
	before, err := manifest.Of(code)
	if err != nil {
		return capabilityChange{}, err
	}
	added, dropped := m.Difference(free, free)
	if before.Lists() {
		added, dropped = m.Difference(before.Capabilities, capabilityNames(guest.Unlisted(guest.Capabilities())))
	}
	return capabilityChange{sortedSet(added), sortedSet(dropped), "which the version that is deployed does not ask for"}, nil
}

func capabilityNames(all []guest.Capability) []string {
	return convert.All(all, func(c *guest.Capability) string { return string(*c) })
}

func splitLines(text string) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == '\n' })
}

// sortedSet sorts and deduplicates a list. The result is never nil, so that JSON shows [].
func sortedSet(list []string) []string {
	slices.Sort(list)
	return append([]string{}, slices.Compact(list)...)
}
