package view

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"parley/broker"
)

// plotHeight is the height of a plot's SVG coordinates. Its width is one unit per point; the stylesheet stretches both.
const plotHeight = 100

// Chart is a plot over time, with its axes and legend.
type Chart struct {
	Title, Unit string
	Series      []series
	Width       int
	Top, Middle string      // labels of the y axis
	Ticks       []time.Time // labels of the x axis
	Readouts    []readout
}

type series struct {
	Name, Class      string
	Line, Area, Dots string // SVG paths; Dots marks the points that have no neighbour
	Latest           string
}

// readout has the values that the legend shows while the pointer is over a point.
type readout struct {
	X      float64
	Time   time.Time
	Values string
}

// measure picks one series out of the traffic.
type measure struct {
	name, class string
	value       func(broker.Traffic) int64
}

var (
	enqueued     = measure{"enqueued", "series-accent", func(t broker.Traffic) int64 { return t.Enqueued }}
	committed    = measure{"committed", "series-ok", func(t broker.Traffic) int64 { return t.Committed }}
	failed       = measure{"messages", "series-warn", func(t broker.Traffic) int64 { return t.Failed }}
	deadLettered = measure{"dead-lettered", "series-bad", func(t broker.Traffic) int64 { return t.DeadLettered }}
	backlog      = measure{"waiting or locked", "series-accent", func(t broker.Traffic) int64 { return t.Backlog }}
)

// Charts returns the charts of the whole namespace, or else of the sum of the history's queues.
func Charts(history *broker.TrafficHistory, wholeNamespace bool) []Chart {
	points := history.Total
	if !wholeNamespace {
		points = sumTraffic(history)
	}
	return []Chart{
		newChart("Throughput", "per second", history, points, time.Second, enqueued, committed),
		newChart("Failures", "per minute", history, points, time.Minute, failed),
		newChart("Backlog", "messages", history, points, 0, backlog),
		newChart("Dead-letter inflow", "per minute", history, points, time.Minute, deadLettered),
	}
}

func sumTraffic(history *broker.TrafficHistory) []broker.Traffic {
	sums := make([]broker.Traffic, len(history.Sampled))
	for _, points := range history.Queues {
		for i, p := range points {
			s := &sums[i]
			s.Enqueued, s.Committed, s.Failed = s.Enqueued+p.Enqueued, s.Committed+p.Committed, s.Failed+p.Failed
			s.DeadLettered, s.Backlog = s.DeadLettered+p.DeadLettered, s.Backlog+p.Backlog
		}
	}
	return sums
}

// values returns the measure as a rate per unit of time, or as it is if that is 0. A point that nobody sampled is NaN.
func (m measure) values(history *broker.TrafficHistory, points []broker.Traffic, per time.Duration) []float64 {
	values := make([]float64, len(history.Sampled))
	for i, sampled := range history.Sampled {
		switch {
		case sampled == 0:
			values[i] = math.NaN()
		case points == nil:
		case per == 0:
			values[i] = float64(m.value(points[i]))
		default:
			values[i] = float64(m.value(points[i])) * float64(per) / float64(sampled)
		}
	}
	return values
}

func newChart(title, unit string, history *broker.TrafficHistory, points []broker.Traffic, per time.Duration, measures ...measure) Chart {
	all := make([][]float64, len(measures))
	for i, m := range measures {
		all[i] = m.values(history, points, per)
	}
	return plot(title, unit, history.Start, history.Step, len(points), measures, all)
}

// plot draws all[i] as the series of measures[i]. NaN is a gap.
func plot(title, unit string, start time.Time, step time.Duration, points int, measures []measure, all [][]float64) Chart {
	c := Chart{Title: title, Unit: unit, Width: points - 1}
	endOf := func(point int) time.Time { return start.Add(time.Duration(point+1) * step) }
	c.Ticks = []time.Time{endOf(0), endOf(c.Width / 2)}
	top := axisTop(slices.Concat(all...))
	c.Top, c.Middle = Compact(top), Compact(top/2)
	for i, m := range measures {
		c.Series = append(c.Series, newSeries(m, all[i], top))
	}
	for point := range points {
		texts, known := slices.Repeat([]string{"–"}, len(all)), false
		for i, values := range all {
			if !math.IsNaN(values[point]) {
				texts[i], known = Compact(values[point]), true
			}
		}
		if known {
			c.Readouts = append(c.Readouts, readout{float64(point) - 0.5, endOf(point), strings.Join(texts, " ")})
		}
	}
	return c
}

// axisTop returns a round number at or above all values, whose half is round too.
func axisTop(values []float64) float64 {
	highest := 2.0
	for _, x := range values {
		if x > highest {
			highest = x
		}
	}
	magnitude := math.Pow(10, math.Floor(math.Log10(highest)))
	for _, factor := range []float64{1, 2, 4, 6, 8} {
		if highest <= factor*magnitude {
			return factor * magnitude
		}
	}
	return 10 * magnitude
}

// newSeries draws a line that breaks at points without a sample.
func newSeries(m measure, values []float64, top float64) series {
	s := series{Name: m.name, Class: m.class, Latest: "–"}
	var line, area strings.Builder
	for start := 0; start < len(values); start++ {
		end := start
		var run strings.Builder
		for ; end < len(values) && !math.IsNaN(values[end]); end++ {
			fmt.Fprintf(&run, " %d %.1f", end, plotHeight*(1-values[end]/top))
		}
		if end == start {
			continue
		}
		fmt.Fprintf(&line, "M%sh0", run.String()) // h0 makes a single point visible
		if end == start+1 {
			s.Dots += "M" + run.String() + "h0"
		}
		fmt.Fprintf(&area, "M%d %d%sV%[2]dz", start, plotHeight, run.String())
		if end >= len(values)-1 { // the newest sample may be a moment away
			s.Latest = Compact(values[end-1])
		}
		start = end
	}
	s.Line, s.Area = line.String(), area.String()
	return s
}

// Sparkline is the recent enqueue rate of one queue.
type Sparkline struct {
	series
	Width int
}

// Sparklines returns one for each of the queues.
func Sparklines(history *broker.TrafficHistory, queues []string) map[string]Sparkline {
	lines := make(map[string]Sparkline, len(queues))
	for _, name := range queues {
		m := enqueued
		if history.Queues[name] == nil {
			m.class = "series-muted"
		}
		values := m.values(history, history.Queues[name], time.Second)
		lines[name] = Sparkline{newSeries(m, values, axisTop(values)), len(values) - 1}
	}
	return lines
}
