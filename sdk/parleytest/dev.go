//go:build !wasip1

// Package parleytest runs a project's plugins in go test, on a private "parley dev" with a clock that the test advances.
// It needs the parley command on PATH, or its path in PARLEY_BINARY. Every error fails the test.
package parleytest

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// Options configure Start.
type Options struct {
	Config      string            // default: parley.yaml in the test's folder or the nearest above it
	Env         map[string]string // wins over the environment and .env
	Mocks       map[string]string // from an origin in the config file to that of its mock
	NoSchedules bool              // pause all schedules
	// FreshDatabases uses an empty temporary database, with Parley's schema, in place of each one in the config file.
	FreshDatabases bool
}

// Dev is a broker with its plugins. It ends with the test, or with the test's process.
type Dev struct {
	URL, Token string // of the HTTP API

	databaseURLs *map[string]string // a pointer keeps Dev comparable

	t        testing.TB
	mu       sync.Mutex // held from a request to its reply
	requests io.WriteCloser
	replies  *json.Decoder
	logged   chan struct{} // closed at the end of stderr
	lastLog  string
}

// Start returns once the plugins are built. Their logs and failed attempts go to the test's log.
func Start(t testing.TB, o Options) *Dev {
	t.Helper()
	if o.Config == "" {
		o.Config = findConfig(t)
	}
	touchInputs(filepath.Dir(o.Config))
	args := []string{"dev", "--fixture", "--api", "127.0.0.1:0", "-f", o.Config, fmt.Sprint("--no-schedules=", o.NoSchedules)}
	if o.FreshDatabases {
		args = append(args, "--fresh-databases")
	}
	for origin, mock := range o.Mocks {
		args = append(args, "--mock", origin+"="+mock)
	}
	cmd := exec.Command(cmp.Or(os.Getenv("PARLEY_BINARY"), "parley"), args...)
	cmd.Env = os.Environ()
	for name, value := range o.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	d := &Dev{t: t, logged: make(chan struct{})}
	d.requests, _ = cmd.StdinPipe() // Start fails too if there are no pipes left
	stdout, _ := cmd.StdoutPipe()
	stderr, _ := cmd.StderrPipe()
	if err := cmd.Start(); err != nil {
		t.Fatalf("cannot start parley; put it on PATH, or its path in PARLEY_BINARY: %v", err)
	}
	d.replies = json.NewDecoder(stdout)
	go d.forwardLogs(stderr)
	t.Cleanup(func() {
		_ = d.requests.Close()
		<-d.logged
		_ = cmd.Wait() // a failure was logged
	})
	ready := d.request("0s")
	d.URL, d.Token, d.databaseURLs = ready.API, ready.Token, &ready.DatabaseURLs
	return d
}

// DatabaseURL returns the URL of a database of the config file, or of its fresh one.
func (d *Dev) DatabaseURL(name string) string {
	d.t.Helper()
	url := (*d.databaseURLs)[name]
	if url == "" {
		d.t.Fatalf("the config file has no database %q", name)
	}
	return url
}

func findConfig(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	for ; err == nil; dir = filepath.Dir(dir) {
		file := filepath.Join(dir, "parley.yaml")
		if _, err := os.Stat(file); err == nil {
			return file
		}
		if dir == filepath.Dir(dir) {
			break
		}
	}
	t.Fatal("there is no parley.yaml in the test's folder or above it; set Options.Config")
	return ""
}

// touchInputs keeps go test from reusing a result after a file has changed that only parley reads.
func touchInputs(project string) {
	_ = filepath.WalkDir(project, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && path != project && (entry.Name() == "node_modules" || entry.Name()[0] == '.') {
			return filepath.SkipDir
		}
		_, _ = os.Stat(path)
		return nil
	})
}

func (d *Dev) forwardLogs(stderr io.Reader) {
	defer close(d.logged)
	for lines := bufio.NewReader(stderr); ; {
		line, err := lines.ReadString('\n')
		if line != "" {
			d.lastLog = strings.TrimSuffix(line, "\n")
			d.t.Log(d.lastLog)
		}
		if err != nil {
			return
		}
	}
}

// Advance moves the clock, and returns once everything that became due has happened. With 0 it only waits for that.
func (d *Dev) Advance(by time.Duration) {
	d.t.Helper()
	d.request(by.String())
}

type reply struct {
	API, Token, Outcome, Text string
	DatabaseURLs              map[string]string `json:"database_urls"`
	Messages                  []Message         `json:"peeked"`
}

func (d *Dev) request(line string) (r reply) {
	d.t.Helper()
	d.mu.Lock()
	defer d.mu.Unlock()
	_, _ = fmt.Fprintln(d.requests, line) // if parley has ended, so have its replies
	if err := d.replies.Decode(&r); err != nil {
		_ = d.requests.Close()
		<-d.logged
		d.t.Fatalf("parley dev has ended: %s", d.lastLog)
	}
	if r.Outcome == "failed" {
		d.t.Fatal(r.Text)
	}
	return r
}
