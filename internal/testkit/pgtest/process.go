package pgtest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"parley/internal/testkit/redistest"
)

// nobody is the user that servers run as when the tests run as root, which PostgreSQL refuses.
const nobody = 65534

type process struct {
	cmd    *exec.Cmd
	exited chan struct{}
}

// newDir returns a folder that the server's user can reach, unlike that of t.TempDir.
func newDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "parley-postgres-")
	if err == nil && os.Geteuid() == 0 {
		err = os.Chown(dir, nobody, nobody)
	}
	if err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	return dir
}

// reservePort returns a port below those of outgoing connections and of package redistest, and the function that releases it.
//
// A server binds its port late, and not at all while it is killed. A test that drew the same port would then use another test's
// server. So the UDP port of the same number is held as a lock, which all processes see and the kernel releases.
func reservePort(t testing.TB) (port int, release func()) {
	t.Helper()
	for range 100 {
		port = 7000 + rand.IntN(900)
		addr := "127.0.0.1:" + strconv.Itoa(port)
		lock, err := net.ListenPacket("udp", addr)
		if err != nil {
			continue
		}
		release = func() { _ = lock.Close() }
		if l, err := net.Listen("tcp", addr); err == nil && l.Close() == nil {
			return port, release
		}
		release()
	}
	t.Fatal("pgtest: found no free port")
	return 0, nil
}

func command(dir, program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir, cmd.SysProcAttr = dir, processAttributes()
	return cmd
}

// start runs a server, and waits until it answers at url.
func start(t testing.TB, dir, program string, args []string, url string) *process {
	t.Helper()
	p := &process{cmd: command(dir, program, args...), exited: make(chan struct{})}
	log, err := os.Create(filepath.Join(dir, "log"))
	if err == nil {
		defer func() { _ = log.Close() }()
		p.cmd.Stderr = log
		err = p.cmd.Start()
	}
	if err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	go func() {
		_ = p.cmd.Wait()
		close(p.exited)
	}()
	redistest.Eventually(t, program+" to answer", func() bool {
		select {
		case <-p.exited:
			said, _ := os.ReadFile(log.Name())
			t.Fatalf("pgtest: %s ended:\n%s", program, said)
		default:
		}
		conn, err := pgx.Connect(t.Context(), url)
		return err == nil && conn.Close(t.Context()) == nil
	})
	return p
}

func (p *process) stop(signal syscall.Signal) {
	_ = p.cmd.Process.Signal(signal)
	<-p.exited
}

// StartBouncer starts PgBouncer in transaction mode with two server connections, and returns the URL of d through it.
func (s *Server) StartBouncer(t testing.TB, d Database) string {
	t.Helper()
	return StartBouncerAt(t, s.Addr(), d, 2, "")
}

// StartBouncerAt is StartBouncer for any address and number of server connections. options are added to the database's entry.
func StartBouncerAt(t testing.TB, addr string, d Database, connections int, options string) string {
	t.Helper()
	_, serverPort, _ := net.SplitHostPort(addr)
	port, releasePort := reservePort(t)
	t.Cleanup(releasePort)
	dir := newDir(t)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	config := fmt.Sprintf(`[databases]
%s = host=127.0.0.1 port=%s user=%[1]s %[5]s
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %[3]d
unix_socket_dir =
auth_type = any
pool_mode = transaction
default_pool_size = %[4]d
server_login_retry = 1
`, d.Name, serverPort, port, connections, options)
	if err := os.WriteFile(filepath.Join(dir, "pgbouncer.ini"), []byte(config), 0o644); err != nil {
		t.Fatalf("pgtest: %v", err)
	}
	program := "/usr/sbin/pgbouncer"
	if _, err := os.Stat(program); err != nil {
		program = Program(t, "pgbouncer")
	}
	url := d.Via("127.0.0.1:" + strconv.Itoa(port))
	p := start(t, dir, program, []string{"pgbouncer.ini"}, url)
	t.Cleanup(func() { p.stop(syscall.SIGKILL) })
	return url
}
