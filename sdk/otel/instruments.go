//go:build !parley_otel_too_old && !parley_otel_trace_only

package otel

import (
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/metric/noop"

	"parley/sdk/abi"
)

// The API has a type for each instrument and kind of number. Each embeds its no-op, which supplies the methods of later versions. These
// wrappers put it one level deeper than instrument, whose methods therefore win.
type (
	noopInt64Counter         struct{ noop.Int64Counter }
	noopInt64UpDownCounter   struct{ noop.Int64UpDownCounter }
	noopInt64Histogram       struct{ noop.Int64Histogram }
	noopInt64Gauge           struct{ noop.Int64Gauge }
	noopFloat64Counter       struct{ noop.Float64Counter }
	noopFloat64UpDownCounter struct{ noop.Float64UpDownCounter }
	noopFloat64Histogram     struct{ noop.Float64Histogram }
	noopFloat64Gauge         struct{ noop.Float64Gauge }
)

type int64Counter struct {
	noopInt64Counter
	*instrument[int64]
}

func (m *meter) Int64Counter(name string, options ...metric.Int64CounterOption) (metric.Int64Counter, error) {
	create := func(own metric.Meter) (any, error) { return own.Int64Counter(name, options...) }
	return int64Counter{instrument: newInstrument(m, abi.MetricCounter, name, metric.NewInt64CounterConfig(options...), formatInteger, create)}, nil
}

type int64UpDown struct {
	noopInt64UpDownCounter
	*instrument[int64]
}

func (m *meter) Int64UpDownCounter(name string, options ...metric.Int64UpDownCounterOption) (metric.Int64UpDownCounter, error) {
	create := func(own metric.Meter) (any, error) { return own.Int64UpDownCounter(name, options...) }
	return int64UpDown{instrument: newInstrument(m, abi.MetricUpDownCounter, name, metric.NewInt64UpDownCounterConfig(options...), formatInteger, create)}, nil
}

type int64Histogram struct {
	noopInt64Histogram
	*instrument[int64]
}

func (m *meter) Int64Histogram(name string, options ...metric.Int64HistogramOption) (metric.Int64Histogram, error) {
	create := func(own metric.Meter) (any, error) { return own.Int64Histogram(name, options...) }
	return int64Histogram{instrument: newInstrument(m, abi.MetricHistogram, name, metric.NewInt64HistogramConfig(options...), formatInteger, create)}, nil
}

type int64Gauge struct {
	noopInt64Gauge
	*instrument[int64]
}

func (m *meter) Int64Gauge(name string, options ...metric.Int64GaugeOption) (metric.Int64Gauge, error) {
	create := func(own metric.Meter) (any, error) { return own.Int64Gauge(name, options...) }
	return int64Gauge{instrument: newInstrument(m, abi.MetricGauge, name, metric.NewInt64GaugeConfig(options...), formatInteger, create)}, nil
}

type float64Counter struct {
	noopFloat64Counter
	*instrument[float64]
}

func (m *meter) Float64Counter(name string, options ...metric.Float64CounterOption) (metric.Float64Counter, error) {
	create := func(own metric.Meter) (any, error) { return own.Float64Counter(name, options...) }
	return float64Counter{instrument: newInstrument(m, abi.MetricCounter, name, metric.NewFloat64CounterConfig(options...), formatFloat, create)}, nil
}

type float64UpDown struct {
	noopFloat64UpDownCounter
	*instrument[float64]
}

func (m *meter) Float64UpDownCounter(name string, options ...metric.Float64UpDownCounterOption) (metric.Float64UpDownCounter, error) {
	create := func(own metric.Meter) (any, error) { return own.Float64UpDownCounter(name, options...) }
	return float64UpDown{instrument: newInstrument(m, abi.MetricUpDownCounter, name, metric.NewFloat64UpDownCounterConfig(options...), formatFloat, create)}, nil
}

type float64Histogram struct {
	noopFloat64Histogram
	*instrument[float64]
}

func (m *meter) Float64Histogram(name string, options ...metric.Float64HistogramOption) (metric.Float64Histogram, error) {
	create := func(own metric.Meter) (any, error) { return own.Float64Histogram(name, options...) }
	return float64Histogram{instrument: newInstrument(m, abi.MetricHistogram, name, metric.NewFloat64HistogramConfig(options...), formatFloat, create)}, nil
}

type float64Gauge struct {
	noopFloat64Gauge
	*instrument[float64]
}

func (m *meter) Float64Gauge(name string, options ...metric.Float64GaugeOption) (metric.Float64Gauge, error) {
	create := func(own metric.Meter) (any, error) { return own.Float64Gauge(name, options...) }
	return float64Gauge{instrument: newInstrument(m, abi.MetricGauge, name, metric.NewFloat64GaugeConfig(options...), formatFloat, create)}, nil
}
