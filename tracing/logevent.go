package tracing

import (
	"slices"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"parley/internal/model"
	"parley/internal/text/logline"
)

// logEvent makes a span event of a guest's line. Its fields become attributes.
func logEvent(line *model.LogLine) sdktrace.Event {
	record := logline.Parse(line.Level, line.Text)
	all := []attribute.KeyValue{
		attr.LogMessage.String(clean(record.Message)), attr.LogSeverity.String(record.Level.String()), attr.LogStream.String(clean(line.Stream)),
	}
	for _, field := range record.Fields {
		key := attribute.Key(clean(field.Key))
		if slices.ContainsFunc(all, func(taken attribute.KeyValue) bool { return taken.Key == key }) {
			key = "fields." + key
		}
		all = append(all, logAttribute(key, field.Value))
	}
	return sdktrace.Event{Name: "log", Time: line.Time, Attributes: all}
}
