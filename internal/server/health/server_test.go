package health

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/internal/testkit/tier"
)

// get is what a server answers, and with which status.
func get(t *testing.T, s *Server, path string) (int, string) {
	t.Helper()
	res, err := http.Get("http://" + s.Addr() + path)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		t.Fatal(err)
	}
	return res.StatusCode, string(body)
}

func listen(t *testing.T, o Options) *Server {
	t.Helper()
	s, err := Listen("127.0.0.1:0", o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(s.Close)
	return s
}

// TestReadySaysWhatIsMissing from the first moment to the drain.
func TestReadySaysWhatIsMissing(t *testing.T) {
	s := listen(t, Options{})
	want := func(status int, line string) {
		t.Helper()
		if got, body := get(t, s, "/readyz"); got != status || body != line+"\n" {
			t.Errorf("got %d %q, want %d %q", got, body, status, line)
		}
		if got, body := get(t, s, "/livez"); got != 200 || body != "alive\n" {
			t.Errorf("it is not alive: %d %q", got, body)
		}
	}
	want(503, "not ready: not connected to Redis; the config file is not applied yet; not all plugins are compiled")
	s.MeetConnected(func(context.Context) error { return nil })
	want(503, "not ready: the config file is not applied yet; not all plugins are compiled")
	s.Meet(Applied)
	want(503, "not ready: not all plugins are compiled")
	s.Meet(Compiled)
	want(200, "ready")
	s.Drain()
	want(503, "not ready: draining for shutdown")
}

// TestRedisIsAskedOnceASecond however often somebody probes, and its silence makes the host not ready until it answers again.
func TestRedisIsAskedOnceASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Server
		var asked atomic.Int64
		var away atomic.Bool
		s.MeetConnected(func(ctx context.Context) error {
			asked.Add(1)
			if away.Load() {
				<-ctx.Done()
				return errors.New("no answer")
			}
			return nil
		})
		s.Meet(Applied)
		s.Meet(Compiled)
		probe := func(want string) {
			t.Helper()
			for range 50 {
				if got := s.missing(t.Context()); got != want {
					t.Fatalf("got %q, want %q", got, want)
				}
			}
		}
		probe("")
		away.Store(true)
		time.Sleep(pingGood)
		probe("Redis does not answer")
		away.Store(false)
		time.Sleep(pingGood)
		probe("")
		if n := asked.Load(); n != 3 {
			t.Errorf("Redis was asked %d times, want 3", n)
		}
	})
}

func TestPages(t *testing.T) {
	tier.NoRace(t)
	s := listen(t, Options{Version: map[string]string{"version": "v1"}})
	if status, body := get(t, s, "/version"); status != 200 || body != `{"version":"v1"}`+"\n" {
		t.Errorf("/version: %d %q", status, body)
	}
	if status, _ := get(t, s, "/metrics"); status != 503 {
		t.Errorf("/metrics of a host that starts: %d", status)
	}
	s.ShowMetrics(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "up 1\n") }))
	if status, body := get(t, s, "/metrics"); status != 200 || body != "up 1\n" {
		t.Errorf("/metrics: %d %q", status, body)
	}
	if status, _ := get(t, s, "/debug/pprof/"); status != 404 {
		t.Errorf("profiles that nobody asked for: %d", status)
	}
}

// TestProfilesAreForThisMachine: not for others, nor for what a proxy here hands on; and none shows the command line, which may hold a password.
func TestProfilesAreForThisMachine(t *testing.T) {
	s := listen(t, Options{Profiles: true})
	if status, body := get(t, s, "/debug/pprof/goroutine?debug=1"); status != 200 || !strings.Contains(body, "goroutine profile") {
		t.Errorf("from this machine: %d %q", status, body)
	}
	if status, body := get(t, s, "/debug/pprof/cmdline"); status != 404 {
		t.Errorf("the command line: %d %q", status, body)
	}
	for _, tc := range []struct{ from, header string }{{"192.0.2.7:1234", ""}, {"127.0.0.1:1234", "X-Forwarded-For"}, {"[::1]:1234", "Forwarded"}, {"", ""}} {
		r := httptest.NewRequest(http.MethodGet, "/debug/pprof/goroutine", nil)
		if r.RemoteAddr = tc.from; tc.header != "" {
			r.Header.Set(tc.header, "192.0.2.7")
		}
		w := httptest.NewRecorder()
		s.http.Handler.ServeHTTP(w, r)
		if w.Code != http.StatusForbidden {
			t.Errorf("from %q with %q: %d", tc.from, tc.header, w.Code)
		}
	}
}

// TestAHostWithoutPagesNeedsNoIf: it tells nobody how it is.
func TestAHostWithoutPagesNeedsNoIf(t *testing.T) {
	var s *Server
	for name, call := range map[string]func(){
		"Meet":          func() { s.Meet(Applied) },
		"MeetConnected": func() { s.MeetConnected(nil) },
		"ShowMetrics":   func() { s.ShowMetrics(nil) },
		"Drain":         s.Drain,
		"Close":         s.Close,
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if cause := recover(); cause != nil {
					t.Errorf("a nil Server must ignore the call, but it panicked: %v", cause)
				}
			}()
			call()
		})
	}
}
