package redistest

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
)

// Ports are taken below the range that the kernel gives to outgoing
// connections, so that a server that restarts finds its port free.
const (
	lowestPort  = 11000 // browsers and fetch refuse 10080
	highestPort = 32000
)

// portStride has no factor in common with the range, so a process gets each port once before it gets any again.
const portStride = 7919

var (
	firstPort  = rand.Int64N(highestPort - lowestPort)
	portsTried atomic.Int64
)

// FreePort is a port that nobody listens on now. Another process may still take
// it first: callers try again.
func FreePort() (int, error) {
	for range 100 {
		port := lowestPort + int((firstPort+portsTried.Add(1)*portStride)%(highestPort-lowestPort))
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		if err := l.Close(); err != nil {
			return 0, fmt.Errorf("probe port %d: %w", port, err)
		}
		return port, nil
	}
	return 0, errors.New("found no free port in 100 tries")
}
