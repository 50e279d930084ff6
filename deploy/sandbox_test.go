//go:build long

package deploy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"
)

// hosts gives loopback the names that Compose or a cluster's DNS would resolve.
const hosts = "127.0.0.1 localhost redis postgres parley jaeger prometheus orders\n"

// sandbox is a network namespace with only loopback. Programs run in it with the ports and addresses of their real config files.
type sandbox struct {
	*testing.T
	binary string // of the image
}

// inSandbox builds the image, and runs the test again in a new process and sandbox, where it calls test.
func inSandbox(t *testing.T, test func(sandbox)) {
	const variable = "PARLEY_TEST_SANDBOX"
	if binary := os.Getenv(variable); binary != "" {
		s := sandbox{t, binary}
		file := filepath.Join(t.TempDir(), "hosts")
		put(t, file, []byte(hosts), 0o644)
		s.must(syscall.Mount(file, "/etc/hosts", "", syscall.MS_BIND, ""))
		s.run(exec.Command("ip", "link", "set", "lo", "up"))
		test(s)
		return
	}
	cmd := exec.Command(os.Args[0], "-test.v", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), variable+"="+filepath.Join(unpack(t, image(t)), "parley"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNET | syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
	out, err := cmd.CombinedOutput()
	if t.Logf("%s", out); err != nil {
		t.Fatalf("the test failed in its sandbox, which needs root: %v", err)
	}
}

func (s sandbox) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// run returns the standard output of a command that must succeed.
func (s sandbox) run(cmd *exec.Cmd) string {
	s.Helper()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		s.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}

// start runs a server until the test ends, and returns a function that reads its output.
func (s sandbox) start(cmd *exec.Cmd) (output func() string) {
	s.Helper()
	log, err := os.Create(filepath.Join(s.TempDir(), "log"))
	s.must(err)
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.Stdout, cmd.Stderr, cmd.SysProcAttr.Pdeathsig = log, log, syscall.SIGKILL
	s.must(errors.Join(cmd.Start(), log.Close()))
	output = func() string {
		text, _ := os.ReadFile(log.Name())
		return string(text)
	}
	s.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGINT)
		defer time.AfterFunc(10*time.Second, func() { _ = cmd.Process.Kill() }).Stop()
		if _ = cmd.Wait(); s.Failed() {
			text := output()
			s.Logf("%s:\n%s", filepath.Base(cmd.Path), text[max(0, len(text)-1200):])
		}
	})
	return output
}

func (s sandbox) eventually(what string, holds func() bool) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
	defer cancel()
	for !holds() {
		select {
		case <-ctx.Done():
			s.Fatalf("waited two minutes for %s", what)
		case <-time.After(200 * time.Millisecond):
		}
	}
}

func (s sandbox) awaitPort(port int) {
	s.Helper()
	s.eventually(fmt.Sprint("port ", port), func() bool {
		conn, err := net.Dial("tcp", fmt.Sprint("127.0.0.1:", port))
		return err == nil && conn.Close() == nil
	})
}

// get returns the body of a response with status 200, or "".
func get(url string) string {
	resp, err := http.Get(url)
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

// promQL returns the values of an instant query, separated by spaces.
func promQL(server, query string) string {
	var answer struct {
		Data struct{ Result []struct{ Value [2]any } }
	}
	_ = json.Unmarshal([]byte(get(server+"/api/v1/query?query="+url.QueryEscape(query))), &answer) // no answer has no values
	var values []string
	for _, r := range answer.Data.Result {
		values = append(values, fmt.Sprint(r.Value[1]))
	}
	return strings.Join(values, " ")
}

// imageRoot is a container's file system: the image and what is mounted into it.
type imageRoot struct {
	sandbox
	dir string
}

func (s sandbox) newImageRoot() imageRoot {
	r := imageRoot{s, s.TempDir()}
	put(s.T, r.path("etc/hosts"), []byte(hosts), 0o644)
	s.must(os.Link(s.binary, r.path("parley")))
	return r
}

func (r imageRoot) path(inside string) string { return filepath.Join(r.dir, inside) }

// command runs the entry point as the image's user.
func (r imageRoot) command(env []string, args ...string) *exec.Cmd {
	return &exec.Cmd{
		Path: "/parley", Args: append([]string{"/parley"}, args...), Dir: "/", Env: append([]string{engineHome}, env...),
		SysProcAttr: &syscall.SysProcAttr{Chroot: r.dir, Credential: &syscall.Credential{Uid: 65532, Gid: 65532}},
	}
}

// startPostgres runs a server on port 5432 that requires passwords, with one superuser and a database. It returns a function that runs SQL there.
func (s sandbox) startPostgres(role, password, database string) (sql func(string) string) {
	s.Helper()
	account, err := user.Lookup("postgres")
	s.must(err)
	uid, _ := strconv.Atoi(account.Uid)
	programs, _ := filepath.Glob("/usr/lib/postgresql/*/bin")
	if len(programs) == 0 {
		s.Fatal("PostgreSQL is missing: .ci/tools postgresql installs it")
	}
	dir, err := os.MkdirTemp("", "postgres") // the parent of TempDir is closed to other users
	s.must(errors.Join(err, os.Chown(dir, uid, -1)))
	s.Cleanup(func() { _ = os.RemoveAll(dir) })
	command := func(program string, args ...string) *exec.Cmd {
		cmd := exec.Command(filepath.Join(programs[0], program), args...)
		cmd.Dir, cmd.Env = dir, []string{"PGHOST=127.0.0.1", "PGUSER=" + role, "PGPASSWORD=" + password}
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uint32(uid), Gid: uint32(uid)}}
		return cmd
	}
	put(s.T, filepath.Join(dir, "password"), []byte(password), 0o644)
	s.run(command("initdb", "--no-sync", "--auth=scram-sha-256", "--encoding=UTF8", "--username="+role, "--pwfile=password", "data"))
	s.start(command("postgres", "-D", "data", "-k", dir))
	s.eventually("PostgreSQL", func() bool { return command("createdb", database).Run() == nil })
	return func(text string) string {
		s.Helper()
		return strings.TrimSpace(s.run(command("psql", "--no-align", "--tuples-only", "--set=ON_ERROR_STOP=1", "--command", text, database)))
	}
}
