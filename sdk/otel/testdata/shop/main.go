// Command shop uses the OpenTelemetry API without any set-up. The message type chooses how.
package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"log"
	"net/http"
	"sync"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/baggage"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/metric"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"parley/sdk"
	"parley/sdk/flow"
	_ "parley/sdk/sql"
)

var (
	tracer    = otel.Tracer("shop", trace.WithInstrumentationVersion("1.2"))
	meter     = otel.Meter("shop", metric.WithInstrumentationVersion("1.2"))
	orders, _ = meter.Int64Counter("orders")
	size, _   = meter.Float64Histogram("size", metric.WithUnit("By"), metric.WithExplicitBucketBoundaries(1, 10))
	_, _      = meter.Int64ObservableGauge("heap")
	db, _     = sql.Open("parley", "")
)

func init() {
	log.SetFlags(0)
	sdk.Handle(sdk.ByType{"order": order, "audit": audit, "flood": flood, "panic": crash, "own": ownProvider, "flow": flow.Handler(ship)}.Handle)
}

func main() {}

func order(u *sdk.Unit, m sdk.Message) error {
	ctx := u.Context()
	trace.SpanFromContext(ctx).SetAttributes(attribute.String("customer", baggage.FromContext(ctx).Member("customer").Value()))
	defer u.Span("order")()
	a, spanA := tracer.Start(ctx, "a", trace.WithSpanKind(trace.SpanKindClient), trace.WithAttributes(attribute.IntSlice("ids", []int{1, 2})))
	var both sync.WaitGroup
	bHasBegun := make(chan struct{})
	both.Go(func() {
		defer spanA.End()
		<-bHasBegun
		log.Print("in a")
		spanA.RecordError(errors.New("declined"))
		spanA.SetStatus(codes.Error, "declined")
	})
	b, spanB := tracer.Start(ctx, "b")
	close(bHasBegun)
	both.Wait()
	fmt.Println("in b")
	spanB.End()

	req, _ := http.NewRequestWithContext(a, http.MethodGet, string(m.Body()), nil)
	otel.GetTextMapPropagator().Inject(a, propagation.HeaderCarrier(req.Header))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	_, err = db.ExecContext(b, "SELECT 1")
	_, late := tracer.Start(trace.ContextWithSpanContext(context.Background(), spanB.SpanContext()), "late")
	late.End()
	u.Log(sdk.Info, "in order")
	orders.Add(ctx, 2, metric.WithAttributes(attribute.String("plan", "pro")))
	size.Record(context.Background(), 0.5)
	return errors.Join(err, resp.Body.Close())
}

func audit(u *sdk.Unit, m sdk.Message) error {
	state, _ := trace.ParseTraceState("vendor=7")
	link := trace.Link{SpanContext: trace.SpanContextFromContext(u.Context()).WithTraceState(state)}
	ctx, span := tracer.Start(u.Context(), "audit", trace.WithNewRoot(), trace.WithLinks(link))
	defer span.End()
	orders.Add(ctx, 1, metric.WithAttributes(attribute.Bool("parley.on_commit", true)))
	resp, err := http.Get(string(m.Body()))
	if err != nil {
		return err
	}
	span.SetName(resp.Header.Get("Traceparent"))
	return resp.Body.Close()
}

// flood makes more host calls than an attempt may make of any other kind.
func flood(u *sdk.Unit, _ sdk.Message) error {
	for range 60_000 {
		tracer.Start(u.Context(), "never ended")
	}
	return nil
}

func crash(u *sdk.Unit, _ sdk.Message) error {
	defer u.Span("outer")()
	_, span := tracer.Start(u.Context(), "inner")
	defer span.End()
	panic("boom")
}

// logged is a provider that only logs the names of its spans.
type logged struct{ noop.TracerProvider }

type loggedTracer struct{ noop.Tracer }

func (logged) Tracer(string, ...trace.TracerOption) trace.Tracer { return loggedTracer{} }

func (t loggedTracer) Start(ctx context.Context, name string, _ ...trace.SpanStartOption) (context.Context, trace.Span) {
	log.Print("own provider: ", name)
	return t.Tracer.Start(ctx, name)
}

func ownProvider(u *sdk.Unit, _ sdk.Message) error {
	otel.SetTracerProvider(logged{})
	tracer.Start(u.Context(), "charge")
	return nil
}

func ship(w *flow.Workflow, _ any) (string, error) {
	_, whole := tracer.Start(context.Background(), "whole")
	defer whole.End()
	for _, name := range []string{"pack", "send"} {
		_, span := tracer.Start(context.Background(), "before "+name)
		fmt.Println(name)
		span.End()
		_, _ = flow.Step(w, name, func(s *flow.Context) (bool, error) {
			trace.SpanFromContext(s).SetAttributes(attribute.Bool(name, true))
			_, span := tracer.Start(s, name)
			span.End()
			return true, nil
		})
		w.Sleep("rest", time.Hour)
	}
	return "shipped", nil
}
