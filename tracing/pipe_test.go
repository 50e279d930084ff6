package tracing

import (
	"context"
	"fmt"
	"net"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// TestBatchesAreCutByBytes sends spans that are together far above what a collector takes in one request, which is 4 MiB by default.
func TestBatchesAreCutByBytes(t *testing.T) {
	tier.Slow(t)
	r := &receiver{}
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter = r.serveGRPC(t), nil })
	const attempts = 40
	line := model.LogLine{Time: epoch, Text: strings.Repeat("é", maxText/2), Stream: "log"}
	for i := range attempts {
		res := host.Result{}
		for range maxEvents {
			res.Logs = append(res.Logs, line)
		}
		b.deliver([]broker.Message{message(fmt.Sprint("m", i), 0, nil)}, res, model.Committed)
	}
	if err := b.Flush(t.Context()); err != nil {
		t.Fatal(err)
	}
	if got := count(r.all(), "process orders"); got != attempts {
		t.Errorf("got %d attempts of %d", got, attempts)
	}
	if full, failed := b.Dropped(); full+failed != 0 {
		t.Errorf("dropped: %d attempts, %d spans", full, failed)
	}
}

// TestTheEndIsShortAndCountsExactly: a collector that hangs costs no more time than Shutdown has, and everything that it did not get is counted.
func TestTheEndIsShortAndCountsExactly(t *testing.T) {
	neverTimeOutExports(t)
	for _, over := range []string{"http", "grpc"} {
		t.Run(over, func(t *testing.T) {
			r := &receiver{block: make(chan struct{})}
			url := map[string]func(*testing.T) string{"http": r.serveHTTP, "grpc": r.serveGRPC}[over](t)
			t.Cleanup(func() { close(r.block) }) // before its server ends
			b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter, o.Queue = url, nil, 2000 })
			const attempts = 10_000
			for i := range attempts {
				b.deliver([]broker.Message{message(fmt.Sprint("m", i), 0, nil)}, host.Result{}, model.Committed)
			}
			ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
			defer cancel()
			_ = b.Shutdown(ctx)
			if full, failed := b.Dropped(); 3*full+failed != 3*attempts || full == 0 || failed == 0 {
				t.Errorf("dropped %d attempts and %d spans, want all of %d, each of 3 spans", full, failed, attempts)
			}
			if b.log.count("some telemetry was dropped") != 1 {
				t.Errorf("the log does not say once what was dropped: %s", b.log.String())
			}
		})
	}
}

// TestTheLastSpansAreExported: Shutdown waits for what ended just before.
func TestTheLastSpansAreExported(t *testing.T) {
	r := &receiver{}
	b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter = r.serveHTTP(t), nil })
	for i := range 1000 {
		b.deliver([]broker.Message{message(fmt.Sprint("m", i), 0, nil)}, host.Result{}, model.Committed)
	}
	if err := b.Shutdown(t.Context()); err != nil {
		t.Error(err)
	}
	if got := count(r.all(), "process orders"); got != 1000 {
		t.Errorf("got %d attempts, want 1000", got)
	}
}

// TestWhatACollectorRejectsIsCounted: it takes a batch and leaves out some of it.
func TestWhatACollectorRejectsIsCounted(t *testing.T) {
	for _, over := range []string{"http", "grpc"} {
		r := &receiver{reject: 2}
		url := map[string]func(*testing.T) string{"http": r.serveHTTP, "grpc": r.serveGRPC}[over](t)
		b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter = url, nil })
		b.deliver([]broker.Message{message("m", 0, nil)}, host.Result{}, model.Committed)
		if err := b.Flush(t.Context()); err != nil {
			t.Fatal(err)
		}
		if _, failed := b.Dropped(); failed != 2 || b.log.count("too old") != 1 {
			t.Errorf("%s: counted %d, want 2, with the collector's reason: %s", over, failed, b.log.String())
		}
	}
}

// servers are what may listen at the address that somebody wrote for a collector.
func servers(t *testing.T) map[string]string {
	r := &receiver{}
	secure := httptest.NewTLSServer(r)
	t.Cleanup(secure.Close)
	redis, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = redis.Close() })
	go func() {
		for {
			c, err := redis.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = c.Read(make([]byte, 1024))
				_, _ = c.Write([]byte("-ERR wrong number of arguments for 'get' command\r\n"))
				_ = c.Close()
			}()
		}
	}()
	unused, err := redistest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	host := func(url string) string { _, h, _ := strings.Cut(url, "://"); return h }
	return map[string]string{
		"http": host(r.serveHTTP(t)), "grpc": host(r.serveGRPC(t)), "https": host(secure.URL), "redis": redis.Addr().String(), "nothing": fmt.Sprint("127.0.0.1:", unused),
	}
}

// TestAWrongProtocolIsTold: who listens, and what to write instead.
func TestAWrongProtocolIsTold(t *testing.T) {
	at := servers(t)
	for _, c := range []struct{ said, there, want string }{
		{"http", "http", ""},
		{"grpc", "grpc", ""},
		{"https", "https", ""},
		{"http", "nothing", ""},
		{"grpc", "nothing", ""},
		{"http", "grpc", "speaks gRPC, not HTTP: use grpc://"},
		{"grpc", "http", "speaks HTTP, not gRPC: use http://"},
		{"https", "http", "speaks HTTP, not HTTP with TLS: use http://"},
		{"http", "https", "speaks HTTP with TLS, not HTTP: use https://"},
		{"grpcs", "grpc", "speaks gRPC, not gRPC with TLS: use grpc://"},
		{"grpc", "https", "speaks HTTP with TLS, not gRPC: use https://"},
		{"http", "redis", "is not a collector"},
		{"grpc", "redis", "is not a collector"},
	} {
		e, err := parseEndpoint(c.said + "://" + at[c.there])
		if err != nil {
			t.Fatal(err)
		}
		if got := e.advice(t.Context()); !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%s at a port of %s: got %q, want %q in it", c.said, c.there, got, c.want)
		}
	}
}

// TestTheFirstWarningHasTheAdvice goes the whole way, as three people wrote it wrongly.
func TestTheFirstWarningHasTheAdvice(t *testing.T) {
	t.Setenv("OTEL_EXPORTER_OTLP_TIMEOUT", "300") // how long gRPC tries
	at := servers(t)
	for _, c := range []struct{ said, there, want string }{
		{"http", "grpc", "use grpc://"}, {"grpc", "http", "use http://"}, {"http", "redis", "is not a collector"},
	} {
		b := setup(t, func(o *PipelineOptions) { o.OTLP, o.Exporter, o.SpansOnly = c.said+"://"+at[c.there], nil, true })
		b.deliver([]broker.Message{message("m", 0, nil)}, host.Result{}, model.Committed)
		if err := b.Shutdown(t.Context()); err != nil {
			t.Fatal(err)
		}
		first, _, _ := strings.Cut(b.log.String(), "\n")
		if !strings.Contains(first, "spans could not be exported") || !strings.Contains(first, c.want) {
			t.Errorf("%s at a port of %s: the first warning is %s, want %q in it", c.said, c.there, first, c.want)
		}
	}
}
