package tracing

import (
	"log/slog"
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
		switch field.Value.Kind() {
		case slog.KindInt64:
			all = append(all, key.Int64(field.Value.Int64()))
		case slog.KindFloat64:
			all = append(all, key.Float64(field.Value.Float64()))
		case slog.KindBool:
			all = append(all, key.Bool(field.Value.Bool()))
		default:
			all = append(all, key.String(clean(field.Value.String())))
		}
	}
	return sdktrace.Event{Name: "log", Time: line.Time, Attributes: all}
}
