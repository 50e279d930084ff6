package cases

import (
	"slices"
	"strings"

	"go.opentelemetry.io/otel/attribute"

	"parley/host"
)

func (w *Want) setTelemetry(res *host.Result) {
	w.Attributes, w.Spans = attributeLines(res.Attributes), spanLines(res.Spans)
}

func attributeLines(all []attribute.KeyValue) Logs {
	lines := Logs{}
	for _, a := range all {
		lines = append(lines, string(a.Key)+"="+a.Value.String())
	}
	slices.Sort(lines)
	return lines
}

// spanLines has a line for each span: the names of its ancestors and its own, its attributes, and its error.
func spanLines(spans []host.GuestSpan) Logs {
	lines, paths := Logs{}, make([]string, len(spans))
	for i := range spans {
		s := &spans[i]
		if paths[i] = s.Name; s.Parent > 0 {
			paths[i] = paths[s.Parent-1] + " > " + s.Name
		}
		words := append([]string{paths[i]}, attributeLines(s.Attributes)...)
		if s.Failed {
			words = append(words, strings.TrimSpace("error: "+s.Error))
		}
		lines = append(lines, strings.Join(words, " "))
	}
	return lines
}

// appendTelemetry adds the spans and attributes of a workflow's next attempt.
func appendTelemetry(to, next *host.Result) {
	earlier := len(to.Spans)
	for _, s := range next.Spans {
		if s.Parent > 0 {
			s.Parent += earlier
		}
		to.Spans = append(to.Spans, s)
	}
	to.Attributes = append(to.Attributes, next.Attributes...)
}
