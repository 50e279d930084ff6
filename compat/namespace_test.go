//go:build compat

package compat

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/internal/testkit/redistest"
)

const commandTimeout = 3 * time.Minute

// cli runs the commands of one build in a namespace of the test's own.
type cli struct {
	t         *testing.T
	build     *build
	server    *redistest.Server // nil on a Cluster
	url       string
	namespace string
	env       []string // in addition to the test's own

	remote, token string // of a host's API, which then takes the place of Redis
}

// pair returns the command lines of a release and of the current build, for the same empty namespace.
func pair(t *testing.T, release *build) (old, now cli) {
	return pairOn(t, release, redistest.Shared(t))
}

func pairOn(t *testing.T, release *build, server *redistest.Server) (old, now cli) {
	need(t, release.binary) // before any lock starts to expire
	need(t, current.binary)
	old = cli{t: t, build: release, server: server, url: server.URL(), namespace: redistest.Namespace(t)}
	return old, old.as(current)
}

func pairOnCluster(t *testing.T, release *build, cluster *redistest.Cluster) (old, now cli) {
	old, _ = pairOn(t, release, cluster.Nodes[0])
	old.server, old.url = nil, "redis-cluster://"+strings.Join(cluster.Addrs(), ",")
	return old, old.as(current)
}

// in returns the same command line for a subtest.
func (c cli) in(t *testing.T) cli {
	c.t = t
	return c
}

// as returns the command line of another build for the same namespace.
func (c cli) as(b *build) cli {
	c.build = b
	return c
}

// command splits line at blanks; each of more is one argument.
func (c cli) command(line string, more ...string) *exec.Cmd {
	binary := need(c.t, c.build.binary)
	ctx, cancel := context.WithTimeout(c.t.Context(), commandTimeout)
	c.t.Cleanup(cancel)
	cmd := exec.CommandContext(ctx, binary, append(append(strings.Fields(line), more...), "--namespace", c.namespace)...)
	cmd.Env = append(os.Environ(), c.env...)
	if c.remote == "" {
		cmd.Args = append(cmd.Args, "--redis", c.url)
	} else {
		cmd.Args, cmd.Env = append(cmd.Args, "--remote", c.remote), append(cmd.Env, "PARLEY_TOKEN="+c.token)
	}
	return cmd
}

// rows are the JSON lines that a command printed.
type rows []any

func (c cli) run(line string, more ...string) rows {
	c.t.Helper()
	var stderr bytes.Buffer
	cmd := c.command(line, append(more, "-o", "json")...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		c.t.Fatalf("%s: %s %v: %v: %s%s", c.build.name, line, more, err, out, &stderr)
	}
	return parseRows(c.t, out)
}

func parseRows(t *testing.T, text []byte) (all rows) {
	t.Helper()
	for line := range bytes.Lines(text) {
		var row any
		check(t, json.Unmarshal(line, &row))
		all = append(all, row)
	}
	return all
}

// get joins the values at a dotted path in every row, and in every element of a list on the way.
func (r rows) get(path string) string {
	var values []string
	for _, row := range r {
		walkJSON("", row, func(at string, v any) {
			if at == "."+path {
				values = append(values, fmt.Sprint(v))
			}
		})
	}
	return strings.Join(values, " ")
}

func walkJSON(path string, v any, visit func(path string, v any)) {
	switch v := v.(type) {
	case map[string]any:
		for name, member := range v {
			visit(path+"."+name, member)
			walkJSON(path+"."+name, member, visit)
		}
	case []any:
		for _, element := range v {
			walkJSON(path, element, visit)
		}
	}
}

func (c cli) want(line, path, want string) {
	c.t.Helper()
	if got := c.run(line).get(path); got != want {
		c.t.Errorf("%s: %s: %s is %q, want %q", c.build.name, line, path, got, want)
	}
}

func (c cli) await(line, path, want string) {
	c.t.Helper()
	var got string
	defer func() {
		if got != want {
			c.t.Logf("%s: %s is %q", line, path, got)
		}
	}()
	eventually(c.t, line+" to show "+path+" "+want, func() bool {
		got = c.run(line).get(path)
		return got == want
	})
}

// eventually polls less often than redistest.Eventually, for conditions that start a process or a PostgreSQL session.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	pause := 10 * time.Millisecond
	redistest.Eventually(t, what, func() bool {
		time.Sleep(pause)
		pause = min(2*pause, 300*time.Millisecond)
		return holds()
	})
}

func (c cli) wantFailure(text, line string, more ...string) {
	c.t.Helper()
	if out, err := c.command(line, more...).CombinedOutput(); err == nil || !strings.Contains(string(out), text) {
		c.t.Errorf("%s: %s: %v: %s, want a failure with %q", c.build.name, line, err, out, text)
	}
}

func (c cli) file(yaml string) string {
	path := filepath.Join(c.t.TempDir(), "parley.yaml")
	check(c.t, os.WriteFile(path, []byte(yaml), 0o600))
	return path
}

func (c cli) apply(yaml string) rows {
	c.t.Helper()
	return c.run("apply -f", c.file(yaml))
}

// host is a process of parley serve.
type host struct {
	cli
	cmd    *exec.Cmd
	stdout io.Reader
	log    string // the file of its standard error
}

// start starts a host, and does not wait for it.
func (c cli) start(yaml string, flags ...string) *host {
	c.t.Helper()
	h := &host{cli: c, cmd: c.command("serve -f", append([]string{c.file(yaml)}, flags...)...), log: filepath.Join(c.t.TempDir(), "host.log")}
	h.cmd.Cancel = nil // a cleanup may still stop it cleanly
	log, err := os.Create(h.log)
	check(c.t, err)
	defer func() { _ = log.Close() }()
	h.cmd.Stderr = log
	h.stdout, err = h.cmd.StdoutPipe()
	check(c.t, err)
	check(c.t, h.cmd.Start())
	c.t.Cleanup(func() {
		_ = h.cmd.Process.Kill() // it may have exited
		_ = h.cmd.Wait()
	})
	return h
}

func (h *host) logged() string { return string(readFile(h.t, h.log)) }

// withinTimeout runs wait, and kills the host if that hangs.
func (h *host) withinTimeout(what string, wait func() error) {
	h.t.Helper()
	defer time.AfterFunc(commandTimeout, func() { _ = h.cmd.Process.Kill() }).Stop()
	if err := wait(); err != nil {
		h.t.Fatalf("%s: %s: %v: %s", h.build.name, what, err, h.logged())
	}
}

func (h *host) awaitReady() {
	h.t.Helper()
	h.withinTimeout("start a host", func() error {
		_, err := fmt.Fscanf(h.stdout, "ready\n")
		return err
	})
}

// stop drains the host.
func (h *host) stop() {
	h.t.Helper()
	check(h.t, h.cmd.Process.Signal(syscall.SIGTERM))
	h.withinTimeout("stop a host", h.cmd.Wait)
}

// serve starts a host and waits until it is ready.
func (c cli) serve(yaml string, flags ...string) (stop func()) {
	c.t.Helper()
	h := c.start(yaml, flags...)
	h.awaitReady()
	return h.stop
}

func freeAddress(t *testing.T) string {
	port, err := redistest.FreePort()
	check(t, err)
	return fmt.Sprint("127.0.0.1:", port)
}

// forwarding configures a host whose plugin, built with the SDK of a release, sends every message of the queue in to the queue out.
func forwarding(t *testing.T, release *build, hostSettings string) string {
	plugin := need(t, release.plugin)
	return fmt.Sprintf("host: {cache: %q, %s}\nqueues: [{name: in}, {name: out}]\nplugins: [{name: forward, source: %q, queue: in}]\n",
		release.codeCache(t), hostSettings, plugin)
}
