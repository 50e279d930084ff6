package redistest

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"
)

// lendable is a server of [Borrow].
type lendable struct {
	proc     *process
	settings string // as they were when it started
}

// idle has the servers that tests have returned.
var idle struct {
	mu      sync.Mutex // guards the field below
	servers []*lendable
}

// Borrow returns an empty server that no other test uses until t ends. It is much cheaper than [Start], because the server
// keeps the scripts and functions that earlier tests have loaded. Use [Start] if those or the server's memory matter, and for
// restarts, replicas and DEBUG. A server that the test has stopped or left reconfigured is not lent again. A benchmark gets a new one,
// so that its figures do not depend on what ran before.
func Borrow(t testing.TB) *Server {
	t.Helper()
	if _, isBenchmark := t.(*testing.B); isBenchmark {
		return Start(t)
	}
	l := takeIdle()
	if l == nil {
		s, err := startWithoutFiles(Config("enable-debug-command no"))
		if err != nil {
			t.Fatalf("redistest: %v", err)
		}
		l = &lendable{proc: s.proc}
		if l.settings, err = settingsOf(s.Client(t)); err != nil {
			t.Fatalf("redistest: %v", err)
		}
	}
	t.Cleanup(l.giveBack)
	return &Server{l.proc}
}

func takeIdle() *lendable {
	idle.mu.Lock()
	defer idle.mu.Unlock()
	last := len(idle.servers) - 1
	if last < 0 {
		return nil
	}
	l := idle.servers[last]
	idle.servers = idle.servers[:last]
	return l
}

func (l *lendable) giveBack() {
	if !l.proc.alive() || l.reset() != nil {
		l.proc.stop()
		return
	}
	idle.mu.Lock()
	defer idle.mu.Unlock()
	idle.servers = append(idle.servers, l)
}

// reset empties the server. It first moves it to another port, where a client that has outlived its test cannot find it.
func (l *lendable) reset() error {
	ctx := context.Background()
	c := redis.NewClient(clientOptions(l.proc.addr(), ""))
	defer func() { _ = c.Close() }()
	port, err := FreePort()
	if err != nil {
		return err
	}
	users, err := c.ACLUsers(ctx).Result()
	if err != nil {
		return err
	}
	commands := [][]any{{"CONFIG", "SET", "port", port}, {"CLIENT", "KILL", "SKIPME", "yes"}, {"FLUSHALL"}, {"ACL", "LOG", "RESET"}, {"SLOWLOG", "RESET"}}
	for _, user := range users {
		if user != "default" {
			commands = append(commands, []any{"ACL", "DELUSER", user})
		}
	}
	for _, command := range commands { // a pipeline would take a second connection, and kill this one
		if err := c.Do(ctx, command...).Err(); err != nil {
			return err
		}
	}
	if settings, err := settingsOf(c); err != nil || settings != l.settings {
		return errors.Join(errors.New("the test has reconfigured the server"), err)
	}
	old := l.proc
	l.proc = &process{opts: old.opts, port: port, log: old.log, dir: old.dir, cmd: old.cmd, exited: old.exited}
	return c.ConfigResetStat(ctx).Err()
}

// settingsOf describes a server's users and its configuration, apart from the port.
func settingsOf(c Client) (string, error) {
	config, configErr := c.ConfigGet(context.Background(), "*").Result()
	users, usersErr := c.ACLList(context.Background()).Result()
	delete(config, "port")
	return fmt.Sprint(config, users), errors.Join(configErr, usersErr)
}
