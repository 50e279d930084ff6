package demo

import (
	"context"
	"slices"
	"sync"

	"go.opentelemetry.io/otel/attribute"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"parley/broker"
)

// firstAttempts is an exporter that keeps the spans of the first attempts on the queue inventory, which are those at the poison message.
type firstAttempts struct {
	mu    sync.Mutex
	spans []sdktrace.ReadOnlySpan
}

func (f *firstAttempts) ExportSpans(_ context.Context, spans []sdktrace.ReadOnlySpan) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, s := range spans {
		if s.Name() == "process "+inventory && len(f.spans) < broker.DefaultRollbacks {
			f.spans = append(f.spans, s)
		}
	}
	return nil
}

func (*firstAttempts) Shutdown(context.Context) error { return nil }

func (f *firstAttempts) inOrder() []sdktrace.ReadOnlySpan {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.SortedFunc(slices.Values(f.spans), func(a, b sdktrace.ReadOnlySpan) int { return a.StartTime().Compare(b.StartTime()) })
}

func attributeOf(s sdktrace.ReadOnlySpan, key attribute.Key) string {
	value, _ := new(attribute.NewSet(s.Attributes()...)).Value(key)
	return value.String()
}
