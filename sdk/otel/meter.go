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

// instrument implements all instruments for numbers of type N. The API's interface shows either Add or Record.
type instrument[N any] struct {
	kind    uint32
	name    string
	details []byte
	format  func(N) string

	meter  *meter
	create func(metric.Meter) (any, error)
	once   sync.Once
	ofOwn  any
}

type instrumentConfig interface {
	Unit() string
	Description() string
}

func newInstrument[N any](m *meter, kind uint32, name string, config instrumentConfig, format func(N) string,
	create func(metric.Meter) (any, error),
) *instrument[N] {
	details := abi.AppendProperty(abi.AppendProperty(nil, "unit", config.Unit()), "description", config.Description())
	details = abi.AppendProperty(abi.AppendProperty(details, "scope", m.name), "scope_version", metric.NewMeterConfig(m.options...).InstrumentationVersion())
	if histogram, ok := config.(interface{ ExplicitBucketBoundaries() []float64 }); ok {
		var bounds []string
		for _, bound := range histogram.ExplicitBucketBoundaries() {
			bounds = append(bounds, formatFloat(bound))
		}
		details = abi.AppendProperty(details, "bounds", strings.Join(bounds, " "))
	}
	return &instrument[N]{kind: kind, name: name, details: details, format: format, meter: m, create: create}
}

// own returns the same instrument of the plugin's own provider, or nil.
func (i *instrument[N]) own() any {
	if ownMeterProvider() != nil {
		i.once.Do(func() {
			var err error
			if i.ofOwn, err = i.create(i.meter.own()); err != nil {
				otel.Handle(err)
			}
		})
	}
	return i.ofOwn
}

type adder[N any] interface {
	Add(context.Context, N, ...metric.AddOption)
}

type recorder[N any] interface {
	Record(context.Context, N, ...metric.RecordOption)
}

func (*instrument[N]) Enabled(context.Context) bool { return true }

func (i *instrument[N]) Add(ctx context.Context, value N, options ...metric.AddOption) {
	if own, ok := i.own().(adder[N]); ok {
		own.Add(ctx, value, options...)
	} else {
		i.record(ctx, value, metric.NewAddConfig(options).Attributes())
	}
}

func (i *instrument[N]) Record(ctx context.Context, value N, options ...metric.RecordOption) {
	if own, ok := i.own().(recorder[N]); ok {
		own.Record(ctx, value, options...)
	} else {
		i.record(ctx, value, metric.NewRecordConfig(options).Attributes())
	}
}

func (i *instrument[N]) record(ctx context.Context, value N, set attribute.Set) {
	record(ctx, i.kind, i.name, i.format(value), attributeList(set.ToSlice()), i.details)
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
