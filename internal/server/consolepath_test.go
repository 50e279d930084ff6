package server

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"parley/api"
	"parley/client"
	"parley/internal/config"
)

func TestTheConsoleWorksUnderAPathBehindAProxy(t *testing.T) {
	t.Parallel()
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, path := range []string{"parley", "https://ops.example/parley", "/v1/console", "/a/../b"} {
		if _, err := config.Parse("f.yaml", []byte("host: {console: {path: '"+path+"'}}")); err == nil || !strings.Contains(err.Error(), "f.yaml:1: path") {
			t.Errorf("%s: got %v", path, err)
		}
	}
	c, err := client.OpenEmbedded(t.Context(), client.Options{})
	ok(err)
	defer c.Close()
	f, err := config.Parse("f.yaml", []byte("host: {api: {listen: '127.0.0.1:0'}, console: {path: /ops/parley/, allowed_hosts: [ops.example]}}\nqueues: [{name: orders}]"))
	ok(err)
	s, err := Open(t.Context(), Options{Client: c, Config: f, Logger: slog.New(slog.DiscardHandler)})
	ok(err)
	ctx, stop := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	defer func() { stop(); ok(<-ended) }()
	upstream, err := url.Parse(s.APIURL())
	ok(err)

	for _, stripped := range []string{"", "/ops/parley"} {
		// Like nginx by default, it replaces the Host header.
		proxy := httptest.NewServer(http.StripPrefix(stripped, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(upstream) }}))
		defer proxy.Close()
		jar, _ := cookiejar.New(nil)
		browser := &http.Client{Jar: jar, Transport: &http.Transport{DialContext: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, proxy.Listener.Addr().String())
		}}}
		visit := func(status int, method, path, form, origin string) string {
			t.Helper()
			req, err := http.NewRequest(method, "http://ops.example"+path, strings.NewReader(form))
			ok(err)
			req.Header = http.Header{"Content-Type": {"application/x-www-form-urlencoded"}, "Origin": {origin}}
			resp, err := browser.Do(req)
			ok(err)
			defer resp.Body.Close()
			page, err := io.ReadAll(resp.Body)
			if ok(err); resp.StatusCode != status || !strings.HasPrefix(resp.Request.URL.Path, "/ops/parley/") {
				t.Fatalf("%s %s: got %d from %s: %.300s", method, path, resp.StatusCode, resp.Request.URL, page)
			}
			return string(page)
		}
		page := visit(200, "GET", strings.TrimPrefix(s.ConsoleLoginURL(api.Principal{Name: "operator", Role: api.RoleManage}), s.APIURL()), "", "")
		for _, link := range regexp.MustCompile(`(?:href|src)="(/[^"&]*)"`).FindAllStringSubmatch(page, -1) {
			visit(200, "GET", link[1], "", "")
		}
		form := "name=orders&body=a&csrf=" + regexp.MustCompile(`name="csrf" value="(\w+)"`).FindStringSubmatch(page)[1]
		visit(403, "POST", "/ops/parley/queue/send", form, "http://other.example")
		if page := visit(200, "POST", "/ops/parley/queue/send", form, "http://ops.example"); !strings.Contains(page, "Sent message") {
			t.Errorf("the send has no confirmation: %s", page)
		}
	}
}
