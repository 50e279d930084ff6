package tracing

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"parley/host"
)

// This file adapts a plugin's metrics to deploys and to deleted queues.

// replacedAfter is how long the series of a plugin's other version must be idle before they go. Pinned workflows may still run it.
const replacedAfter = time.Minute

const maxKnownVersions = 8

// deployment is what the host has reported about a plugin's versions.
type deployment struct {
	stable, onTrial      string    // digests
	workingSince         time.Time // when stable was first seen to handle messages; zero before that
	unitsBefore          int64     // those of earlier versions
	isWatched, isRemoved bool
}

func (g *guestMetrics) noteVersion(m *measurement) {
	own := g.plugins[m.plugin]
	if own == nil {
		own = new(pluginSeries)
		g.plugins[m.plugin] = own
	}
	if m.isStable && (own.stable != m.digest || own.workingSince.IsZero()) {
		own.stable, own.workingSince = m.digest, m.at
	}
}

// follow takes the versions from the plugin's monitor, which is nil if the host has none.
func (d *deployment) follow(monitor *host.MonitorInfo, now time.Time) {
	if monitor == nil {
		d.isRemoved = d.isWatched
		return
	}
	d.isWatched, d.isRemoved, d.onTrial = true, false, monitor.OnTrial
	if d.stable != monitor.Digest {
		d.stable, d.workingSince, d.unitsBefore = monitor.Digest, time.Time{}, monitor.Units
	}
	if d.workingSince.IsZero() && monitor.Units != d.unitsBefore {
		d.workingSince = now
	}
}

// hasOrphaned reports whether no deployed version sets a gauge. A new version first gets time to set it, so that a deploy leaves no gap.
func (d *deployment) hasOrphaned(gauge *guestSeries, now time.Time) bool {
	isIdle := now.Sub(gauge.updated) >= replacedAfter
	hasHadTime := !d.workingSince.IsZero() && now.Sub(d.workingSince) >= replacedAfter
	isInUse := slices.Contains(gauge.setBy, d.stable) || slices.Contains(gauge.setBy, d.onTrial)
	return isIdle && (d.isRemoved || hasHadTime && !isInUse)
}

// forgetOrphanedGauges runs before each collection. Counters and histograms stay, since their totals remain true.
func (g *guestMetrics) forgetOrphanedGauges(monitors []host.MonitorInfo, now time.Time) {
	byPlugin := make(map[string]*host.MonitorInfo, len(monitors))
	for i := range monitors {
		byPlugin[monitors[i].Plugin] = &monitors[i]
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for name, own := range g.plugins {
		own.follow(byPlugin[name], now)
	}
	for _, f := range g.families {
		if f.kind == "gauge" {
			g.forgetIn(f, func(s *guestSeries) bool { return g.plugins[s.plugin].hasOrphaned(s, now) })
		}
	}
}

// supersedes reports whether m may redefine a metric. A canary and the version of a pinned workflow may not.
func (m *measurement) supersedes(share *familyShare) bool {
	return m.isStable && m.digest != share.digest
}

// replaceSameName removes what the plugin's other versions have recorded under the name of m, with another kind or unit. Only the stable version may.
func (g *guestMetrics) replaceSameName(m *measurement) (problem string) {
	for _, other := range g.families {
		share := other.ofPlugin[m.plugin]
		if share == nil || share.name != m.Name || share.digest == m.digest {
			continue
		}
		if !m.isStable {
			return other.versionConflict()
		}
		g.forgetIn(other, func(s *guestSeries) bool { return s.plugin == m.plugin })
	}
	return ""
}

func (f *guestFamily) versionConflict() string {
	return fmt.Sprintf("collides with the %s %q (unit %q) of another version, and is recorded only while its own version is the stable one", f.kind, f.name, f.unit)
}

// redefine takes the description, unit and buckets of m. Earlier values cannot be sorted into other buckets, so the series restart from zero.
func (f *guestFamily) redefine(share *familyShare, m *measurement) {
	isOnlyOwn := len(f.ofPlugin) == 1
	if isOnlyOwn || m.Description != "" {
		f.description = m.Description
	}
	if isOnlyOwn && f.name == m.Name { // a unit such as {order} is no part of the name in Prometheus
		f.unit = m.Unit
	}
	old := share.bounds
	share.name, share.digest, share.bounds = m.Name, m.digest, boundsOf(m.GuestSeries)
	if f.kind != "histogram" || slices.Equal(old, share.bounds) {
		return
	}
	for _, s := range f.series {
		if s.plugin == m.plugin {
			s.start, s.value, s.recent, s.counts = m.at, 0, extremes{}, make([]uint64, len(share.bounds)+1)
		}
	}
}

// forgetReplaced makes room after a deploy, so that the version that fixes an attribute is not held to the series of the last. A group
// loses its idle series, whose plugins may be gone.
func (g *guestMetrics) forgetReplaced(plugin, digest string, now time.Time) bool {
	own := g.plugins[plugin]
	if now.Sub(own.swept) < replacedAfter {
		return false
	}
	own.swept = now
	g.forgetWhere(func(s *guestSeries) bool {
		return s.plugin == plugin && (s.digest != digest || digest == groupDigest) && now.Sub(s.updated) >= replacedAfter
	})
	return true
}

// forget removes the series of deleted queues.
func (g *guestMetrics) forget(isDeleted func(queue string) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forgetWhere(func(s *guestSeries) bool { return isDeleted(label(s.queue)) })
	maps.DeleteFunc(g.plugins, func(_ string, own *pluginSeries) bool { return own.count == 0 })
}

func (g *guestMetrics) forgetWhere(unwanted func(*guestSeries) bool) {
	for _, f := range g.families {
		g.forgetIn(f, unwanted)
	}
}

func (g *guestMetrics) forgetIn(f *guestFamily, unwanted func(*guestSeries) bool) {
	for key, s := range f.series {
		if !unwanted(s) {
			continue
		}
		delete(f.series, key)
		g.series--
		g.plugins[s.plugin].count--
		if f.ofPlugin[s.plugin].count--; f.ofPlugin[s.plugin].count == 0 {
			delete(f.ofPlugin, s.plugin)
		}
	}
	if len(f.series) == 0 {
		delete(g.families, f.onEndpoint)
		clear(g.named)
	}
}
