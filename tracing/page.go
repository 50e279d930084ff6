package tracing

import (
	"errors"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/prometheus/otlptranslator"
	"go.opentelemetry.io/otel/attribute"
	otelprom "go.opentelemetry.io/otel/exporters/prometheus"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
)

// servePage sets up the Prometheus endpoint and returns its reader, or nil if there is no endpoint. The endpoint includes the metrics of
// the producer passed as also.
func servePage(t *Telemetry, also sdkmetric.Producer) sdkmetric.Reader {
	if t.opt.Prometheus == "" && t.opt.Page == nil {
		return nil
	}
	registry := prometheus.NewRegistry()
	reader, err := otelprom.New(otelprom.WithRegisterer(registry), otelprom.WithProducer(also), otelprom.WithTranslationStrategy(otlptranslator.UnderscoreEscapingWithSuffixes),
		otelprom.WithoutScopeInfo(), otelprom.WithResourceAsConstantLabels(attribute.NewAllowKeysFilter(attr.ServiceNamespace)))
	if err != nil {
		t.opt.Log.Warn("failed to create the Prometheus exporter; continuing without it", slog.Any("error", err))
		return nil
	}
	page := promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, EnableOpenMetrics: true})
	if t.opt.Page != nil {
		t.opt.Page(page)
	}
	if t.opt.Prometheus == "" {
		return reader
	}
	if err := t.listen(page); err != nil {
		t.opt.Log.Warn("failed to serve the metrics endpoint; continuing without it", slog.String("address", t.opt.Prometheus), slog.Any("error", err))
		if t.opt.Page == nil {
			return nil
		}
	}
	return reader
}

func (t *Telemetry) listen(page http.Handler) error {
	l, err := net.Listen("tcp", t.opt.Prometheus)
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", page)
	t.page = &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, WriteTimeout: 30 * time.Second}
	t.pageAddr = l.Addr().String()
	go func() {
		if err := t.page.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			t.trouble.say("the metrics endpoint stopped", err)
		}
	}()
	return nil
}
