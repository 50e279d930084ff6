package tracing

import (
	"context"
	"errors"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"go.opentelemetry.io/otel/metric"

	"parley/internal/model"
)

// This file has the metrics of what the host itself uses: memory, CPU and database connections.

var processStart = time.Now()

// observeProcess registers the metrics of the process. Prometheus's collector reads them on each system, and the instruments take them to OTLP too.
func (t *Pipeline) observeProcess(meter metric.Meter) error {
	k, registry := &maker{Meter: meter}, prometheus.NewRegistry()
	memory := k.bytes(metricNames.ProcessMemory, "Resident memory of the host, with that of its plugins")
	uptime := k.seconds(metricNames.ProcessUptime, "Time since the host started")
	cpu, err := meter.Float64ObservableCounter(metricNames.ProcessCPU, metric.WithDescription("User and system CPU time of the host"), metric.WithUnit("s"))
	if err = errors.Join(append(k.errs, err, registry.Register(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{})))...); err != nil {
		return err
	}
	return t.register(meter, func(_ context.Context, o metric.Observer) error {
		o.ObserveFloat64(uptime, time.Since(processStart).Seconds())
		families, _ := registry.Gather() // what the system does not report is absent
		for _, f := range families {
			switch f.GetName() {
			case "process_resident_memory_bytes":
				o.ObserveInt64(memory, int64(f.GetMetric()[0].GetGauge().GetValue()))
			case "process_cpu_seconds_total":
				o.ObserveFloat64(cpu, f.GetMetric()[0].GetCounter().GetValue())
			}
		}
		return nil
	}, append(k.all, cpu)...)
}

// WatchPools exports the host's database connections as metrics.
func (t *Pipeline) WatchPools(pools func() []model.PoolInfo) {
	if t.metrics != nil {
		t.metrics.pools.Store(&pools)
	}
}

type poolGauges struct{ connections, connectionLimit, connectionWaiters metric.Int64ObservableGauge }

func makePoolGauges(k *maker) poolGauges {
	return poolGauges{
		connections:       k.gauge(metricNames.PoolConnections, "Database connections of this host's attempts, used and idle"),
		connectionLimit:   k.gauge(metricNames.PoolLimit, "Database connections that this host's attempts may have"),
		connectionWaiters: k.gauge(metricNames.PoolWaiters, "Attempts that wait for a database connection"),
	}
}

func (g *poolGauges) readPool(p model.PoolInfo, o metric.Observer) {
	name := attr.Database.String(label(p.Database))
	o.ObserveInt64(g.connections, int64(p.Used), metric.WithAttributes(name, attr.State.String("used")))
	o.ObserveInt64(g.connections, int64(p.Idle), metric.WithAttributes(name, attr.State.String("idle")))
	o.ObserveInt64(g.connectionLimit, int64(p.Max), metric.WithAttributes(name))
	o.ObserveInt64(g.connectionWaiters, int64(p.Waiting), metric.WithAttributes(name))
}
