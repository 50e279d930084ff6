package redistest

import (
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9/logging"
)

// shared is the test binary's own server; started by the first test that asks.
var shared struct {
	mu     sync.Mutex // guards the fields below
	server *Server
	err    error
}

// Shared is the one private server of this test binary. It outlives the test:
// use keys under a [Namespace], and [Start] for anything that flushes, kills or
// reconfigures: such calls are refused here. It keeps nothing on disk.
func Shared(t testing.TB) *Server {
	t.Helper()
	shared.mu.Lock()
	defer shared.mu.Unlock()
	if shared.server == nil && shared.err == nil {
		shared.server, shared.err = startWithoutFiles(Config(sharedRights))
	}
	if shared.err != nil {
		t.Fatalf("redistest: %v", shared.err)
	}
	if !shared.server.proc.alive() {
		t.Fatalf("redistest: an earlier test ended the shared redis-server:\n%s", shared.server.Log())
	}
	return shared.server
}

// sharedRights keeps a test from doing to the server what all others would feel.
const sharedRights = "user default on nopass ~* &* +@all -flushall -flushdb -swapdb -shutdown -debug -script|flush -function|flush -config|set"

// startWithoutFiles gives the server a folder that is already gone from the file
// system when it runs, so that a killed test process leaves nothing behind.
func startWithoutFiles(opts ...Option) (*Server, error) {
	dir, err := os.MkdirTemp("", "parley-redis-")
	if err != nil {
		return nil, fmt.Errorf("folder for redis-server: %w", err)
	}
	defer func() { _ = os.RemoveAll(dir) }()
	return newServer(dir, opts)
}

// Main runs the tests of a package and then ends the shared and idle servers by
// process id. Use it as the body of TestMain; on Linux it may be left out, since
// the kernel ends them with the test process.
func Main(m *testing.M) {
	logging.Disable() // tests stop servers on purpose, and go-redis would log every failed dial
	code := m.Run()
	shared.mu.Lock()
	if shared.server != nil {
		shared.server.proc.stop()
	}
	shared.mu.Unlock()
	for l := takeIdle(); l != nil; l = takeIdle() {
		l.proc.stop()
	}
	os.Exit(code)
}
