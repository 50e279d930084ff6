package tracing

import (
	"maps"
	"slices"
	"sort"
	"time"
)

// This file adapts a plugin's metrics to deploys and to deleted queues.

// replacedAfter is how long a plugin's other version must be idle before it counts as gone. During a canary, both are in use.
const replacedAfter = time.Minute

const maxKnownVersions = 32

func (g *guestMetrics) noteVersion(m *measurement) {
	own := g.plugins[m.plugin]
	if own == nil {
		own = new(pluginSeries)
		g.plugins[m.plugin] = own
	}
	if !slices.Contains(own.versions, m.digest) {
		own.versions = append(own.versions[max(len(own.versions)+1-maxKnownVersions, 0):], m.digest)
	}
}

// supersedes reports whether the version of m may redefine a metric: it is newer, or the other was rolled back.
func (g *guestMetrics) supersedes(m *measurement, share *familyShare) bool {
	if m.digest == share.digest {
		return false
	}
	versions := g.plugins[m.plugin].versions
	return slices.Index(versions, m.digest) > slices.Index(versions, share.digest) || m.at.Sub(share.used) >= replacedAfter
}

// redefine gives the plugin's series the buckets of m. Earlier values count at the upper bound of their old bucket. So the sum, the count and the
// bounds that stay go on without a reset, which Prometheus could miss.
func (f *guestFamily) redefine(share *familyShare, m *measurement) {
	old := share.bounds
	share.digest, share.bounds = m.digest, boundsOf(m.GuestSeries)
	if f.kind != "histogram" || slices.Equal(old, share.bounds) {
		return
	}
	for _, s := range f.series {
		if s.plugin != m.plugin {
			continue
		}
		counts := make([]uint64, len(share.bounds)+1)
		counts[len(share.bounds)] = s.counts[len(old)]
		for i, bound := range old {
			counts[sort.SearchFloat64s(share.bounds, bound)] += s.counts[i]
		}
		s.counts = counts
	}
}

// forgetReplaced makes room after a deploy, so that the version that fixes an attribute is not held to the series of the last.
func (g *guestMetrics) forgetReplaced(plugin, digest string, now time.Time) bool {
	own := g.plugins[plugin]
	if now.Sub(own.swept) < replacedAfter {
		return false
	}
	own.swept = now
	g.forgetWhere(func(s *guestSeries) bool {
		return s.plugin == plugin && s.digest != digest && now.Sub(s.updated) >= replacedAfter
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
