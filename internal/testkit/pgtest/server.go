// Package pgtest starts private PostgreSQL and PgBouncer servers on loopback, for tests. It needs Linux. A missing program fails the test.
package pgtest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"parley/internal/testkit/redistest"
)

// Server is a PostgreSQL server whose superuser postgres needs no password.
type Server struct {
	dir         string
	port        int
	releasePort func()
	settings    []string
	process     *process
	databases   atomic.Int32
}

// Start starts a server for one test. settings such as "fsync=on" override the defaults, which favour speed.
func Start(t testing.TB, settings ...string) *Server {
	t.Helper()
	s := &Server{}
	t.Cleanup(s.remove)
	s.create(t, settings)
	return s
}

var shared struct {
	once   sync.Once
	server Server
}

// Shared returns the server of this test binary. Call StopShared at the end of TestMain.
func Shared(t testing.TB) *Server {
	t.Helper()
	shared.once.Do(func() { shared.server.create(t, nil) })
	if shared.server.process == nil {
		t.Fatal("pgtest: the shared server did not start; see the first failure")
	}
	return &shared.server
}

// StopShared stops the shared server, if there is one, and removes its files.
func StopShared() { shared.server.remove() }

func (s *Server) create(t testing.TB, settings []string) {
	t.Helper()
	s.port, s.releasePort = reservePort(t)
	s.dir = newDir(t)
	s.settings = append([]string{
		"listen_addresses=127.0.0.1", "unix_socket_directories=", "fsync=off", "max_connections=200", "shared_buffers=64MB",
		"dynamic_shared_memory_type=mmap", "port=" + strconv.Itoa(s.port),
	}, settings...)
	initdb := command(s.dir, Program(t, "initdb"), "--no-sync", "--auth=trust", "--username=postgres", "--encoding=UTF8", "--locale=C", "data")
	if out, err := initdb.CombinedOutput(); err != nil {
		t.Fatalf("pgtest: initdb: %v\n%s", err, out)
	}
	s.Restart(t)
}

// Program returns the path of a program of the newest installed PostgreSQL. Debian keeps them off PATH.
func Program(t testing.TB, name string) string {
	t.Helper()
	folders := cmp.Or(os.Getenv("PARLEY_TEST_POSTGRES"), "/usr/lib/postgresql/*/bin")
	if found, _ := filepath.Glob(filepath.Join(folders, name)); len(found) > 0 {
		return found[len(found)-1]
	}
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("pgtest: %v; run .ci/tools postgresql pgbouncer", err)
	}
	return path
}

// Restart starts a server that was killed, and waits for its recovery.
func (s *Server) Restart(t testing.TB) {
	t.Helper()
	args := []string{"-D", "data"}
	for _, setting := range s.settings {
		args = append(args, "-c", setting)
	}
	s.process = start(t, s.dir, Program(t, "postgres"), args, s.URL("postgres", "postgres"))
}

// Kill ends all processes of the server with SIGKILL.
func (s *Server) Kill(t testing.TB) {
	t.Helper()
	pid := s.process.cmd.Process.Pid
	freeze(s.process.cmd.Process) // so that it neither forks nor reaps while its children are listed
	children := childrenOf(pid)
	for _, child := range children {
		_ = child.Kill()
	}
	s.process.stop(syscall.SIGKILL)
	redistest.Eventually(t, "the processes of PostgreSQL to end", func() bool {
		for _, child := range children {
			if state, _ := stateOf(child.Pid); state != "" && state != "Z" {
				return false
			}
		}
		return true
	})
}

// CPU returns the CPU time of the server's live processes. It needs Linux.
func (s *Server) CPU() (used time.Duration) {
	for _, p := range append(childrenOf(s.process.cmd.Process.Pid), s.process.cmd.Process) {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/schedstat", p.Pid))
		var running time.Duration
		_, _ = fmt.Sscan(string(stat), &running) // 0 if it has just ended
		used += running
	}
	return used
}

// childrenOf finds processes by their parent, because each backend has its own process group.
func childrenOf(parent int) (children []*os.Process) {
	entries, _ := os.ReadDir("/proc")
	for _, entry := range entries {
		pid, _ := strconv.Atoi(entry.Name())
		if _, itsParent := stateOf(pid); itsParent == parent {
			if child, err := os.FindProcess(pid); err == nil {
				children = append(children, child)
			}
		}
	}
	return children
}

func stateOf(pid int) (state string, parent int) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	_, _ = fmt.Sscan(string(stat[strings.LastIndexByte(string(stat), ')')+1:]), &state, &parent)
	return state, parent
}

func (s *Server) remove() {
	if s.process != nil {
		s.process.stop(syscall.SIGQUIT)
	}
	if s.releasePort != nil {
		s.releasePort()
	}
	_ = os.RemoveAll(s.dir)
}

// Addr returns the server's host and port.
func (s *Server) Addr() string { return "127.0.0.1:" + strconv.Itoa(s.port) }

// URL returns the URL of a database for a role.
func (s *Server) URL(role, database string) string { return urlOf(s.Addr(), role, database) }

func urlOf(addr, role, database string) string {
	return fmt.Sprintf("postgres://%s@%s/%s?sslmode=disable", role, addr, database)
}

// Database is an empty database, with a role of the same name that may create tables in it and has no other privilege.
type Database struct {
	Name     string
	URL      string // for that role
	OwnerURL string // for the superuser
}

// NewDatabase creates a Database, and runs the statements of setup as its role.
func (s *Server) NewDatabase(t testing.TB, setup string) Database {
	t.Helper()
	name := fmt.Sprintf("app%d", s.databases.Add(1))
	Exec(t, s.URL("postgres", "postgres"), "CREATE ROLE "+name+" LOGIN")
	Exec(t, s.URL("postgres", "postgres"), "CREATE DATABASE "+name)
	d := Database{Name: name, URL: s.URL(name, name), OwnerURL: s.URL("postgres", name)}
	Exec(t, d.OwnerURL, "GRANT CREATE ON SCHEMA public TO "+name)
	Exec(t, d.URL, setup)
	return d
}

// Via returns URL with the address of a proxy or pooler.
func (d Database) Via(addr string) string { return urlOf(addr, d.Name, d.Name) }

// Connect returns a connection that lasts until the test ends.
func Connect(t testing.TB, url string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

// Exec runs statements on a new connection, and returns the rows of the last as text: values joined by "|", rows by " ".
func Exec(t testing.TB, url, statements string) string {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), url)
	if err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	defer func() { _ = conn.Close(t.Context()) }()
	results, err := conn.PgConn().Exec(t.Context(), statements).ReadAll()
	if err != nil {
		t.Fatalf("pgtest: %s: %v", statements, err)
	}
	var rows []string
	for i := 0; len(results) > 0 && i < len(results[len(results)-1].Rows); i++ {
		var values []string
		for _, value := range results[len(results)-1].Rows[i] {
			values = append(values, string(value))
		}
		rows = append(rows, strings.Join(values, "|"))
	}
	return strings.Join(rows, " ")
}
