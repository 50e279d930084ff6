package health

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"sync/atomic"
	"time"
)

// How long a client may take to ask, to read the answer, and to ask again on the same connection.
const (
	askTimeout    = 5 * time.Second
	answerTimeout = 30 * time.Second
	idleTimeout   = 2 * time.Minute
)

// Options say what a Server shows beside the probes.
type Options struct {
	// Version is what /version answers, as JSON.
	Version any
	// Log gets trouble with clients. nil: slog.Default().
	Log *slog.Logger
	// Profiles adds /debug/pprof/ for requests from this machine.
	Profiles bool
}

// Server answers probes. Methods are safe for concurrent use, and those of a nil Server do nothing: a host may have none.
type Server struct {
	state
	http    *http.Server
	addr    string
	metrics atomic.Pointer[http.Handler]
}

// Listen takes addr (host:port; without a host every network reaches it) and answers from now on that the host is not ready. The errors are those of net.Listen.
func Listen(addr string, o Options) (*Server, error) {
	l, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	s := &Server{addr: l.Addr().String()}
	o.Log = cmp.Or(o.Log, slog.Default())
	s.http = &http.Server{
		Handler: s.pages(o), ErrorLog: slog.NewLogLogger(o.Log.Handler(), slog.LevelWarn),
		ReadTimeout: askTimeout, WriteTimeout: answerTimeout, IdleTimeout: idleTimeout,
	}
	if o.Profiles {
		s.http.WriteTimeout = 0 // a profile takes as long as it was asked to
	}
	go func() { _ = s.http.Serve(l) }() // it ends with Close
	return s, nil
}

// Addr is the address that is listened on, with the port that was free when 0 was asked for.
func (s *Server) Addr() string { return s.addr }

// update changes the state under its lock, unless s is nil.
func (s *Server) update(change func()) {
	if s == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// Meet says that a condition holds from now on.
func (s *Server) Meet(c Condition) { s.update(func() { s.met[c] = true }) }

// MeetConnected says that the host is connected. From now on ping is asked whether Redis answers, at most once a second.
func (s *Server) MeetConnected(ping func(context.Context) error) {
	s.update(func() { s.met[Connected], s.ping = true, ping })
}

// WaitFor gives the one reason why the start cannot go on, until it is called with "".
func (s *Server) WaitFor(reason string) { s.update(func() { s.waitsFor = reason }) }

// Drain says that the host ends: it is not ready any more, and alive until it has.
func (s *Server) Drain() { s.update(func() { s.draining = true }) }

// ShowMetrics puts a page at /metrics.
func (s *Server) ShowMetrics(page http.Handler) {
	if s != nil {
		s.metrics.Store(&page)
	}
}

// Close ends all connections.
func (s *Server) Close() {
	if s != nil {
		_ = s.http.Close()
	}
}

// pages are all that the server answers.
func (s *Server) pages(o Options) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { answer(w, http.StatusOK, "alive") })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		if missing := s.missing(r.Context()); missing != "" {
			answer(w, http.StatusServiceUnavailable, "not ready: "+missing)
			return
		}
		answer(w, http.StatusOK, "ready")
	})
	mux.HandleFunc("GET /version", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(o.Version) // the client is gone
	})
	mux.HandleFunc("GET /metrics", func(w http.ResponseWriter, r *http.Request) {
		if page := s.metrics.Load(); page != nil {
			(*page).ServeHTTP(w, r)
			return
		}
		answer(w, http.StatusServiceUnavailable, "no metrics yet: the host is starting")
	})
	if o.Profiles { // but for the command line, which may hold a password
		mux.Handle("/debug/pprof/", local(http.HandlerFunc(pprof.Index)))
		mux.Handle("/debug/pprof/profile", local(http.HandlerFunc(pprof.Profile)))
		mux.Handle("/debug/pprof/symbol", local(http.HandlerFunc(pprof.Symbol)))
		mux.Handle("/debug/pprof/trace", local(http.HandlerFunc(pprof.Trace)))
	}
	return mux
}

// answer writes one line that nobody may keep.
func answer(w http.ResponseWriter, status int, line string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = io.WriteString(w, line+"\n") // the client is gone
}

// local answers only who asks from this machine, and for himself: what a proxy here hands on may come from anywhere.
func local(page http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host, _, _ := net.SplitHostPort(r.RemoteAddr)
		if ip := net.ParseIP(host); ip == nil || !ip.IsLoopback() || r.Header.Get("X-Forwarded-For") != "" || r.Header.Get("Forwarded") != "" {
			answer(w, http.StatusForbidden, "profiles are served only to clients on this machine")
			return
		}
		page.ServeHTTP(w, r)
	})
}
