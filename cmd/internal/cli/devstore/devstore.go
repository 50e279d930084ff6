// Package devstore runs an installed Redis or Valkey on the folder of dev --data, and remembers its ports, password and token.
package devstore

import (
	"bufio"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"parley/broker"
	"parley/sdk/build"
)

// AnyPort is the loopback address with a port that the system chooses.
const AnyPort = "127.0.0.1:0"

// State is what stays the same across restarts.
type State struct {
	Program string // Redis and Valkey cannot read all of each other's files
	Redis   string // host:port
	API     string // host:port
	Token   string
	// Password keeps other local users from the server, which can write files as its owner.
	Password string
}

// Store is a running server.
type Store struct {
	State
	dir     string
	lock    *os.File
	process *exec.Cmd
	exited  chan struct{}
	output  []string // the server's last lines; read it once exited is closed
}

// Folder returns the part of dir that has all files of a Store.
func Folder(dir string) string { return filepath.Join(dir, "redis") }

// Start returns once the server has loaded its data. A remembered port that is taken is replaced, with a warning.
func Start(ctx context.Context, dir string, warn func(string, ...any)) (*Store, error) {
	s := &Store{dir: Folder(dir), exited: make(chan struct{})}
	for _, step := range []func() error{s.load, s.findProgram, s.claimFolder, func() error { return s.start(ctx, warn) }} {
		if err := step(); err != nil {
			s.Stop()
			return nil, broker.ErrInvalid.With("--data %s: %v", dir, err)
		}
	}
	return s, nil
}

// URL returns the address of the server, with its password.
func (s *Store) URL() string { return "redis://:" + s.Password + "@" + s.Redis }

func (s *Store) stateFile() string { return filepath.Join(s.dir, "dev.json") }

func (s *Store) load() error {
	text, err := os.ReadFile(s.stateFile())
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && json.Unmarshal(text, &s.State) != nil {
		return fmt.Errorf("%s is damaged; delete it to get new ports and a new token for the same data", s.stateFile())
	}
	return err
}

// Save writes the State.
func (s *Store) Save() error {
	text, err := json.Marshal(s.State)
	if err != nil {
		return err
	}
	return build.Replace(s.stateFile(), text)
}

func (s *Store) findProgram() error {
	programs := []string{"redis-server", "valkey-server"}
	if s.Program == programs[1] {
		slices.Reverse(programs)
	}
	for _, s.Program = range programs {
		if _, err := exec.LookPath(s.Program); err == nil {
			return nil
		}
	}
	return errors.New("neither redis-server nor valkey-server is on PATH; install one with `apt-get install redis-server`, " +
		"`dnf install valkey` or `brew install valkey`, or leave out --data to keep the data in memory")
}

// claimFolder keeps other users from the token, git from the data, and a second server from the files.
func (s *Store) claimFolder() (err error) {
	if err := os.MkdirAll(s.dir, 0o700); err != nil {
		return err
	}
	lockFile := filepath.Join(s.dir, "dev.lock")
	if _, err := os.Stat(lockFile); err != nil {
		if entries, _ := os.ReadDir(s.dir); len(entries) > 0 {
			return fmt.Errorf("%s has files that parley dev did not write; choose another folder", s.dir)
		}
	}
	if s.lock, err = os.OpenFile(lockFile, os.O_CREATE|os.O_RDWR, 0o600); err != nil {
		return err
	}
	if err := lock(s.lock); err != nil {
		return err
	}
	return errors.Join(os.Chmod(s.dir, 0o700), os.WriteFile(filepath.Join(s.dir, ".gitignore"), []byte("*\n"), 0o600))
}

// freeAddress returns a loopback address, with the remembered port if that is free.
func freeAddress(remembered string, warn func(string, ...any)) (string, error) {
	_, port, _ := net.SplitHostPort(remembered) // without a port, the system chooses one
	listener, err := net.Listen("tcp", "127.0.0.1:"+port)
	if err != nil {
		warn("another program has taken " + remembered + ", so dev uses a new port from now on")
		if listener, err = net.Listen("tcp", AnyPort); err != nil {
			return "", err
		}
	}
	return listener.Addr().String(), listener.Close()
}

func (s *Store) start(ctx context.Context, warn func(string, ...any)) (err error) {
	if s.Redis, err = freeAddress(s.Redis, warn); err != nil {
		return err
	}
	host, port, _ := strings.Cut(s.Redis, ":")
	s.Password = cmp.Or(s.Password, rand.Text())
	cmd := exec.Command(s.Program, "-") // other users can read arguments
	cmd.Stdin = strings.NewReader(fmt.Sprintf("bind %s\nport %s\nappendonly yes\nsave \"\"\nrequirepass %q\n", host, port, s.Password))
	cmd.Dir, cmd.SysProcAttr = s.dir, processAttributes()
	cmd.ExtraFiles = []*os.File{s.lock} // the folder stays locked if the server outlives this process
	log, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	cmd.Stderr = cmd.Stdout
	started, ready := make(chan error), make(chan struct{})
	go func() {
		runtime.LockOSThread() // Linux stops the server when the thread that started it ends
		defer runtime.UnlockOSThread()
		defer close(s.exited)
		err := cmd.Start()
		if started <- err; err == nil {
			s.followLog(log, ready)
			_ = cmd.Wait() // ProcessState has the result
		}
	}()
	if err := <-started; err != nil {
		return err
	}
	s.process = cmd
	select {
	case <-ready:
		s.API, err = freeAddress(s.API, warn)
		return err
	case <-s.exited:
		return s.Wait(ctx)
	case <-ctx.Done():
		return ctx.Err()
	}
}

// followLog learns from the log that the server is ready, because a reply on its port could come from another server.
func (s *Store) followLog(log io.Reader, ready chan struct{}) {
	for lines := bufio.NewScanner(log); lines.Scan(); {
		s.output = append(s.output[max(len(s.output)-2, 0):], lines.Text())
		if ready != nil && strings.Contains(lines.Text(), "Ready to accept connections") {
			close(ready)
			ready = nil
		}
	}
}

// Wait returns an error when the server exits, or that of ctx.
func (s *Store) Wait(ctx context.Context) error {
	select {
	case <-s.exited:
		return fmt.Errorf("%s has stopped (%s); its log ends with: %s", s.Program, s.process.ProcessState, strings.Join(s.output, "; "))
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Stop returns once the server has written its data and exited.
func (s *Store) Stop() {
	if s.process != nil {
		_ = s.process.Process.Signal(syscall.SIGTERM) // it may have exited already
		<-s.exited
	}
	_ = s.lock.Close() // it may be nil, and has no content
}
