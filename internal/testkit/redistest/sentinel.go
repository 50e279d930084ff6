package redistest

import (
	"crypto/rand"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/redis/go-redis/v9"
)

// Sentinel is a Redis Sentinel that decides alone when the replica of a master takes over.
type Sentinel struct {
	*Server
	master string // its name
	client *redis.SentinelClient
}

// StartSentinel runs one that watches master, over TLS when that has it, for the rest of the test, and returns when it knows a replica that could take over.
func StartSentinel(t testing.TB, master *Server, opts ...Option) *Sentinel {
	t.Helper()
	name := "main-" + rand.Text() // Sentinels that meet on a port that was used before believe what they say of the same name
	server := Start(t, append([]Option{
		func(o *options) { o.sentinel = true },
		Config(fmt.Sprintf("sentinel monitor %s 127.0.0.1 %d 1", name, master.peerPort())),
		Config("sentinel failover-timeout " + name + " 3000"), // an attempt that fails is made again after twice that
	}, opts...)...)
	s := &Sentinel{Server: server, master: name, client: redis.NewSentinelClient(clientOptions(server.Addr(), server.proc.opts.password))}
	t.Cleanup(func() {
		_ = s.client.Close()
		if t.Failed() {
			t.Logf("the Sentinel said:\n%s", s.Log())
		}
	})
	// On a busy machine it believes that its clock is wrong, and would do nothing for 30 s.
	s.do(t, "SENTINEL", "DEBUG", "TILT-PERIOD", 1000)
	Eventually(t, "the Sentinel knows a replica", func() bool {
		known, err := s.client.Replicas(t.Context(), s.master).Result()
		return err == nil && len(known) > 0 && known[0]["master-link-status"] == "ok"
	})
	return s
}

// URL names the Sentinel and its master, in the form of Parley.
func (s *Sentinel) URL() string { return "redis-sentinel://" + s.Addr() + "/" + s.master }

// TLSURL is the same over TLS.
func (s *Sentinel) TLSURL() string { return "rediss-sentinel://" + s.TLSAddr() + "/" + s.master }

// Failover has the replica take over though the master is well, as for maintenance. Await waits for it.
func (s *Sentinel) Failover(t testing.TB) {
	t.Helper()
	s.do(t, "SENTINEL", "FAILOVER", s.master)
}

// Miss has a master that does not answer for half a second be replaced. Before, that takes 30 s: on a busy machine one that is well would be.
func (s *Sentinel) Miss(t testing.TB) {
	t.Helper()
	s.do(t, "SENTINEL", "SET", s.master, "down-after-milliseconds", 500)
}

// Forget has it forget servers that are gone: what another test starts on such a port it would make a replica.
func (s *Sentinel) Forget(t testing.TB) {
	t.Helper()
	s.do(t, "SENTINEL", "RESET", s.master)
}

func (s *Sentinel) do(t testing.TB, command ...any) {
	t.Helper()
	if err := s.client.Process(t.Context(), redis.NewCmd(t.Context(), command...)); err != nil {
		t.Fatalf("redistest: %v: %v", command, err)
	}
}

// Await waits until a failover to server is over; clients are sent there a moment earlier.
func (s *Sentinel) Await(t testing.TB, server *Server) {
	t.Helper()
	Eventually(t, "the Sentinel names "+server.Addr(), func() bool {
		now, err := s.client.Master(t.Context(), s.master).Result()
		return err == nil && server.ListensAt(net.JoinHostPort(now["ip"], now["port"]))
	})
}

// sentinelCommand runs a Sentinel. It keeps what it learns in its configuration, so that is a file, and a restart finds it as it was.
func (p *process) sentinelCommand(bin string) (*exec.Cmd, error) {
	file := filepath.Join(p.dir, fmt.Sprintf("sentinel-%d.conf", p.port))
	if _, err := os.Stat(file); os.IsNotExist(err) {
		if err := os.WriteFile(file, []byte(p.opts.config(p.port, p.dir)), 0o600); err != nil {
			return nil, err
		}
	}
	return exec.Command(bin, file, "--sentinel"), nil
}
