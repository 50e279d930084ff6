package registry

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/plugin/signature"
)

// TestAStorageAddressIsNoSecretInErrors: registries send pulls on to a storage, at an address that lets whoever has it read the module.
func TestAStorageAddressIsNoSecretInErrors(t *testing.T) {
	s := serve(t)
	module := []byte("\x00asm")
	s.push("shop/orders:1", module)
	answers := map[string]func(w http.ResponseWriter){
		"refused":   func(w http.ResponseWriter) { w.WriteHeader(http.StatusForbidden) },
		"not there": func(w http.ResponseWriter) { w.WriteHeader(http.StatusBadRequest) },
		"longer":    func(w http.ResponseWriter) { _, _ = fmt.Fprint(w, "something longer") },
		"closed":    nil,
	}
	for name, answer := range answers {
		storage := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { answer(w) }))
		defer storage.Close()
		if answer == nil {
			storage.Close()
		}
		s.lie = func(w http.ResponseWriter, r *http.Request, honest http.Handler) {
			if strings.HasSuffix(r.URL.Path, "/blobs/"+signature.DigestOf(module)) {
				http.Redirect(w, r, storage.URL+"/bucket/blob?X-Amz-Signature=sesame&x=1", http.StatusTemporaryRedirect)
				return
			}
			honest.ServeHTTP(w, r)
		}
		_, err := Client{}.Pull(t.Context(), s.ref("shop/orders:1"))
		named := err != nil && (name == "refused" || strings.Contains(err.Error(), storage.URL+"/bucket/blob?…"))
		if !named || strings.Contains(err.Error(), "sesame") {
			t.Errorf("%s: got %v, want the address without its signature", name, err)
		}
	}
}

// TestALineThatBreaks is no fault of the artifact: a host then starts with what it has pulled before.
func TestALineThatBreaks(t *testing.T) {
	s := serve(t)
	module := bytes.Repeat([]byte("\x00asm"), 1000)
	s.push("shop/orders:1", module)
	for linger, want := range map[int]string{-1: "unexpected EOF", 0: "connection reset"} {
		s.lie = func(w http.ResponseWriter, r *http.Request, honest http.Handler) {
			if !strings.HasSuffix(r.URL.Path, "/blobs/"+signature.DigestOf(module)) {
				honest.ServeHTTP(w, r)
				return
			}
			conn, _, err := http.NewResponseController(w).Hijack()
			if err != nil {
				t.Error(err)
				return
			}
			_, _ = fmt.Fprintf(conn, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n%s", len(module), module[:100])
			_ = conn.(*net.TCPConn).SetLinger(linger)
			_ = conn.Close()
		}
		_, err := Client{}.Pull(t.Context(), s.ref("shop/orders:1"))
		if err == nil || errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), "sent less than the blob") || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

// TestARegistryThatHangs keeps no host from its start: it goes on with what it has pulled before.
func TestARegistryThatHangs(t *testing.T) {
	s := serve(t)
	s.lie = func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() }
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	_, err := Client{Answer: 50 * time.Millisecond}.Pull(ctx, s.ref("shop/orders:1"))
	if err == nil || errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), "the manifest of 1 did not come in time: ") || ctx.Err() != nil {
		t.Errorf("got %v, %v", err, ctx.Err())
	}
}
