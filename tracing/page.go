package tracing

import (
	"errors"
	"fmt"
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

// servePage sets up the Prometheus endpoint and returns its reader, or nil if there is no endpoint.
func servePage(t *Pipeline, m *metrics) sdkmetric.Reader {
	if t.opt.Prometheus == "" && t.opt.Page == nil {
		return nil
	}
	registry := prometheus.NewRegistry()
	reader, err := otelprom.New(otelprom.WithRegisterer(registry), otelprom.WithProducer(m.counted), otelprom.WithTranslationStrategy(otlptranslator.UnderscoreEscapingWithSuffixes),
		otelprom.WithoutScopeInfo(), otelprom.WithResourceAsConstantLabels(attribute.NewAllowKeysFilter(attr.ServiceNamespace)))
	if err != nil {
		t.opt.Log.Warn("failed to create the Prometheus exporter; continuing without it", slog.Any("error", err))
		return nil
	}
	registry.MustRegister(&m.guests) // it describes nothing, so nothing can conflict
	page := promhttp.HandlerFor(registry, promhttp.HandlerOpts{ErrorHandling: promhttp.ContinueOnError, ErrorLog: &pageErrors{trouble{log: t.opt.Log}}, EnableOpenMetrics: true})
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

// pageErrors is a promhttp.Logger.
type pageErrors struct{ trouble }

// Println logs why a scrape is incomplete.
func (p *pageErrors) Println(why ...any) {
	p.say("a scrape of the metrics endpoint is incomplete", errors.New(clean(fmt.Sprint(why...))))
}

func (t *Pipeline) listen(page http.Handler) error {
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
