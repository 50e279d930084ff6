package contenders

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"time"

	"parley/bench/measure"
	"parley/tracing"
)

// parleyTraces measure the drain of ParleyPlain with telemetry.
func parleyTraces(messages int, guests *Guests) []measure.Workload {
	traced := func(name, does string, ratio float64, pause time.Duration) measure.Workload {
		return measure.Workload{
			Name: name, Kind: measure.Rate, Count: messages, Does: "as parley-plain, with " + does + "; until the last commit is acknowledged and its spans are exported",
			Open: func(ctx context.Context, addr string) (measure.Side, error) {
				side, err := openParleyDrain(ctx, addr, guests, fillPlain)
				if err != nil {
					return nil, err
				}
				return &parleyTraced{parleyDrain: side.(*parleyDrain), ratio: ratio, pause: pause, isCompact: name == ParleyTracedCompact}, nil
			},
		}
	}
	return []measure.Workload{
		traced(ParleyTraced1, "1 % of the traces kept, for a collector in this process that reads and forgets them", 0.01, 0),
		traced(ParleyTraced100, "all traces kept, none dropped, for the same collector", 1, 0),
		traced(ParleyTracedCompact, "all traces kept as one span for each attempt, for the same collector", 1, 0),
		traced(ParleyTracedSlow, "all traces kept, for a collector that answers after a second", 1, time.Second),
	}
}

// parleyTraced is a drain whose attempts are exported.
type parleyTraced struct {
	*parleyDrain
	ratio     float64
	pause     time.Duration // of the collector before it answers
	isCompact bool
	telemetry *tracing.Pipeline
	collector *httptest.Server
	requests  atomic.Int64
}

// Prepare starts the exporter too.
func (d *parleyTraced) Prepare(ctx context.Context, n int) error {
	d.collector = httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.URL.Path == "/v1/traces" {
			d.requests.Add(1)
			time.Sleep(d.pause)
		}
	}))
	room := 0 // the default, which a hundredth of the attempts never fills
	if d.ratio == 1 && d.pause == 0 {
		room = n
	}
	var err error
	d.telemetry, err = tracing.NewPipeline(ctx, tracing.PipelineOptions{
		OTLP: d.collector.URL, Ratio: d.ratio, Queue: room, SpansOnly: true, CompactSpans: d.isCompact, Keep: d.broker.KeepSteps, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		return err
	}
	d.observe = d.telemetry.Observer()
	return d.parleyDrain.Prepare(ctx, n)
}

// Run includes the export, unless the collector is slow.
func (d *parleyTraced) Run(ctx context.Context) error {
	if err := d.parleyDrain.Run(ctx); err != nil || d.pause > 0 {
		return err
	}
	return d.telemetry.Flush(ctx)
}

// Verify also fails when something was dropped for a collector that keeps up, or nothing for one that does not.
func (d *parleyTraced) Verify(ctx context.Context) error {
	err := d.parleyDrain.Verify(ctx)
	ending, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if d.pause == 0 {
		ending = ctx
	}
	if e := d.telemetry.Shutdown(ending); e != nil && d.pause == 0 {
		err = errors.Join(err, e)
	}
	attempts, spans := d.telemetry.Dropped()
	if slow := d.pause > 0; d.requests.Load() == 0 || slow != (attempts+spans > 0) {
		err = errors.Join(err, fmt.Errorf("%d requests came to the collector, %d attempts and %d spans were dropped", d.requests.Load(), attempts, spans))
	}
	return err
}

// Close implements measure.Side.
func (d *parleyTraced) Close() error {
	err := d.parleyDrain.Close()
	if d.collector != nil {
		d.collector.Close()
	}
	return err
}
