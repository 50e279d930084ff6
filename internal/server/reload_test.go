package server

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"parley/broker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

const validSecret = "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3"

// secretFile returns the path of a file with validSecret, and a function that replaces its content.
func secretFile(t *testing.T) (path string, write func(string)) {
	path = filepath.Join(t.TempDir(), "secret")
	write = func(value string) {
		if err := os.WriteFile(path, []byte(value), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(validSecret)
	return path, write
}

func TestReloadKeepsPushSecretsIfTheNewOnesAreUnusable(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ push, secret string }{
		"signing secret":  {`push: {url: "URL", signing_secrets: [S]}`, "short"},
		"weak master key": {`push: {url_property: url, signing_secrets: [S]}, capabilities: ["http:URL"]`, "c2hvcnQ="},
		"header":          {`push: {url: "URL", headers: {Authorization: "Bearer ${S}"}}`, "two\nlines"},
		"path":            {`push: {url: "URL/${S}"}`, "100%zz"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			path, write := secretFile(t)
			x := newPushRig(t, "queues: [{name: q}]\nplugins: [{name: p, queue: q, secrets: {S: 'file:"+path+"'}, "+c.push+"}]", func(string, http.Header) int { return 200 })
			write(c.secret)
			if err := x.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "plugin p") || x.logged("were reloaded") != 0 || x.logged("reload failed") != 1 {
				t.Fatalf("Reload returned %v", err)
			}
			x.send(1, x.messageOf("a"))
			redistest.Eventually(t, "a delivery with the old secret", func() bool { return x.called("a") == 1 })
			write(validSecret + "AAAA")
			if err := x.Reload(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}

func openEmbedded(t *testing.T, yaml string, handlers ...Handler) (*Server, error) {
	c, err := client.OpenEmbedded(t.Context(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	f, err := config.Parse("f.yaml", []byte("host: {api: {listen: '127.0.0.1:0'}}\n"+yaml))
	if err != nil {
		return nil, err
	}
	s, err := Open(t.Context(), Options{Client: c, Config: f, Handlers: handlers, Logger: slog.New(slog.DiscardHandler)})
	if err == nil {
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		t.Cleanup(func() { stop(); <-ended })
	}
	return s, err
}

// deliverSigned returns the status of a delivery to the hmac webhook h.
func deliverSigned(t *testing.T, s *Server, secret string) int {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte("{}"))
	req, _ := http.NewRequest("POST", s.APIURL()+"/hooks/h", strings.NewReader("{}"))
	req.Header.Set("X-Signature", hex.EncodeToString(mac.Sum(nil)))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode
}

func TestReloadReplacesWebhookSecrets(t *testing.T) {
	t.Parallel()
	path, write := secretFile(t)
	other, writeOther := secretFile(t)
	s, err := openEmbedded(t, "queues: [{name: q}]\nwebhooks:\n- {name: s, provider: standard-webhooks, queue: q, secret: 'file:"+other+"'}\n"+
		"- {name: h, provider: hmac, queue: q, secret: 'file:"+path+"'}")
	if err != nil {
		t.Fatal(err)
	}
	write("second")
	if err := s.Reload(t.Context()); err != nil || deliverSigned(t, s, "second") != 201 || deliverSigned(t, s, validSecret) != 401 {
		t.Fatalf("the new secret did not replace the old one: %v", err)
	}
	write("")
	if err := s.Reload(t.Context()); err == nil || deliverSigned(t, s, "second") != 201 {
		t.Errorf("an empty file must be reported, and leave the secret in use: %v", err)
	}
	write("third")
	writeOther("not base64!")
	if err := s.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "webhook s") || deliverSigned(t, s, "third") != 201 {
		t.Errorf("an invalid secret must be reported, and hold up no other webhook: %v", err)
	}
}

func TestReloadClosesBreakersAndEndsBackoffs(t *testing.T) {
	t.Parallel()
	var status atomic.Int64
	status.Store(429)
	x := newPushRig(t, "queues: [{name: q, fairness: {key: tenant}}]\nplugins: [{name: p, queue: q, max_queue_readers: 1, push: {url: \"URL\"}}]",
		func(_ string, h http.Header) int {
			h.Set("Retry-After", "3000")
			return int(status.Load())
		})
	x.send(3, x.messageOf("a"))
	redistest.Eventually(t, "the postponements", func() bool { return x.postponed() == 3 })
	status.Store(200)
	redistest.Eventually(t, "the queue to drain", func() bool { // a backoff is watched only just after it is counted
		return x.Reload(t.Context()) == nil && x.queue().Counts.Total == 0
	})
	redistest.Eventually(t, "the queue's events", func() bool {
		var types []string
		query := broker.EventQuery{Queues: []string{"q"}, Types: []string{"circuit_opened", "circuit_closed"}}
		err := inclient.Store(x.Client()).Events(t.Context(), query, func(e broker.Event) bool {
			types = append(types, e.Type)
			return true
		})
		return err == nil && slices.Equal(types, query.Types)
	})
}
