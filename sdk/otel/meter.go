//go:build !parley_otel_too_old && !parley_otel_trace_only

package otel

import (
	"context"
	"strings"
	"sync"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/metric/noop"

	"parley/sdk/abi"
)

type meterProvider struct{ noop.MeterProvider }

func (meterProvider) Meter(name string, options ...metric.MeterOption) metric.Meter {
	return &meter{name: name, options: options}
}

type meter struct {
	noop.Meter
	name    string
	options []metric.MeterOption
}

// own returns the same meter of the plugin's own provider, or nil.
func (m *meter) own() metric.Meter {
	if provider := ownMeterProvider(); provider != nil {
		return provider.Meter(m.name, m.options...)
	}
	return nil
}

// instrument is what all instruments have in common. Its Own is the one of the API that it implements.
type instrument[Own any] struct {
	kind    uint32
	name    string
	details []byte

	meter  *meter
	create func(metric.Meter) (Own, error)
	once   sync.Once
	ofOwn  Own
}

type instrumentConfig interface {
	Unit() string
	Description() string
}

func newInstrument[Own any](m *meter, kind uint32, name string, config instrumentConfig, create func(metric.Meter) (Own, error)) *instrument[Own] {
	details := abi.AppendProperty(abi.AppendProperty(nil, "unit", config.Unit()), "description", config.Description())
	details = abi.AppendProperty(abi.AppendProperty(details, "scope", m.name), "scope_version", metric.NewMeterConfig(m.options...).InstrumentationVersion())
	if histogram, ok := config.(interface{ ExplicitBucketBoundaries() []float64 }); ok {
		var bounds []string
		for _, bound := range histogram.ExplicitBucketBoundaries() {
			bounds = append(bounds, formatFloat(bound))
		}
		details = abi.AppendProperty(details, "bounds", strings.Join(bounds, " "))
	}
	return &instrument[Own]{kind: kind, name: name, details: details, meter: m, create: create}
}

// own returns the same instrument of the plugin's own provider, if it has one.
func (i *instrument[Own]) own() (Own, bool) {
	if ownMeterProvider() != nil {
		i.once.Do(func() {
			var err error
			if i.ofOwn, err = i.create(i.meter.own()); err != nil {
				otel.Handle(err)
			}
		})
	}
	return i.ofOwn, any(i.ofOwn) != nil
}

func (i *instrument[Own]) record(ctx context.Context, amount string, set attribute.Set) {
	record(ctx, i.kind, i.name, amount, attributeList(set.ToSlice()), i.details)
}

func record(ctx context.Context, kind uint32, name, amount string, attributes, details []byte) {
	if ctx == nil {
		ctx = context.Background()
	}
	if spans := spansOf(ctx); spans != nil {
		hostOf(spans).Record(kind, name, amount, attributes, details)
	}
}

// observable returns the meter for an observable instrument. No code of a plugin runs between attempts, so the host only logs its name.
func (m *meter) observable(name string) metric.Meter {
	if own := m.own(); own != nil {
		return own
	}
	record(context.Background(), abi.MetricObservable, name, "", nil, nil)
	return m.Meter
}

func (m *meter) RegisterCallback(callback metric.Callback, instruments ...metric.Observable) (metric.Registration, error) {
	if own := m.own(); own != nil {
		return own.RegisterCallback(callback, instruments...)
	}
	return m.Meter.RegisterCallback(callback, instruments...)
}

func (m *meter) Int64ObservableCounter(name string, options ...metric.Int64ObservableCounterOption) (metric.Int64ObservableCounter, error) {
	return m.observable(name).Int64ObservableCounter(name, options...)
}

func (m *meter) Int64ObservableUpDownCounter(name string, options ...metric.Int64ObservableUpDownCounterOption) (metric.Int64ObservableUpDownCounter, error) {
	return m.observable(name).Int64ObservableUpDownCounter(name, options...)
}

func (m *meter) Int64ObservableGauge(name string, options ...metric.Int64ObservableGaugeOption) (metric.Int64ObservableGauge, error) {
	return m.observable(name).Int64ObservableGauge(name, options...)
}

func (m *meter) Float64ObservableCounter(name string, options ...metric.Float64ObservableCounterOption) (metric.Float64ObservableCounter, error) {
	return m.observable(name).Float64ObservableCounter(name, options...)
}

func (m *meter) Float64ObservableUpDownCounter(name string, options ...metric.Float64ObservableUpDownCounterOption) (metric.Float64ObservableUpDownCounter, error) {
	return m.observable(name).Float64ObservableUpDownCounter(name, options...)
}

func (m *meter) Float64ObservableGauge(name string, options ...metric.Float64ObservableGaugeOption) (metric.Float64ObservableGauge, error) {
	return m.observable(name).Float64ObservableGauge(name, options...)
}
