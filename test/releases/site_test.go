package releases

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestMain(m *testing.M) { redistest.Main(m) }

// site is a host that runs the good release as the plugin of the queue messages or jobs.
type site struct {
	*testing.T
	binary, good string
	env          []string
	hostLog      string // a file
}

const config = `
host: {cache: %q, api: {listen: "127.0.0.1:0"}}
queues: [{name: messages}, {name: jobs, jobs: {}}]
services: [{name: web, queue: messages}, {name: stock, queue: messages, contracts: [DEFAULT]}]
plugins: [{name: shop, queue: %s, source: %q}]
`

var binaryUnderTest = sync.OnceValues(func() (string, error) {
	if other := os.Getenv("PARLEY_TEST_BINARY"); other != "" {
		return other, nil
	}
	return compiled.Parley(context.Background())
})

// newWorkstation is a site without a host.
func newWorkstation(t *testing.T) *site {
	tier.NoRace(t) // the product runs in other processes
	binary, err := binaryUnderTest()
	s := &site{T: t, binary: binary, env: append(os.Environ(), "PARLEY_REMOTE=", "PARLEY_CACHE="+compiled.Dir())}
	s.check(err)
	return s
}

func newSite(t *testing.T, queue string) *site {
	s := newWorkstation(t)
	s.hostLog = filepath.Join(t.TempDir(), "log")
	s.env = append(s.env, "PARLEY_REDIS="+redistest.Shared(t).URL(), "PARLEY_NAMESPACE="+redistest.Namespace(t))
	s.good = s.release("")
	log, err := os.Create(s.hostLog)
	s.check(err)
	defer log.Close()
	host := s.command("serve", "-f", s.write("parley.yaml", fmt.Appendf(nil, config, compiled.Dir(), queue, s.good)))
	host.Stdout, host.Stderr = log, log
	s.check(host.Start())
	t.Cleanup(func() { _ = host.Wait() }) // the test's context kills it
	s.awaitLog("ready\n")
	s.awaitHost("sha256", s.digest(s.good))
	return s
}

func (s *site) awaitLog(text string) {
	s.await("the host to log "+text, func() bool {
		logged := string(s.read(s.hostLog))
		if strings.Contains(logged, "parley serve: ") {
			s.Fatal(logged)
		}
		return strings.Contains(logged, text)
	})
}

func (s *site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) write(name string, data []byte) string {
	path := filepath.Join(s.TempDir(), name)
	s.check(os.WriteFile(path, data, 0o600))
	return path
}

func (s *site) read(path string) []byte {
	data, err := os.ReadFile(path)
	s.check(err)
	return data
}

func (s *site) digest(module string) string { return fmt.Sprintf("%x", sha256.Sum256(s.read(module))) }

// release returns the file of a module with that bug.
func (s *site) release(bug string) string {
	if bug == "go build" {
		out := filepath.Join(s.TempDir(), "shop.wasm")
		build := exec.Command("go", "build", "-trimpath", "-buildvcs=false", "-o", out, "./testdata/shop")
		build.Env, build.Stderr = append(os.Environ(), "GOOS=wasip1", "GOARCH=wasm", "GOFLAGS="), os.Stderr
		s.check(build.Run())
		return out
	}
	code, marker := bytes.Clone(compiled.Plugin(s.T, "testdata/shop")), []byte("the bug is: ")
	copy(code[bytes.Index(code, marker)+len(marker):], bug)
	return s.write("shop.wasm", code)
}

func (s *site) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(s.Context(), s.binary, args...)
	cmd.Env = s.env
	return cmd
}

type outcome struct {
	code           int
	stdout, stderr string
}

func (s *site) start(args ...string) (wait func() outcome) {
	var stdout, stderr strings.Builder
	cmd := s.command(args...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	s.check(cmd.Start())
	return func() outcome {
		_ = cmd.Wait() // the exit code tells
		return outcome{cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
	}
}

func (s *site) must(args ...string) string {
	s.Helper()
	got := s.start(args...)()
	if got.code != 0 {
		s.Fatalf("%v: %+v", args, got)
	}
	return got.stdout
}

func (s *site) await(what string, holds func() bool) {
	s.Helper()
	redistest.Eventually(s.T, what, holds)
}

// awaitOutput repeats a command until its JSON has that text.
func (s *site) awaitOutput(text string, args ...string) {
	s.Helper()
	s.await(fmt.Sprint(text, " from ", args), func() bool { return strings.Contains(s.must(append(args, "-o", "json")...), text) })
}

func (s *site) awaitHost(field, value string) {
	s.Helper()
	s.awaitOutput(fmt.Sprintf("%q:%q", field, value), "monitor", "--once", "--hosts")
}

// traffic is what the queue gets during a trial.
type traffic struct{ queue, messageType, body, count string }

func (s *site) send(work traffic) {
	s.must("send", work.queue, "--type", work.messageType, "--body", work.body, "--count", work.count)
}

func (s *site) deploy(module string, _ traffic) outcome {
	return s.start("plugin", "deploy", "shop", "--file", module, "--wait", "5m")()
}

func (s *site) canary(module string, work traffic) outcome {
	wait := s.start("plugin", "deploy", "shop", "--file", module, "--wait", "5m", "--canary", "50%", "--promote", "--min-attempts", "20", "--trial-timeout", "1m")
	s.awaitHost("trial_sha256", s.digest(module))
	s.send(work)
	return wait()
}

// promoteByHand gives the canary too little work for an abort.
func (s *site) promoteByHand(module string, work traffic) outcome {
	s.must("plugin", "deploy", "shop", "--file", module, "--wait", "5m", "--canary", "99%")
	work.count = "15"
	s.send(work)
	s.await("the canary's failures", func() bool {
		var trial struct {
			Failed int `json:"canary_failed"`
		}
		s.check(json.Unmarshal([]byte(s.must("plugin", "trial", "shop", "-o", "json")), &trial))
		return trial.Failed >= 10
	})
	return s.start("plugin", "promote", "shop")()
}
