package systemd

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"
)

// manager listens as systemd does, and returns what it hears.
func manager(t *testing.T) (socket string, hear func() string) {
	t.Helper()
	socket = filepath.Join(t.TempDir(), "notify")
	l, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: socket, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return socket, func() string {
		t.Helper()
		buf := make([]byte, 256)
		if err := l.SetReadDeadline(time.Now().Add(20 * time.Second)); err != nil {
			t.Fatal(err)
		}
		n, err := l.Read(buf)
		if err != nil {
			t.Fatal(err)
		}
		return string(buf[:n])
	}
}

func environment(vars map[string]string) func(string) string {
	return func(name string) string { return vars[name] }
}

func TestTheManagerHears(t *testing.T) {
	socket, hear := manager(t)
	m := FromEnvironment(environment(map[string]string{"NOTIFY_SOCKET": socket, "WATCHDOG_USEC": "20000", "WATCHDOG_PID": strconv.Itoa(os.Getpid())}))
	if err := m.Tell(Ready); err != nil {
		t.Fatal(err)
	}
	if got := hear(); got != "READY=1" {
		t.Errorf("heard %q", got)
	}
	looked := 0
	stop := m.Watch(func() { looked++ })
	for range 3 {
		if got := hear(); got != "WATCHDOG=1" {
			t.Errorf("heard %q", got)
		}
	}
	stop()
	if looked < 3 {
		t.Errorf("looked %d times", looked)
	}
}

// TestNobodyListens: a service without a manager, or whose watchdog is for another process, says nothing.
func TestNobodyListens(t *testing.T) {
	socket, _ := manager(t)
	for _, vars := range []map[string]string{
		nil,
		{"WATCHDOG_USEC": "1000"},
		{"NOTIFY_SOCKET": socket},
		{"NOTIFY_SOCKET": socket, "WATCHDOG_USEC": "1000", "WATCHDOG_PID": "1"},
		{"NOTIFY_SOCKET": socket, "WATCHDOG_USEC": "soon"},
	} {
		m := FromEnvironment(environment(vars))
		m.Watch(func() { t.Errorf("%v: watched", vars) })()
		if vars["NOTIFY_SOCKET"] == "" {
			if err := m.Tell(Ready); err != nil {
				t.Errorf("%v: %v", vars, err)
			}
		}
	}
	if err := (Manager{socket: socket + "-gone"}).Tell(Ready); err == nil {
		t.Error("a manager that is gone is not told of")
	}
}

func TestAManagerThatHasStoppedReadingBlocksNothing(t *testing.T) {
	socket, _ := manager(t)
	m := FromEnvironment(environment(map[string]string{"NOTIFY_SOCKET": socket}))
	failed := make(chan error, 1)
	go func() {
		var err error
		for err == nil {
			err = m.Tell(alive)
		}
		failed <- err
	}()
	select {
	case <-failed:
	case <-time.After(time.Minute):
		t.Fatal("Tell still waits for room in the socket's queue")
	}
}
