//go:build sdks

package sdks

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// TestHTTP: a call, an outage, a rejection, a missing grant and a postponement have the same outcome in every language.
func TestHTTP(t *testing.T) {
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("A-Kind", "receipt")
		switch r.URL.Path {
		case "/down":
			w.WriteHeader(http.StatusServiceUnavailable)
		case "/bad":
			w.WriteHeader(http.StatusBadRequest)
		case "/drop":
			panic(http.ErrAbortHandler)
		}
		_, _ = fmt.Fprintf(w, "%s %s %d %s", r.Method, body, len(r.Header.Get("Idempotency-Key")), strings.Repeat("x", 5000))
	}))
	t.Cleanup(api.Close)
	each(t, func(t *testing.T, l *language, wasm []byte) {
		if l.command {
			return
		}
		client := outbound.NewClient(outbound.Options{NoBreaker: true})
		t.Cleanup(client.Close)
		p := load(t, wasm, guest.Options{HTTP: client, Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(api.URL)}})
		answer := broker.Outgoing{Type: "receipt", Body: []byte("POST ping 36 " + strings.Repeat("x", 5000))}
		want(t, run(t, p, plain("call", api.URL)), model.Effect{Kind: model.EffectSendTo, Queue: "own", Message: answer})

		for _, c := range []struct {
			verb, url    string
			verdict      model.Verdict
			reason, text string
		}{
			{"call", api.URL + "/down", model.VerdictPostpone, model.ReasonRemoteUnavailable, "503"},
			{"call", api.URL + "/drop", model.VerdictPostpone, model.ReasonRemoteUnavailable, ""},
			{"call", api.URL + "/bad", model.VerdictRollback, model.ReasonHandlerError, ""},
			{"call", "https://api.example.invalid/", model.VerdictRollback, model.ReasonCapabilityDenied, "http:https://api.example.invalid"},
			{"postpone", "", model.VerdictPostpone, model.ReasonRemoteUnavailable, "postponed"},
		} {
			s := run(t, p, plain(c.verb, c.url)).Settlement
			if s.Verdict != c.verdict || s.FailReason != c.reason || !strings.Contains(s.FailText, c.text) {
				t.Errorf("%s %s: got verdict %d, %q, %q, want %d, %q, %q", c.verb, c.url, s.Verdict, s.FailReason, s.FailText, c.verdict, c.reason, c.text)
			}
			if c.verb == "postpone" && s.Pause != 1500*time.Millisecond {
				t.Errorf("the pause is %v", s.Pause)
			}
		}
	})
}
