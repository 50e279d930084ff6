package server

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"strings"
	"testing"

	"parley/api"
	"parley/client"
	"parley/internal/config"
)

func TestTheConsoleSharesTheAPIListener(t *testing.T) {
	open := func(console string) (*Server, error) {
		c, err := client.OpenEmbedded(t.Context(), client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		f, err := config.Parse("f.yaml", []byte("host: {api: {listen: '127.0.0.1:0'}, console: "+console+"}\nqueues: [{name: orders}]\n"))
		if err != nil {
			t.Fatal(err)
		}
		return Open(t.Context(), Options{Client: c, Config: f, Logger: slog.New(slog.DiscardHandler)})
	}
	if _, err := open("{trace_url: 'http://jaeger/trace/'}"); err == nil || !strings.Contains(err.Error(), "f.yaml") || !strings.Contains(err.Error(), "{trace_id}") {
		t.Errorf("a trace URL without its placeholder: %v", err)
	}
	for console, want := range map[string]int{"{}": http.StatusOK, "{enabled: off}": http.StatusNotFound} {
		s, err := open(console)
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.Run(ctx) }()
		link := s.ConsoleLoginURL(api.Principal{Name: "operator", Role: api.RoleRead})
		if link == "" {
			link = s.APIURL()
		}
		jar, _ := cookiejar.New(nil)
		resp, err := (&http.Client{Jar: jar}).Get(link)
		if err != nil {
			t.Fatal(err)
		}
		page, _ := io.ReadAll(resp.Body)
		_ = resp.Body.Close()
		if resp.StatusCode != want || strings.Contains(string(page), "orders") != (want == http.StatusOK) {
			t.Errorf("console: %s answers %d: %.200s", console, resp.StatusCode, page)
		}
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
	}
}
