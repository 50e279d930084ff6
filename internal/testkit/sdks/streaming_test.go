//go:build sdks

package sdks

import (
	"compress/gzip"
	"io"
	"net/http"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/outbound"
	"parley/internal/testkit/redistest"
)

// writeStream sends a first chunk, and goes on as the last segment of the path says.
func writeStream(w http.ResponseWriter, r *http.Request) {
	kind, body, flush := path.Base(r.URL.Path), io.Writer(w), func() error { return nil }
	switch kind {
	case "gzip", "bomb":
		w.Header().Set("Content-Encoding", "gzip")
		compressor := gzip.NewWriter(w)
		defer compressor.Close()
		body, flush = compressor, compressor.Flush
	case "unavailable":
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	send := func(text string, pause time.Duration) {
		_, _ = io.WriteString(body, text)
		_ = flush()
		w.(http.Flusher).Flush()
		select {
		case <-time.After(pause):
		case <-r.Context().Done():
		}
	}
	send("first", 100*time.Millisecond)
	switch kind {
	case "slow":
		send(" \xc3", 50*time.Millisecond)
		send("\xa9", 0)
	case "large":
		for range 20 {
			send(strings.Repeat("0123456789", 1000), 0)
		}
	case "bomb":
		send(strings.Repeat("x", 5<<20), 0)
	case "tokens":
		for range 16_000 {
			send("data: "+strings.Repeat("x", 292)+"\n\n", 0)
		}
	case "huge": // more than the plugin's memory
		for range 80 {
			send(strings.Repeat("x", 1<<20), 0)
		}
	case "broken":
		panic(http.ErrAbortHandler)
	default:
		<-r.Context().Done()
	}
}

func TestResponsesStreamIntoGoAndTypeScript(t *testing.T) {
	t.Parallel()
	for _, language := range []string{"go", "typescript"} {
		t.Run(language, func(t *testing.T) {
			var open atomic.Int64
			p, api := loadCaller(t, "testdata/streaming/"+language, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				open.Add(1)
				defer open.Add(-1)
				writeStream(w, r)
			}), guest.Options{Limits: guest.Limits{Memory: 64 << 20, Time: time.Minute, HTTP: outbound.Limits{Time: time.Minute}}})
			const postponed, failed = model.ReasonRemoteUnavailable, model.ReasonHandlerError
			for _, c := range []struct{ verb, path, reason, text, spanError string }{
				{"first", "endless", "", "first", ""},
				{"first", "gzip", "", "first", ""},
				{"all", "slow", "", "first é", ""},
				{"all", "large", "", "first" + strings.Repeat("0123456789", 20_000), ""},
				{"all", "broken", postponed, "unexpected EOF", "no_response"},
				{"count", "bomb", "", "5242885", ""},
				{"count", "tokens", "", "4800005", ""},
				{"count", "huge", "", "83886085", ""},
				{"timeout", "endless", postponed, "the handler cancelled the call", "canceled"},
				{"reject", "endless", failed, "first", ""},
				{"reject", "unavailable", postponed, "503", ""},
				{"ignore", "endless", "", "ignored", ""},
				{"late", "slow", "", strings.Repeat("first é", 20), ""},
				{"keep", "endless", "", "kept", ""},
				{"resume", "slow", failed, "when its attempt", ""},
			} {
				t.Run(c.verb+" "+c.path, func(t *testing.T) {
					r := run(t, p, plain(c.verb, api+"/"+c.path))
					if s := r.Settlement; c.reason == "" {
						wantSent(t, r, c.text)
					} else if s.FailReason != c.reason || !strings.Contains(s.FailText, c.text) {
						t.Errorf("got %s: %s", s.FailReason, s.FailText)
					}
					for _, span := range r.Calls {
						if span.ErrorType != c.spanError || c.spanError == "" && span.Status == 0 {
							t.Errorf("a span has the status %d and the error %q", span.Status, span.ErrorType)
						}
					}
					redistest.Eventually(t, "all calls to end", func() bool { return open.Load() == 0 })
				})
			}
		})
	}
}

func TestAnExplicitResponseLimitBoundsAWholeStream(t *testing.T) {
	t.Parallel()
	limits := guest.Limits{Time: time.Minute, HTTP: outbound.Limits{Time: time.Minute, Response: outbound.DefaultLimits.Response}}
	p, api := loadCaller(t, "testdata/streaming/typescript", http.HandlerFunc(writeStream), guest.Options{Limits: limits})
	r := run(t, p, plain("count", api+"/bomb"))
	if s := r.Settlement; s.FailReason != model.ReasonHandlerError || !strings.Contains(s.FailText, "limits.http_response") || r.Calls[0].ErrorType != "too_large" {
		t.Errorf("got %s: %s, and the spans %v", s.FailReason, s.FailText, r.Calls)
	}
}
