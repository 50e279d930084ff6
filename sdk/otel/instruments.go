//go:build !parley_otel_too_old && !parley_otel_trace_only

package otel

import (
	"context"

	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/metric/noop"

	"parley/sdk/abi"
)

// The API has a type for each instrument and kind of number. Each embeds its no-op, which supplies the methods of later versions.

type int64Counter struct {
	noop.Int64Counter
	*instrument[metric.Int64Counter]
}

func (m *meter) Int64Counter(name string, options ...metric.Int64CounterOption) (metric.Int64Counter, error) {
	create := func(own metric.Meter) (metric.Int64Counter, error) { return own.Int64Counter(name, options...) }
	return int64Counter{instrument: newInstrument(m, abi.MetricCounter, name, metric.NewInt64CounterConfig(options...), create)}, nil
}

func (int64Counter) Enabled(context.Context) bool { return true }

func (i int64Counter) Add(ctx context.Context, value int64, options ...metric.AddOption) {
	if own, ok := i.own(); ok {
		own.Add(ctx, value, options...)
	} else {
		i.record(ctx, formatInteger(value), metric.NewAddConfig(options).Attributes())
	}
}

type int64UpDownCounter struct {
	noop.Int64UpDownCounter
	*instrument[metric.Int64UpDownCounter]
}

func (m *meter) Int64UpDownCounter(name string, options ...metric.Int64UpDownCounterOption) (metric.Int64UpDownCounter, error) {
	create := func(own metric.Meter) (metric.Int64UpDownCounter, error) {
		return own.Int64UpDownCounter(name, options...)
	}
	return int64UpDownCounter{instrument: newInstrument(m, abi.MetricUpDownCounter, name, metric.NewInt64UpDownCounterConfig(options...), create)}, nil
}

func (int64UpDownCounter) Enabled(context.Context) bool { return true }

func (i int64UpDownCounter) Add(ctx context.Context, value int64, options ...metric.AddOption) {
	if own, ok := i.own(); ok {
		own.Add(ctx, value, options...)
	} else {
		i.record(ctx, formatInteger(value), metric.NewAddConfig(options).Attributes())
	}
}

type int64Histogram struct {
	noop.Int64Histogram
	*instrument[metric.Int64Histogram]
}

func (m *meter) Int64Histogram(name string, options ...metric.Int64HistogramOption) (metric.Int64Histogram, error) {
	create := func(own metric.Meter) (metric.Int64Histogram, error) { return own.Int64Histogram(name, options...) }
	return int64Histogram{instrument: newInstrument(m, abi.MetricHistogram, name, metric.NewInt64HistogramConfig(options...), create)}, nil
}

func (int64Histogram) Enabled(context.Context) bool { return true }

func (i int64Histogram) Record(ctx context.Context, value int64, options ...metric.RecordOption) {
	if own, ok := i.own(); ok {
		own.Record(ctx, value, options...)
	} else {
		i.record(ctx, formatInteger(value), metric.NewRecordConfig(options).Attributes())
	}
}

type int64Gauge struct {
	noop.Int64Gauge
	*instrument[metric.Int64Gauge]
}

func (m *meter) Int64Gauge(name string, options ...metric.Int64GaugeOption) (metric.Int64Gauge, error) {
	create := func(own metric.Meter) (metric.Int64Gauge, error) { return own.Int64Gauge(name, options...) }
	return int64Gauge{instrument: newInstrument(m, abi.MetricGauge, name, metric.NewInt64GaugeConfig(options...), create)}, nil
}

func (int64Gauge) Enabled(context.Context) bool { return true }

func (i int64Gauge) Record(ctx context.Context, value int64, options ...metric.RecordOption) {
	if own, ok := i.own(); ok {
		own.Record(ctx, value, options...)
	} else {
		i.record(ctx, formatInteger(value), metric.NewRecordConfig(options).Attributes())
	}
}

type float64Counter struct {
	noop.Float64Counter
	*instrument[metric.Float64Counter]
}

func (m *meter) Float64Counter(name string, options ...metric.Float64CounterOption) (metric.Float64Counter, error) {
	create := func(own metric.Meter) (metric.Float64Counter, error) { return own.Float64Counter(name, options...) }
	return float64Counter{instrument: newInstrument(m, abi.MetricCounter, name, metric.NewFloat64CounterConfig(options...), create)}, nil
}

func (float64Counter) Enabled(context.Context) bool { return true }

func (i float64Counter) Add(ctx context.Context, value float64, options ...metric.AddOption) {
	if own, ok := i.own(); ok {
		own.Add(ctx, value, options...)
	} else {
		i.record(ctx, formatFloat(value), metric.NewAddConfig(options).Attributes())
	}
}

type float64UpDownCounter struct {
	noop.Float64UpDownCounter
	*instrument[metric.Float64UpDownCounter]
}

func (m *meter) Float64UpDownCounter(name string, options ...metric.Float64UpDownCounterOption) (metric.Float64UpDownCounter, error) {
	create := func(own metric.Meter) (metric.Float64UpDownCounter, error) {
		return own.Float64UpDownCounter(name, options...)
	}
	return float64UpDownCounter{instrument: newInstrument(m, abi.MetricUpDownCounter, name, metric.NewFloat64UpDownCounterConfig(options...), create)}, nil
}

func (float64UpDownCounter) Enabled(context.Context) bool { return true }

func (i float64UpDownCounter) Add(ctx context.Context, value float64, options ...metric.AddOption) {
	if own, ok := i.own(); ok {
		own.Add(ctx, value, options...)
	} else {
		i.record(ctx, formatFloat(value), metric.NewAddConfig(options).Attributes())
	}
}

type float64Histogram struct {
	noop.Float64Histogram
	*instrument[metric.Float64Histogram]
}

func (m *meter) Float64Histogram(name string, options ...metric.Float64HistogramOption) (metric.Float64Histogram, error) {
	create := func(own metric.Meter) (metric.Float64Histogram, error) { return own.Float64Histogram(name, options...) }
	return float64Histogram{instrument: newInstrument(m, abi.MetricHistogram, name, metric.NewFloat64HistogramConfig(options...), create)}, nil
}

func (float64Histogram) Enabled(context.Context) bool { return true }

func (i float64Histogram) Record(ctx context.Context, value float64, options ...metric.RecordOption) {
	if own, ok := i.own(); ok {
		own.Record(ctx, value, options...)
	} else {
		i.record(ctx, formatFloat(value), metric.NewRecordConfig(options).Attributes())
	}
}

type float64Gauge struct {
	noop.Float64Gauge
	*instrument[metric.Float64Gauge]
}

func (m *meter) Float64Gauge(name string, options ...metric.Float64GaugeOption) (metric.Float64Gauge, error) {
	create := func(own metric.Meter) (metric.Float64Gauge, error) { return own.Float64Gauge(name, options...) }
	return float64Gauge{instrument: newInstrument(m, abi.MetricGauge, name, metric.NewFloat64GaugeConfig(options...), create)}, nil
}

func (float64Gauge) Enabled(context.Context) bool { return true }

func (i float64Gauge) Record(ctx context.Context, value float64, options ...metric.RecordOption) {
	if own, ok := i.own(); ok {
		own.Record(ctx, value, options...)
	} else {
		i.record(ctx, formatFloat(value), metric.NewRecordConfig(options).Attributes())
	}
}
