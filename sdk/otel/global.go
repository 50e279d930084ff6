//go:build !parley_otel_too_old && !parley_otel_trace_only

package otel

import (
	"context"
	"reflect"
	"strings"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

func init() {
	ownTracerProvider = func() trace.TracerProvider { return ofPlugin[tracerProvider](otel.GetTracerProvider()) }
	afterInit(func() {
		if isDefault(otel.GetTracerProvider()) {
			otel.SetTracerProvider(tracerProvider{})
			if isDefault(otel.GetTextMapPropagator()) {
				otel.SetTextMapPropagator(propagator{})
			}
		}
		if isDefault(otel.GetMeterProvider()) {
			otel.SetMeterProvider(meterProvider{})
		}
	})
}

// isDefault reports whether a global is still the API's placeholder.
func isDefault(global any) bool {
	return global != nil && strings.HasPrefix(reflect.TypeOf(global).String(), "*global.")
}

// ofPlugin returns a global if the plugin has set it, and otherwise nil. The API binds what it has handed out to the first one that is set, which
// may be Ours. So Ours passes calls on when the plugin sets its own later.
func ofPlugin[Ours, Global any](global Global) (own Global) {
	if _, isOurs := any(global).(Ours); isOurs || isDefault(global) {
		return own
	}
	return global
}

func ownMeterProvider() metric.MeterProvider { return ofPlugin[meterProvider](otel.GetMeterProvider()) }

// propagator is W3C trace context and baggage, as in the messages.
type propagator struct{}

var w3c = propagation.NewCompositeTextMapPropagator(propagation.TraceContext{}, propagation.Baggage{})

func (propagator) chosen() propagation.TextMapPropagator {
	if own := ofPlugin[propagator](otel.GetTextMapPropagator()); own != nil {
		return own
	}
	return w3c
}

func (p propagator) Inject(ctx context.Context, to propagation.TextMapCarrier) {
	p.chosen().Inject(ctx, to)
}

func (p propagator) Extract(ctx context.Context, from propagation.TextMapCarrier) context.Context {
	return p.chosen().Extract(ctx, from)
}

func (p propagator) Fields() []string { return p.chosen().Fields() }
