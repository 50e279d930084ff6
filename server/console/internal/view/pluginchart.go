package view

import (
	"math"
	"time"

	"parley/api"
)

// versionClasses are the colours of the versions in a chart. Further versions are only in the table.
var versionClasses = []string{"series-accent", "series-warn", "series-muted"}

// PluginCharts returns the charts of a plugin, with a line for each of its latest versions.
func PluginCharts(d *api.PluginDetail) []Chart {
	versions := d.Versions[:min(len(d.Versions), len(versionClasses))]
	step := time.Duration(d.StepSeconds) * time.Second
	chart := func(title, unit string, value func(api.PluginStats) float64) Chart {
		measures, all := make([]measure, len(versions)), make([][]float64, len(versions))
		for i, v := range versions {
			measures[i] = measure{name: v.SHA256[:min(len(v.SHA256), 6)], class: versionClasses[i]}
			for _, p := range v.Points {
				all[i] = append(all[i], value(p))
			}
		}
		points := int(d.End.Time().Sub(d.Start.Time())/step) + 1
		return plot(title, unit, d.Start.Time(), step, points, measures, all)
	}
	ofAttempts := func(value func(api.PluginStats) float64) func(api.PluginStats) float64 {
		return func(p api.PluginStats) float64 {
			if p.Attempts == 0 {
				return math.NaN()
			}
			return value(p)
		}
	}
	unit, scale := durationUnit(d.Total.P99)
	return []Chart{
		chart("Throughput", "messages per second", func(p api.PluginStats) float64 { return p.MessagesPerSecond }),
		chart("Failure rate", "% of messages", ofAttempts(func(p api.PluginStats) float64 { return 100 * p.FailureRate() })),
		chart("Duration p50", unit, ofAttempts(func(p api.PluginStats) float64 { return scale * p.P50 })),
		chart("Duration p95", unit, ofAttempts(func(p api.PluginStats) float64 { return scale * p.P95 })),
		chart("Duration p99", unit, ofAttempts(func(p api.PluginStats) float64 { return scale * p.P99 })),
	}
}

func durationUnit(seconds float64) (unit string, perSecond float64) {
	switch {
	case seconds >= 1:
		return "s", 1
	case seconds > 0 && seconds < 0.001:
		return "µs", 1e6
	}
	return "ms", 1e3
}
