package tracing

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/instrumentation"

	"parley/host"
)

// Limits on the series that plugins record. A measurement that needs one more is counted, and goes to an overflow series if it can.
const (
	maxSeriesOfMetric = 500 // in one plugin, so that one attribute with many values leaves room for its other metrics
	maxSeriesOfPlugin = 2_000
	maxGuestSeries    = 20_000 // of all plugins together
)

// guestScope is the instrumentation scope of a plugin's meter that has no name.
const guestScope = "plugin"

// defaultBounds are OpenTelemetry's.
var defaultBounds = []float64{0, 5, 10, 25, 50, 75, 100, 250, 500, 750, 1000, 2500, 5000, 7500, 10000}

// guestMetrics adds up what the attempts of all plugins record. Unlike the SDK's instruments, it can forget series and change buckets.
type guestMetrics struct {
	t        *Pipeline
	monitors func() []host.MonitorInfo

	mu       sync.Mutex                     // guards the rest
	families map[string]*guestFamily        // by name on the Prometheus endpoint
	named    map[guestIdentity]*guestFamily // a cache of that lookup
	plugins  map[string]*pluginSeries
	series   int
}

// guestIdentity is a metric as a guest names it.
type guestIdentity struct{ name, unit, kind string }

// guestFamily is what Prometheus takes for one metric. OTLP gets the spelling that came first.
type guestFamily struct {
	guestIdentity
	exported, onEndpoint, description string
	firstUnit, firstDescription       string                  // for a MeterProvider, which would take a changed one for a second metric
	series                            map[string]*guestSeries // by seriesKey
	ofPlugin                          map[string]*familyShare
}

// familyShare is a plugin's part of a family.
type familyShare struct {
	name   string    // as the plugin spells it
	count  int       // of series
	bounds []float64 // of a histogram. All series have the same, or else they could not be summed
	digest string    // of the version that has defined it
}

type pluginSeries struct {
	count int
	swept time.Time
	deployment
}

type guestSeries struct {
	set                   attribute.Set
	scope                 instrumentation.Scope
	queue, plugin, digest string
	start, updated        time.Time
	value                 float64       // the sum, or a gauge's last value
	counts                []uint64      // of a histogram
	recent                extremes      // the same; see producerOfExtremes
	setBy                 []string      // the digests of the latest versions that have set a gauge
	mirror                func(float64) // nil without Options.MeterProvider
}

// countsOnCommit reports whether res has measurements that wait for the settlement.
func countsOnCommit(res *host.Result) bool {
	return res.Telemetry != nil && slices.ContainsFunc(res.Telemetry.Metrics, func(s host.GuestSeries) bool { return s.OnCommit })
}

// record adds what counts whether or not the attempt commits.
func (g *guestMetrics) record(queue, plugin string, reported *host.GuestTelemetry) {
	g.t.ofPlugins.Add(int64(reported.Dropped - reported.Trimmed))
	g.t.trimmedSpans.Add(int64(reported.Trimmed))
	g.t.overLogLimit.Add(int64(reported.DroppedLines))
	g.add(queue, plugin, reported, false)
}

// measurement is a series of an attempt with its origin.
type measurement struct {
	*host.GuestSeries
	queue, plugin, digest string
	at                    time.Time
	set                   attribute.Set
	key                   string
	isStable, overflows   bool
}

// add adds the measurements that have that OnCommit.
func (g *guestMetrics) add(queue, plugin string, reported *host.GuestTelemetry, onCommit bool) {
	from := measurement{digest: reported.Digest, isStable: reported.Stable}
	if from.queue, from.plugin = groupOf(g.t.opt.GroupOf).names(queue, plugin); from.queue != queue {
		from.digest, from.isStable = groupDigest, false
	}
	for i := range reported.Metrics {
		if reported.Metrics[i].OnCommit != onCommit {
			continue
		}
		m := from
		m.GuestSeries, m.at = &reported.Metrics[i], time.Now()
		m.set = g.labels(m.queue, m.plugin, m.Attributes)
		m.key = seriesKey(m.set)
		if problem := g.addOne(&m); problem != "" {
			g.t.dropOfPlugin(plugin, len(m.Values), fmt.Sprintf("the metric %q %s", m.Name, problem))
		}
	}
}

func (g *guestMetrics) addOne(m *measurement) (problem string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.families == nil {
		g.families, g.named, g.plugins = map[string]*guestFamily{}, map[guestIdentity]*guestFamily{}, map[string]*pluginSeries{}
	}
	g.noteVersion(m)
	f, s, problem := g.seriesOf(m)
	if problem != "" && g.forgetReplaced(m.plugin, m.digest, m.at) {
		f, s, problem = g.seriesOf(m)
	}
	if canOverflow := f != nil && f.kind != "gauge" && f.ofPlugin[m.plugin] != nil; s == nil && canOverflow {
		m.set = g.labels(m.queue, m.plugin, []attribute.KeyValue{attr.MetricOverflow.Bool(true)})
		m.key, m.overflows = seriesKey(m.set), true
		f, s, _ = g.seriesOf(m)
	}
	if s == nil {
		return problem
	}
	share := f.ofPlugin[m.plugin]
	if m.supersedes(share) {
		f.redefine(share, m)
	}
	if share.digest == m.digest && s.digest != m.digest {
		s.scope = scopeOf(m.GuestSeries)
	}
	if f.kind == "gauge" && !slices.Contains(s.setBy, m.digest) {
		s.setBy = append(s.setBy[max(len(s.setBy)+1-maxKnownVersions, 0):], m.digest)
	}
	s.digest, s.updated = m.digest, m.at
	for _, value := range m.Values {
		if f.kind == "gauge" {
			s.value = 0
		}
		s.value += value
		if s.counts != nil {
			s.recent.add(value)
			s.counts[sort.SearchFloat64s(share.bounds, value)]++
		}
		if s.mirror != nil {
			s.mirror(value)
		}
	}
	return problem
}

// seriesOf finds or creates a series, or says why it cannot. At a limit of the plugin, it still returns the family.
func (g *guestMetrics) seriesOf(m *measurement) (_ *guestFamily, _ *guestSeries, problem string) {
	f, problem := g.familyOf(m)
	if f == nil {
		return nil, nil, problem
	}
	if s := f.series[m.key]; s != nil {
		return f, s, ""
	}
	own, share := g.plugins[m.plugin], cmp.Or(f.ofPlugin[m.plugin], &familyShare{name: m.Name, bounds: boundsOf(m.GuestSeries), digest: m.digest})
	switch {
	case share.count >= maxSeriesOfMetric && !m.overflows:
		return f, nil, fmt.Sprintf("has more than %d series: use attributes with fewer values", maxSeriesOfMetric)
	case own.count >= maxSeriesOfPlugin && !m.overflows:
		return f, nil, fmt.Sprintf("exceeds the plugin's limit of %d series: use attributes with fewer values", maxSeriesOfPlugin)
	case g.series >= maxGuestSeries:
		return nil, nil, fmt.Sprintf("exceeds the limit of %d series for all plugins of a host", maxGuestSeries)
	}
	if share.count == 0 {
		if problem := g.replaceSameName(m); problem != "" {
			return nil, nil, problem
		}
	}
	s := &guestSeries{set: m.set, scope: scopeOf(m.GuestSeries), queue: m.queue, plugin: m.plugin, start: m.at}
	if err := g.mirror(f, s, share.bounds); err != nil {
		return nil, nil, "is rejected by the MeterProvider: " + err.Error()
	}
	if f.kind == "histogram" {
		s.counts = make([]uint64, len(share.bounds)+1)
	}
	g.families[f.onEndpoint], f.series[m.key], f.ofPlugin[m.plugin] = f, s, share
	share.count++
	own.count++
	g.series++
	return f, s, ""
}

func boundsOf(measured *host.GuestSeries) []float64 {
	if measured.Bounds == nil {
		return defaultBounds
	}
	return measured.Bounds
}

// familyOf returns the family of m. A new one is listed only with its first series.
func (g *guestMetrics) familyOf(m *measurement) (_ *guestFamily, problem string) {
	identity := guestIdentity{m.Name, m.Unit, m.Kind}
	if f := g.named[identity]; f != nil {
		return f, ""
	}
	exported, onEndpoint := exportedNames(identity)
	if f := g.families[onEndpoint]; f != nil && f.kind == m.Kind {
		if len(g.named) < maxGuestSeries {
			g.named[identity] = f
		}
		return f, ""
	}
	for _, other := range g.rivalsOf(onEndpoint, m.Kind) {
		share := other.ofPlugin[m.plugin]
		if isOnlyOwn := share != nil && len(other.ofPlugin) == 1; !isOnlyOwn || share.digest == m.digest {
			return nil, fmt.Sprintf("collides with the %s %q of the unit %q: rename one of them", other.kind, other.name, other.unit)
		}
		if !m.isStable {
			return nil, other.versionConflict()
		}
		g.forgetIn(other, func(*guestSeries) bool { return true })
	}
	return &guestFamily{
		guestIdentity: identity, exported: exported, onEndpoint: onEndpoint, description: m.Description,
		firstUnit: m.Unit, firstDescription: m.Description,
		series: map[string]*guestSeries{}, ofPlugin: map[string]*familyShare{},
	}, ""
}

// rivalsOf returns the families that use a name which a new one needs. A histogram takes four.
func (g *guestMetrics) rivalsOf(onEndpoint, kind string) []*guestFamily {
	all := []*guestFamily{g.families[onEndpoint]}
	for _, suffix := range []string{"_bucket", "_count", "_sum"} {
		if kind == "histogram" {
			all = append(all, g.families[onEndpoint+suffix])
		}
		if stem, found := strings.CutSuffix(onEndpoint, suffix); found && g.families[stem] != nil && g.families[stem].kind == "histogram" {
			all = append(all, g.families[stem])
		}
	}
	return slices.DeleteFunc(all, func(f *guestFamily) bool { return f == nil })
}
