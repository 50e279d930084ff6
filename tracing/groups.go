package tracing

import (
	"maps"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"

	"parley/broker"
)

// A template can have thousands of plugins, which come and go. They and their queues are one group in metrics, labelled by the template's name.

// groupDigest stands for the versions of all plugins of a group, so that none of them redefines the metrics of the others.
const groupDigest = "*"

// groupOf is Options.GroupOf. It may be nil.
type groupOf func(queue string) string

// queue returns the name of a queue or sub-queue in metrics.
func (of groupOf) queue(path string) string {
	if of == nil {
		return path
	}
	entity := broker.ParsePath(path).Entity
	if group := of(entity); group != "" {
		return group + path[len(entity):]
	}
	return path
}

// names returns the names of a queue and its plugin in metrics. A template's plugin has the name of its queue.
func (of groupOf) names(queue, plugin string) (string, string) {
	name := of.queue(queue)
	if plugin == queue {
		return name, name
	}
	return name, plugin
}

// withTemplate adds messaging.destination.template to the labels of a group's series. No other destination can have a star.
func withTemplate(labels []attribute.KeyValue) []attribute.KeyValue {
	for _, a := range labels {
		if a.Key == attr.Destination && strings.Contains(a.Value.AsString(), "*") {
			return append(slices.Clip(labels), attr.DestinationTemplate.String(a.Value.AsString()))
		}
	}
	return labels
}

// observedKey identifies a series of an observable instrument. Unlike an attribute.Set, it takes no allocation.
type observedKey struct {
	instrument    metric.Observable
	queue, plugin string
	more          [3]struct {
		key   attribute.Key
		value string
	}
}

func (k *observedKey) observe(o metric.Observer, value float64) {
	labels := append(present(attr.Plugin.String(label(k.plugin))), attr.Destination.String(label(k.queue)))
	for _, a := range k.more {
		if a.key != "" {
			labels = append(labels, a.key.String(a.value))
		}
	}
	switch i := k.instrument.(type) {
	case metric.Int64Observable:
		o.ObserveInt64(i, int64(value), metric.WithAttributes(labels...))
	case metric.Float64Observable:
		o.ObserveFloat64(i, value, metric.WithAttributes(labels...))
	}
}

// groupTotals merges what is observed of the members of groups. A counter adds up the increases of the members, because their sum would fall when one
// is unloaded or deleted, and a rate query would take that for a restart.
type groupTotals struct {
	groupOf
	gauges, counters map[observedKey]float64
	last             map[memberKey]memberCount
	hasBegun         bool // a collection has seen all members; until then, a late one would look like an increase

	// skipsHistory starts the counters at 0, for members whose counts are older than the host. Their sum lacks those that have been deleted, so it
	// may be just below where the host's last run has ended, and a rate query would count all of it again.
	skipsHistory bool
	showsZeros   bool // the next collection is the first, whose samples a rate query does not count, so it leaves the increases to the second
}

// memberKey has no group, so that a member brings no history when its template is removed or comes back.
type memberKey struct {
	observedKey
	member member
}

// member is a queue of a group. One that is deleted and created again is another.
type member struct {
	name    string
	created int64
}

type memberCount struct {
	value     int64
	isCurrent bool // it was seen in this collection
}

func newGroupTotals(of groupOf) *groupTotals {
	return &groupTotals{groupOf: of, gauges: map[observedKey]float64{}, counters: map[observedKey]float64{}, last: map[memberKey]memberCount{}}
}

// flush ends a collection. Unless that has seen all members, those that it lacks may still exist.
func (t *groupTotals) flush(o metric.Observer, hasSeenAll bool) {
	for k, value := range t.gauges {
		k.observe(o, value)
	}
	if t.hasBegun = t.hasBegun || hasSeenAll; t.hasBegun {
		for k, value := range t.counters {
			k.observe(o, value*float64(oneIf(!t.showsZeros)))
		}
		t.showsZeros = false
	}
	clear(t.gauges)
	maps.DeleteFunc(t.last, func(_ memberKey, c memberCount) bool { return hasSeenAll && !c.isCurrent })
	for k, c := range t.last {
		t.last[k] = memberCount{value: c.value}
	}
}

// subject observes the instruments of one queue, or of its plugin on this host. Each method says how the values of a group are merged.
type subject struct {
	totals        *groupTotals
	observer      metric.Observer
	queue, plugin string // as in metrics
	member        member // zero unless it is in a group
	isStopped     bool   // it is a member that is off or paused, whose flags would hide those of the others
}

func (t *groupTotals) subject(o metric.Observer, queue, plugin string) *subject {
	s := &subject{totals: t, observer: o}
	if s.queue, s.plugin = t.names(queue, plugin); s.queue != queue {
		s.member.name = queue
	}
	return s
}

func (s *subject) isInGroup() bool { return s.member.name != "" }

// direct observes a value unless it must be merged under the returned key.
func (s *subject) direct(i metric.Observable, value float64, more []attribute.KeyValue) (k observedKey, isDone bool) {
	k = observedKey{instrument: i, queue: s.queue, plugin: s.plugin}
	for n, a := range more {
		k.more[n].key, k.more[n].value = a.Key, a.Value.AsString()
	}
	if !s.isInGroup() {
		k.observe(s.observer, value)
	}
	return k, !s.isInGroup()
}

func (s *subject) sum(i metric.Observable, value int64, more ...attribute.KeyValue) {
	if k, isDone := s.direct(i, float64(value), more); !isDone {
		s.totals.gauges[k] += float64(value)
	}
}

func (s *subject) anyOf(i metric.Observable, isTrue bool, more ...attribute.KeyValue) {
	s.worst(i, float64(oneIf(isTrue && !s.isStopped)), more...)
}

func (s *subject) worst(i metric.Observable, value float64, more ...attribute.KeyValue) {
	if k, isDone := s.direct(i, value, more); !isDone {
		s.totals.gauges[k] = max(s.totals.gauges[k], value)
	}
}

func (s *subject) count(i metric.Observable, value int64, more ...attribute.KeyValue) {
	k, isDone := s.direct(i, float64(value), more)
	if isDone {
		return
	}
	own := memberKey{observedKey{instrument: i, more: k.more}, s.member}
	increase := max(value-s.totals.last[own].value, 0)
	if value > 0 {
		s.totals.last[own] = memberCount{value, true}
	}
	if s.totals.skipsHistory && !s.totals.hasBegun {
		increase = 0
	}
	s.totals.counters[k] += float64(increase)
}
