package cli

import (
	"net"
	"path/filepath"
	"testing"
	"time"
)

// TestSystemdHearsOfAHost: when it is ready, that it is alive, and when it drains.
func TestSystemdHearsOfAHost(t *testing.T) {
	socket := filepath.Join(t.TempDir(), "notify")
	l, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = l.Close() }()
	t.Setenv("NOTIFY_SOCKET", socket)
	t.Setenv("WATCHDOG_USEC", "100000")
	hear := func(want string) {
		t.Helper()
		buf := make([]byte, 64)
		for {
			if err := l.SetReadDeadline(time.Now().Add(compilePatience)); err != nil {
				t.Fatal(err)
			}
			n, err := l.Read(buf)
			if err != nil {
				t.Fatalf("nothing is heard of %s: %v", want, err)
			}
			if got := string(buf[:n]); got == want {
				return
			} else if got != "WATCHDOG=1" {
				t.Fatalf("heard %q, want %q", got, want)
			}
		}
	}
	s := newCLI(t)
	p := s.start("serve", "-f", writeFile(t, "f.yaml", "queues: [{name: q}]\n"))
	hear("READY=1")
	hear("WATCHDOG=1")
	p.stop()
	hear("STOPPING=1")
	if r := p.end(); r.code != 0 {
		t.Errorf("serve ended with %d: %s", r.code, r.err)
	}
}
