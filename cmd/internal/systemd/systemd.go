// Package systemd tells the service manager how this process is, in the words of sd_notify(3). Without a service manager that asks for it,
// it does nothing.
package systemd

import (
	"cmp"
	"net"
	"os"
	"strconv"
	"sync"
	"time"
)

// States of a service.
const (
	Ready    = "READY=1"
	Stopping = "STOPPING=1"
	alive    = "WATCHDOG=1"
)

// writeTimeout keeps a manager that has stopped reading from blocking a shutdown, once the queue of its socket is full.
const writeTimeout = 5 * time.Second

// Manager is the service manager that has started this process.
type Manager struct {
	socket string        // "": there is none, or it does not listen
	every  time.Duration // after which silence it restarts the service; 0: never
}

// FromEnvironment finds the service manager by the variables that it sets: NOTIFY_SOCKET, WATCHDOG_USEC and WATCHDOG_PID.
func FromEnvironment(getenv func(string) string) Manager {
	m := Manager{socket: getenv("NOTIFY_SOCKET")}
	pid := getenv("WATCHDOG_PID")
	if usec, err := strconv.ParseInt(getenv("WATCHDOG_USEC"), 10, 64); err == nil && (pid == "" || pid == strconv.Itoa(os.Getpid())) {
		m.every = time.Duration(usec) * time.Microsecond
	}
	return m
}

// Tell says which state the service is in. The errors are those of the socket.
func (m Manager) Tell(state string) error {
	if m.socket == "" {
		return nil
	}
	c, err := net.DialUnix("unixgram", nil, &net.UnixAddr{Name: m.socket, Net: "unixgram"})
	if err != nil {
		return err
	}
	_ = c.SetWriteDeadline(time.Now().Add(writeTimeout)) // it fails only on a closed socket, and so does Write
	_, err = c.Write([]byte(state))
	return cmp.Or(err, c.Close())
}

// Watch says that the service is alive, twice in the time after which its silence would have it restarted, until the function it returns is
// called. Each time it calls look first: a service in which that hangs is restarted.
func (m Manager) Watch(look func()) (stop func()) {
	if m.socket == "" || m.every <= 0 {
		return func() {}
	}
	end := make(chan struct{})
	var watch sync.WaitGroup
	watch.Go(func() {
		tick := time.NewTicker(m.every / 2)
		defer tick.Stop()
		for {
			look()
			_ = m.Tell(alive) // the next one may arrive
			select {
			case <-tick.C:
			case <-end:
				return
			}
		}
	})
	return sync.OnceFunc(func() {
		close(end)
		watch.Wait()
	})
}
