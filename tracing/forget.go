package tracing

import (
	"cmp"
	"maps"
	"slices"

	"go.opentelemetry.io/otel/attribute"

	"parley/broker"
	"parley/internal/model"
)

// forgetDeletedQueues removes the series of queues that two readings in a row lack. One reading would also lack a queue that was created
// just after it, and would leave no scrape for the last values. Calls must not overlap.
func (m *metrics) forgetDeletedQueues(queues []model.QueueMeasures) {
	exists := map[string]bool{}
	for name := range m.namesOf(queues) {
		exists[label(name)], exists[label(broker.FormatDeadLetterPath(name))], exists[label(broker.FormatTransferDeadLetterPath(name))] = true, true, true
	}
	missing, forgotAny := map[string]bool{}, false
	isDeleted := func(queue string) bool {
		if queue == "" || exists[queue] || exists[broker.ParsePath(queue).Entity] {
			return false
		}
		missing[queue] = true
		forgotAny = forgotAny || m.missingQueues[queue]
		return m.missingQueues[queue]
	}
	for _, f := range m.counters() {
		f.forget(isDeleted)
	}
	for _, f := range m.histograms() {
		f.forget(isDeleted)
	}
	for _, l := range []*reasonLimit{&m.reasons, &m.destinations, &m.sqlStates, &m.types} {
		l.forget(isDeleted)
	}
	m.guests.forget(isDeleted)
	if forgotAny {
		m.found.Clear()
	}
	m.missingQueues = missing
}

// namesOf returns the names that queues have in metrics.
func (m *metrics) namesOf(queues []model.QueueMeasures) map[string]bool {
	names := map[string]bool{}
	for i := range queues {
		names[m.groups.queue(queues[i].Name)] = true
	}
	return names
}

func (f *family[T]) forget(isDeleted func(queue string) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	maps.DeleteFunc(f.all, func(_ attribute.Distinct, s series[T]) bool { return isDeleted(textIn(s.set, attr.Destination)) })
}

const maxVersionsPerQueue = 8

// ofVersion is of for a family to which each deploy adds a series. A queue keeps those that were used last.
func (f *family[T]) ofVersion(attributes ...attribute.KeyValue) T {
	set := attribute.NewSet(attributes...)
	f.mu.Lock()
	defer f.mu.Unlock()
	if _, isKnown := f.all[set.Equivalent()]; !isKnown {
		f.makeRoomIn(textIn(set, attr.Destination))
	}
	s := f.seriesOf(set)
	f.uses++
	s.lastUse = f.uses
	f.all[set.Equivalent()] = s
	return s.value
}

func (f *family[T]) makeRoomIn(queue string) {
	var own []series[T]
	for _, s := range f.all {
		if textIn(s.set, attr.Destination) == queue {
			own = append(own, s)
		}
	}
	if len(own) >= maxVersionsPerQueue {
		stalest := slices.MinFunc(own, func(a, b series[T]) int { return cmp.Compare(a.lastUse, b.lastUse) })
		delete(f.all, stalest.set.Equivalent())
	}
}

// forget gives the allowance of deleted queues to the others.
func (l *reasonLimit) forget(isDeleted func(queue string) bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.byQueue, func(queue string, reasons map[string]bool) bool {
		if !isDeleted(label(queue)) {
			return false
		}
		l.all -= len(reasons)
		return true
	})
}
