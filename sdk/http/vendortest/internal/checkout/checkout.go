// Package checkout makes calls through otelhttp. It runs both in a plugin and in an ordinary program.
package checkout

import (
	"context"
	"io"
	"net/http"
	"sync"

	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
)

var (
	client = &http.Client{Transport: otelhttp.NewTransport(http.DefaultTransport)}
	tracer = otel.Tracer("checkout")
)

// Run gets three paths of api in parallel, each in a span of its own.
func Run(ctx context.Context, api string) {
	ctx, span := tracer.Start(ctx, "checkout")
	defer span.End()
	var all sync.WaitGroup
	for _, path := range []string{"/found", "/missing", "/moved"} {
		all.Go(func() {
			ctx, span := tracer.Start(ctx, path[1:])
			defer span.End()
			if err := get(ctx, api+path); err != nil {
				span.RecordError(err)
			}
		})
	}
	all.Wait()
}

func get(ctx context.Context, url string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	resp, err := client.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}
