package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/english"
)

// hostsLook is how often a command looks whether hosts have switched.
const hostsLook = 100 * time.Millisecond

// pluginHosts are the hosts that serve each plugin.
type pluginHosts map[string][]hostMonitor

// pluginsOnHosts asks which hosts serve which plugins.
func pluginsOnHosts(ctx context.Context, c *connection) (pluginHosts, error) {
	reports, err := c.hosts.ListHosts(ctx)
	served := pluginHosts{}
	for _, h := range reports {
		for _, m := range h.Monitors {
			served[m.Plugin] = append(served[m.Plugin], hostMonitor{h.Name, m})
		}
	}
	return served, err
}

// names are those of all plugins, in order.
func (p pluginHosts) names() []string { return slices.Sorted(maps.Keys(p)) }

// memory is the greatest limit of memory that a host gives the plugin; 0 when
// none serves it.
func (p pluginHosts) memory(plugin string) (most int64) {
	for _, m := range p[plugin] {
		most = max(most, m.MemoryLimit)
	}
	return most
}

// allRun reports whether there are hosts, and all of them run that version.
func (p pluginHosts) allRun(plugin, digest string) bool {
	return len(p[plugin]) > 0 && !slices.ContainsFunc(p[plugin], func(m hostMonitor) bool { return m.Digest != digest })
}

// allRefuse reports whether there are hosts, and none of them can run that version.
func (p pluginHosts) allRefuse(plugin, digest string) bool {
	return digest != "" && len(p[plugin]) > 0 && !slices.ContainsFunc(p[plugin], func(m hostMonitor) bool { return m.Refused != digest })
}

// actual is d with the version that hosts went on with, when all of them refuse
// the one that is deployed.
func (p pluginHosts) actual(d broker.Deployment) broker.Deployment {
	if !p.allRefuse(d.Plugin, d.Digest) {
		return d
	}
	for _, m := range p[d.Plugin] {
		if back, err := d.RollBack(m.Digest); err == nil {
			return back
		}
	}
	return d
}

// json is what the hosts of a plugin run.
func (p pluginHosts) json(plugin string) []api.HostVersion {
	all := []api.HostVersion{}
	for _, m := range p[plugin] {
		all = append(all, api.HostVersion{Host: m.host, SHA256: m.Digest, Refused: m.Refused, Refusal: m.Refusal})
	}
	return all
}

// text says in some words how far the hosts of a plugin are. With "" as digest
// it was never deployed.
func (p pluginHosts) text(plugin, digest string) string {
	run := map[string]int{}
	for _, m := range p[plugin] {
		run[m.Digest]++
	}
	var parts []string
	for _, d := range slices.Sorted(maps.Keys(run)) {
		text := english.Plural(run[d], "host")
		if d != digest {
			text += " with " + broker.ShortDigest(d)
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, ", ")
}

// awaitHosts waits until every host of a plugin runs the version, or says that
// it cannot, and returns what they run. The error names one that does not.
func awaitHosts(ctx context.Context, c *connection, plugin, digest string, patience time.Duration) (pluginHosts, error) {
	return awaitEach(ctx, c, plugin, patience, func(m *hostMonitor) (bool, error) {
		if m.Digest != digest && m.Refused == digest {
			return true, fmt.Errorf("host %s keeps version %s, since %s cannot run there: %s; run parley plugin rollback %s to revert all hosts",
				m.host, broker.ShortDigest(m.Digest), broker.ShortDigest(digest), m.Refusal, plugin)
		}
		return m.Digest == digest, nil
	})
}

// awaitEach waits until every host of a plugin is ready, and returns them. The
// error is that of one which will never be, or names one that is late.
func awaitEach(ctx context.Context, c *connection, plugin string, patience time.Duration, ready func(*hostMonitor) (bool, error)) (pluginHosts, error) {
	late := time.NewTimer(patience)
	defer late.Stop()
	look := time.NewTicker(hostsLook)
	defer look.Stop()
	for {
		served, err := pluginsOnHosts(ctx, c)
		if err != nil {
			return served, err
		}
		slow := ""
		for i := range served[plugin] {
			m := &served[plugin][i]
			is, never := ready(m)
			if never != nil {
				err = never
			}
			if !is {
				slow = m.host
			}
		}
		if slow == "" {
			return served, err
		}
		select {
		case <-look.C:
		case <-late.C:
			return served, fmt.Errorf("the version is deployed, but host %s is not running it after %v: check progress with parley plugin list", slow, patience)
		case <-ctx.Done():
			return served, ctx.Err()
		}
	}
}
