package tracing

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/otlptranslator"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/instrumentation"

	"parley/host"
)

// Names are compared as Prometheus writes them, where parley.attempts and parley_attempts_total are one metric.

// guestPrefix is put in front of a plugin's metric that could pass for one of the host's. Libraries use those names too, as otelhttp does.
const guestPrefix = guestScope + "."

// reservedPrefixes begin the names of the host's metrics, and of those that Prometheus and its client add.
var reservedPrefixes = sync.OnceValue(func() []string {
	all := []string{"parley_", "messaging_", "process_", "go_", "otel_", "promhttp_", "scrape_", "target_info_", "up_", "alerts_"}
	for _, name := range reflect.ValueOf(metricNames).Fields() {
		all = append(all, underscored(name.String())+"_")
	}
	return all
})

// underscored joins the words of a name with single underscores, in lower case.
func underscored(name string) string {
	isSeparator := func(r rune) bool { return (r < 'a' || r > 'z') && (r < '0' || r > '9') }
	return strings.Join(strings.FieldsFunc(strings.ToLower(name), isSeparator), "_")
}

var prometheusTypes = map[string]otlptranslator.MetricType{
	"counter": otlptranslator.MetricTypeMonotonicCounter, "updowncounter": otlptranslator.MetricTypeNonMonotonicCounter,
	"histogram": otlptranslator.MetricTypeHistogram, "gauge": otlptranslator.MetricTypeGauge,
}

// exportedNames returns the name of a plugin's metric in OTLP and on the Prometheus endpoint.
func exportedNames(m guestIdentity) (name, onEndpoint string) {
	namer := otlptranslator.NewMetricNamer("", otlptranslator.UnderscoreEscapingWithSuffixes)
	onEndpoint, _ = namer.Build(otlptranslator.Metric{Name: m.name, Unit: m.unit, Type: prometheusTypes[m.kind]}) // a name begins with a letter, so it is valid
	words := underscored(onEndpoint) + "_"
	if slices.ContainsFunc(reservedPrefixes(), func(prefix string) bool { return strings.HasPrefix(words, prefix) }) {
		return guestPrefix + m.name, guestScope + "_" + onEndpoint
	}
	return m.name, onEndpoint
}

// labels returns the attributes of a plugin's series: its own, without those that could pass for the host's, and its queue and name.
func (g *guestMetrics) labels(queue, plugin string, own []attribute.KeyValue) attribute.Set {
	all := append(make([]attribute.KeyValue, 0, len(own)+2), attr.Destination.String(label(queue)), attr.Plugin.String(label(plugin)))
	for _, a := range own {
		if isReservedLabel(string(a.Key)) {
			g.t.dropOfPlugin(plugin, 1, fmt.Sprintf("the attribute %q of a metric is reserved: give it another name", a.Key))
		} else {
			all = append(all, a)
		}
	}
	return attribute.NewSet(all...)
}

var reservedLabels = []string{"", "le", underscored(string(attr.Destination)), underscored(string(attr.ServiceNamespace)), underscored(string(attr.ServiceName))}

func isReservedLabel(key string) bool {
	words := underscored(key)
	return strings.HasPrefix(key, "__") || strings.HasPrefix(words, "parley_") || slices.Contains(reservedLabels, words)
}

// prometheusLabels translates attributes as OpenTelemetry specifies: values become text, and those whose names become the same are joined. It leaves
// out empty values, as Prometheus does.
func prometheusLabels(set attribute.Set) map[string]string {
	var namer otlptranslator.LabelNamer
	labels := make(map[string]string, set.Len()+1)
	for all := set.Iter(); all.Next(); {
		a := all.Attribute()
		name, err := namer.Build(string(a.Key))
		value := a.Value.String()
		if err != nil || value == "" {
			continue
		}
		if earlier, found := labels[name]; found {
			value = earlier + ";" + value
		}
		labels[name] = value
	}
	return labels
}

// seriesKey is the same for attributes that Prometheus stores as one series, such as 200 and "200".
func seriesKey(set attribute.Set) string {
	labels := prometheusLabels(set)
	for _, ofTarget := range [...]string{"job", "instance"} { // a scrape renames these
		if value := labels[ofTarget]; value != "" {
			name := ofTarget
			for labels[name] != "" {
				name = "exported_" + name
			}
			labels[name] = value
			delete(labels, ofTarget)
		}
	}
	const separator = 0xff // not in UTF-8
	key := make([]byte, 0, 256)
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		key = append(append(key, name...), separator)
		key = append(append(key, labels[name]...), separator)
	}
	return string(key)
}

// scopeOf returns the scope of a plugin's meter, which cannot pass for the host's.
func scopeOf(measured *host.GuestSeries) instrumentation.Scope {
	if measured.Scope == "" || measured.Scope == scope {
		return instrumentation.Scope{Name: guestScope}
	}
	return instrumentation.Scope{Name: measured.Scope, Version: measured.ScopeVersion}
}
