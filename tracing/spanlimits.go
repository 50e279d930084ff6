package tracing

import "go.opentelemetry.io/otel/attribute"

// spanLimits are what the standard variables allow a span. 0 is no limit beside Parley's own.
type spanLimits struct {
	attributes, events, links int
	characters                int // of a value
}

func (e environment) spanLimits() spanLimits {
	return spanLimits{
		attributes: e.number("OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT", e.number("OTEL_ATTRIBUTE_COUNT_LIMIT", 0)),
		characters: e.number("OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT", e.number("OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT", 0)),
		events:     e.number("OTEL_SPAN_EVENT_COUNT_LIMIT", 0),
		links:      e.number("OTEL_SPAN_LINK_COUNT_LIMIT", 0),
	}
}

// apply truncates s to the limits.
func (l spanLimits) apply(s *span) {
	s.attributes = atMost(s.attributes, l.attributes, &s.dropped.attributes)
	s.events = atMost(s.events, l.events, &s.dropped.events)
	s.links = atMost(s.links, l.links, &s.dropped.links)
	if l.characters == 0 {
		return
	}
	l.shorten(s.attributes)
	for i := range s.events {
		l.shorten(s.events[i].Attributes)
	}
}

func atMost[T any](all []T, limit int, dropped *int) []T {
	if limit == 0 || len(all) <= limit {
		return all
	}
	*dropped += len(all) - limit
	return all[:limit]
}

func (l spanLimits) shorten(all []attribute.KeyValue) {
	short := func(text string) string {
		return string(atMost([]rune(text), l.characters, new(int)))
	}
	for i, a := range all {
		switch a.Value.Type() {
		case attribute.STRING:
			all[i] = a.Key.String(short(a.Value.AsString()))
		case attribute.STRINGSLICE:
			texts := a.Value.AsStringSlice()
			for k := range texts {
				texts[k] = short(texts[k])
			}
			all[i] = a.Key.StringSlice(texts)
		}
	}
}
