package activity

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"parley/api"
	"parley/internal/model"
)

// maxVersions bounds the series of a history. Older versions still count in its total.
const maxVersions = 10

// History is the statistics of a plugin, summed over its hosts.
type History struct {
	resolution model.HistoryResolution
	start, end time.Time
	points     []Stats
	total      Stats
	Queues     []string // that the plugin read
}

// ReadHistory reads the latest r.Points points, of the queues that are visible.
func ReadHistory(ctx context.Context, store Store, plugin string, r model.HistoryResolution, visible func(queue string) bool) (*History, error) {
	now, err := store.Now(ctx)
	if err != nil {
		return nil, err
	}
	h := &History{resolution: r, start: now.Truncate(r.Step).Add(-time.Duration(r.Points-1) * r.Step), end: now, points: make([]Stats, r.Points)}
	return h, h.read(ctx, store, plugin, visible)
}

// read adds the points of a plugin.
func (h *History) read(ctx context.Context, store Store, plugin string, visible func(queue string) bool) error {
	stored, err := store.Points(ctx, plugin, h.resolution, h.start)
	for _, p := range stored {
		var s Stats
		if json.Unmarshal(p.Data, &s) != nil || !visible(s.Queue) {
			continue
		}
		h.points[p.Start.Sub(h.start)/h.resolution.Step].add(&s)
		h.total.add(&s)
		if !slices.Contains(h.Queues, s.Queue) {
			h.Queues = append(h.Queues, s.Queue)
		}
	}
	return err
}

// Detail combines the history with the hosts' reports of the plugin. The caller adds the name, hosts, capabilities and failures.
func (h *History) Detail(monitors []model.MonitorReport) api.PluginDetail {
	d := api.PluginDetail{
		Start: api.Time(h.start), End: api.Time(h.end), StepSeconds: int(h.resolution.Step / time.Second), Versions: []api.PluginSeries{},
		Limits: h.limits(monitors), Destinations: h.destinations(monitors), DroppedLines: h.total.DroppedLines, DroppedFailures: h.total.DroppedFailures,
	}
	var all Version
	for _, v := range h.total.Versions {
		all.add(v)
	}
	d.Total = all.stats(h.end.Sub(h.start))
	d.Types = []api.TypeStats{}
	for name, v := range h.total.Types {
		d.Types = append(d.Types, api.TypeStats{MessageType: name, Total: v.stats(h.end.Sub(h.start))})
	}
	slices.SortFunc(d.Types, func(a, b api.TypeStats) int {
		return cmp.Or(cmp.Compare(b.Total.Messages, a.Total.Messages), cmp.Compare(a.MessageType, b.MessageType))
	})
	for _, digest := range h.latestVersions() {
		series := api.PluginSeries{SHA256: digest, Total: h.total.Versions[digest].stats(h.end.Sub(h.start)), Points: make([]api.PluginStats, len(h.points))}
		for i := range h.points {
			if v := h.points[i].Versions[digest]; v != nil {
				series.Points[i] = v.stats(min(h.end.Sub(h.start)-time.Duration(i)*h.resolution.Step, h.resolution.Step))
			}
		}
		d.Versions = append(d.Versions, series)
	}
	return d
}

// latestVersions returns the digests, the most recently active first, and of those the busiest.
func (h *History) latestVersions() (digests []string) {
	for _, p := range slices.Backward(h.points) {
		for _, digest := range slices.SortedFunc(maps.Keys(p.Versions), func(a, b string) int {
			return cmp.Or(cmp.Compare(h.total.Versions[b].Messages, h.total.Versions[a].Messages), cmp.Compare(a, b))
		}) {
			if len(digests) < maxVersions && !slices.Contains(digests, digest) {
				digests = append(digests, digest)
			}
		}
	}
	return digests
}

func (v *Version) stats(over time.Duration) api.PluginStats {
	seconds := max(over, time.Second).Seconds()
	return api.PluginStats{
		// A refusal is counted a moment after its attempt, perhaps in the next point.
		Attempts: v.Attempts, Messages: v.Messages, Failed: min(v.Failed, v.Messages), Postponed: v.Postponed,
		PerSecond: float64(v.Attempts) / seconds, MessagesPerSecond: float64(v.Messages) / seconds,
		P50: v.Durations.percentile(0.50).Seconds(), P95: v.Durations.percentile(0.95).Seconds(), P99: v.Durations.percentile(0.99).Seconds(), FailedJobs: v.FailedJobs,
	}
}

var limitNames = [limitCount]struct{ name, unit string }{
	limitTime: {"time", "seconds"}, limitMemory: {"memory", "bytes"}, limitFuel: {"fuel", "count"}, limitHostCalls: {"host_calls", "count"},
	limitEffects: {"effects", "count"}, limitEffectBytes: {"effect_bytes", "bytes"}, limitOutput: {"output", "bytes"}, limitReply: {"reply", "bytes"},
	limitHTTPCalls: {"http_calls", "count"}, limitHTTPOpen: {"http_open", "count"}, limitHTTPRequest: {"http_request", "bytes"},
	limitHTTPResponse: {"http_response", "bytes"}, limitHTTPTime: {"http_time", "seconds"},
	limitTmpBytes: {"tmp_bytes", "bytes"}, limitTmpFiles: {"tmp_files", "count"},
}

func limitsOf(l *model.AttemptLimits) Peaks {
	return Peaks{
		limitTime: int64(l.Time), limitMemory: l.Memory, limitFuel: l.Fuel, limitHostCalls: int64(l.HostCalls), limitEffects: int64(l.Effects),
		limitEffectBytes: int64(l.EffectBytes), limitOutput: int64(l.Output), limitReply: int64(l.Reply), limitHTTPCalls: int64(l.HTTPCalls),
		limitHTTPOpen: int64(l.HTTPOpen), limitHTTPRequest: int64(l.HTTPRequest), limitHTTPResponse: int64(l.HTTPResponse), limitHTTPTime: int64(l.HTTPTime),
		limitTmpBytes: l.TmpBytes, limitTmpFiles: int64(l.TmpFiles),
	}
}

// limits lists those that some host sets, and fuel if it was metered.
func (h *History) limits(monitors []model.MonitorReport) []api.LimitUsage {
	var lowest Peaks
	for i := range monitors {
		for k, limit := range limitsOf(&monitors[i].Limits) {
			if limit > 0 && (lowest[k] == 0 || limit < lowest[k]) {
				lowest[k] = limit
			}
		}
	}
	all := []api.LimitUsage{}
	for k, l := range limitNames {
		scale := 1.0
		if l.unit == "seconds" {
			scale = float64(time.Second)
		}
		if peak := h.total.Peaks[k]; lowest[k] > 0 || k == limitFuel && peak > 0 {
			all = append(all, api.LimitUsage{Name: l.name, Unit: l.unit, Peak: float64(peak) / scale, Limit: float64(lowest[k]) / scale})
		}
	}
	return all
}

// destinations lists those with open breakers first, then the busiest.
func (h *History) destinations(monitors []model.MonitorReport) []api.PluginDestination {
	var byName map[string]*api.PluginDestination
	for name, d := range h.total.Destinations {
		*entry(&byName, name) = api.PluginDestination{Calls: d.Calls, Failed: d.Failed, Mean: d.Took.Seconds() / float64(max(d.Calls, 1))}
	}
	for i := range monitors {
		var open []model.OpenBreakers
		_ = json.Unmarshal([]byte(monitors[i].Breakers), &open) // "" has none
		for _, b := range open {
			d := entry(&byName, b.Destination)
			if d.OpenBreakers == 0 || b.Since.Before(d.OpenSince.Time()) {
				d.OpenSince, d.Reason = api.Time(b.Since), b.Reason
			}
			d.OpenBreakers += b.Count
		}
	}
	all := []api.PluginDestination{}
	for name, d := range byName {
		d.Destination = name
		all = append(all, *d)
	}
	slices.SortFunc(all, func(a, b api.PluginDestination) int {
		return cmp.Or(cmp.Compare(b.OpenBreakers, a.OpenBreakers), cmp.Compare(b.Calls, a.Calls), cmp.Compare(a.Destination, b.Destination))
	})
	return all
}
