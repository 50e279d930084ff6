package redistest

import (
	"errors"
	"fmt"
	"net/url"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
)

// startTimeout is how long a server may take until it answers. A start takes
// under 0.1 s; the rest is room for a machine that compiles at the same time.
const startTimeout = 20 * time.Second

// BinaryVariable names the environment variable that says which server to run
// instead of the redis-server on PATH, for instance a valkey-server.
const BinaryVariable = "PARLEY_TEST_REDIS_SERVER"

var (
	errPortTaken = errors.New("port is taken")
	errNoBinary  = errors.New("no redis-server on PATH: install it (Debian: apt-get install redis-server, or make tools) or name one in " + BinaryVariable)
)

// Server is a running redis-server. Its methods are safe for concurrent use.
type Server struct{ proc *process }

// Start runs a server for the rest of the test and stops it at its end. Its
// files are in a folder that the test removes.
func Start(t testing.TB, opts ...Option) *Server {
	t.Helper()
	s, err := newServer(t.TempDir(), opts)
	if err != nil {
		t.Fatalf("redistest: %v", err)
	}
	t.Cleanup(s.proc.stop)
	return s
}

// newServer starts a server on a free port.
func newServer(dir string, opts []Option) (*Server, error) {
	p := &process{opts: newOptions(opts), dir: dir, log: &tail{}}
	for range 20 {
		port, err := FreePort()
		if err != nil {
			return nil, err
		}
		p.port = port
		if p.opts.tls != nil {
			if p.opts.tls.port, err = FreePort(); err != nil {
				return nil, err
			}
		}
		if err = p.start(); !errors.Is(err, errPortTaken) {
			return &Server{p}, err
		}
	}
	return nil, fmt.Errorf("found no free port: %w", errPortTaken)
}

// Addr is the server's host:port; it stays the same over a restart.
func (s *Server) Addr() string { return s.proc.addr() }

// URL is the server's redis:// address, with the password if it asks for one.
func (s *Server) URL() string {
	u := url.URL{Scheme: "redis", Host: s.Addr()}
	if s.proc.opts.password != "" {
		u.User = url.UserPassword("", s.proc.opts.password)
	}
	return u.String()
}

// Dir is the folder of the server's files.
func (s *Server) Dir() string {
	s.proc.mu.Lock()
	defer s.proc.mu.Unlock()
	return s.proc.dir
}

// Pid is the process id of the running server, or of the last one that ran.
func (s *Server) Pid() int {
	s.proc.mu.Lock()
	defer s.proc.mu.Unlock()
	return s.proc.cmd.Process.Pid
}

// Log is the end of what the server wrote, for a failure message.
func (s *Server) Log() string { return s.proc.log.String() }

// Client connects to the server and closes with the test. It never retries a
// command, so a test sees every failure.
func (s *Server) Client(t testing.TB) Client {
	t.Helper()
	c := redis.NewClient(clientOptions(s.Addr(), s.proc.opts.password))
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// Kill ends the server at once, as kill -9 does, and returns when it is gone.
// Without [Persistent], what it held is lost.
func (s *Server) Kill(t testing.TB) {
	t.Helper()
	s.proc.stop()
}

// Restart kills the server if it runs and starts it on the same port with the
// same settings and folder.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	s.proc.stop()
	deadline := time.Now().Add(startTimeout)
	for {
		err := s.proc.start()
		if err == nil {
			return
		}
		if !errors.Is(err, errPortTaken) || time.Now().After(deadline) {
			t.Fatalf("redistest: restart: %v", err)
		}
	}
}

// Pause stops the process as SIGSTOP does: connections stay open and nothing is
// answered until [Server.Resume].
func (s *Server) Pause(t testing.TB) { s.signal(t, syscall.SIGSTOP) }

// Resume lets a paused server go on.
func (s *Server) Resume(t testing.TB) { s.signal(t, syscall.SIGCONT) }

func (s *Server) signal(t testing.TB, sig syscall.Signal) {
	t.Helper()
	s.proc.mu.Lock()
	defer s.proc.mu.Unlock()
	if err := s.proc.cmd.Process.Signal(sig); err != nil {
		t.Fatalf("redistest: %v to redis-server: %v", sig, err)
	}
}
