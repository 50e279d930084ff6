package vendortest

import (
	"context"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

// anyEffect is a broker that accepts every effect.
type anyEffect struct{}

func (anyEffect) NewHandle(string) (string, error)                              { return "", broker.ErrNotAvailable }
func (anyEffect) CheckEffect(context.Context, *model.Unit, *model.Effect) error { return nil }

func buildPlugin(t *testing.T) []byte {
	out := filepath.Join(t.TempDir(), "plugin.wasm")
	build := exec.CommandContext(t.Context(), "go", "build", "-buildmode=c-shared", "-o", out, "./plugin")
	build.Env = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm")
	if text, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, text)
	}
	wasm, err := os.ReadFile(out)
	if err != nil {
		t.Fatal(err)
	}
	return wasm
}

func TestStripeAndGitHubClientsWorkOverTLS(t *testing.T) {
	var down atomic.Bool
	keys := make(chan string, 2)
	mux := http.NewServeMux()
	mux.HandleFunc("POST /v1/customers", func(w http.ResponseWriter, r *http.Request) {
		keys <- r.Header.Get("Idempotency-Key")
		if r.Header.Get("Authorization") != "Bearer sk_test_key" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_ = json.NewEncoder(w).Encode(map[string]string{"id": "cus_1", "object": "customer", "email": r.FormValue("email")})
	})
	mux.HandleFunc("POST /repos/acme/shop/issues", func(w http.ResponseWriter, r *http.Request) {
		issue := map[string]any{"number": 7}
		if err := json.NewDecoder(r.Body).Decode(&issue); err != nil || r.Header.Get("Authorization") != "Bearer token" {
			w.WriteHeader(http.StatusBadRequest)
		} else if down.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_ = json.NewEncoder(w).Encode(issue)
	})
	api := httptest.NewTLSServer(mux)
	defer api.Close()
	roots := x509.NewCertPool()
	roots.AddCert(api.Certificate())
	client := outbound.NewClient(outbound.Options{Network: &outbound.Network{RootCAs: roots}})
	defer client.Close()
	plugin, err := guest.Load(t.Context(), buildPlugin(t), guest.Options{
		Name: "vendors", HTTP: client, Config: map[string]string{"api": api.URL},
		Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(api.URL)},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer plugin.Close(context.Background())
	attempt := func() model.Settlement {
		unit := &model.Unit{ID: 1, Messages: []broker.Message{{SequenceNumber: 1, Kind: broker.KindApp, Body: []byte("a+b@example.com")}}}
		return plugin.Run(t.Context(), &host.Invocation{Queue: "in", Unit: unit, Attempt: 1, Now: time.Now, Effects: anyEffect{}}).Settlement
	}

	down.Store(true)
	if s := attempt(); s.Verdict != model.VerdictPostpone {
		t.Fatalf("during an outage: %+v, want a postponement", s)
	}
	down.Store(false)
	s := attempt()
	if s.Verdict != model.VerdictCommit || len(s.Effects) != 1 || string(s.Effects[0].Message.Body) != "a+b@example.com 7 Welcome cus_1" {
		t.Fatalf("after the outage: %+v", s)
	}
	if first, second := <-keys, <-keys; first == "" || first != second {
		t.Errorf("Stripe got the idempotency keys %q and %q", first, second)
	}
}
