package server

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/client"
	"parley/internal/config"
	"parley/tracing"
)

// A memory budget counts the whole process, and so does CPU time. The test binary is therefore started again, as a host and nothing else.
const hostProcessVariable = "PARLEY_TEST_HOST_CONFIG"

// hiddenHostVariable is "true" for a host without a heartbeat.
const hiddenHostVariable = "PARLEY_TEST_HOST_HIDDEN"

func init() {
	if file := os.Getenv(hostProcessVariable); file != "" {
		if err := serveUntilEOF(file, os.Args[1]); err != nil {
			log.Fatal(err)
		}
		os.Exit(0)
	}
}

// hostUsage is the answer of a host process to each line of input.
type hostUsage struct {
	CPU          time.Duration
	RSS, PeakRSS int64
	Loaded       int // plugins
}

func serveUntilEOF(file, url string) error {
	f, err := config.Load(file)
	if err != nil {
		return err
	}
	var metrics http.Handler
	s, err := Open(context.Background(), Options{
		Config: f, Redis: client.Options{URL: url}, Telemetry: tracing.PipelineOptions{Page: func(h http.Handler) { metrics = h }},
		Logger: slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn})), NoHeartbeat: os.Getenv(hiddenHostVariable) == "true",
	})
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			switch lines.Text() {
			case "scrape":
				metrics.ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(ctx, http.MethodGet, "/metrics", nil))
			case "collect":
				debug.FreeOSMemory()
			}
			_ = json.NewEncoder(os.Stdout).Encode(hostUsage{ownCPU(), ownMemory("VmRSS"), ownMemory("VmHWM"), len(s.Host().Monitors())})
		}
	}()
	return s.Run(ctx)
}

func ownCPU() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func ownMemory(field string) int64 {
	status, _ := os.ReadFile("/proc/self/status")
	return int64(numberAfter(field, string(status))) << 10
}

// numberAfter returns the value in a line such as "field: 1.5".
func numberAfter(field, text string) float64 {
	n, _ := strconv.ParseFloat(regexp.MustCompile(`(?m)^` + field + `:\s*([0-9.]+)`).FindStringSubmatch(text)[1], 64)
	return n
}

type hostProcess struct {
	t       testing.TB
	cmd     *exec.Cmd
	input   io.WriteCloser
	answers *json.Decoder
	stop    func()
}

// startProcess returns when the host is ready.
func (x *templateRig) startProcess(yaml string) *hostProcess {
	x.t.Helper()
	file := filepath.Join(x.t.TempDir(), "parley.yaml")
	x.must(os.WriteFile(file, []byte(yaml), 0o600))
	var warnings strings.Builder
	cmd := exec.Command(os.Args[0], x.redis.URL())
	cmd.Env, cmd.Stderr = append(os.Environ(), hostProcessVariable+"="+file, "GOGC="), &warnings
	input, err := cmd.StdinPipe()
	x.must(err)
	output, err := cmd.StdoutPipe()
	x.must(err)
	x.must(cmd.Start())
	h := &hostProcess{t: x.t, cmd: cmd, input: input, answers: json.NewDecoder(output)}
	h.stop = func() {
		if cmd.ProcessState != nil {
			return
		}
		_ = input.Close()
		if err := cmd.Wait(); err != nil {
			x.t.Errorf("the host ended with %v", err)
		}
		if warnings.Len() > 0 {
			x.t.Logf("the host logged: %.2000s", warnings.String())
		}
	}
	x.t.Cleanup(h.stop)
	h.ask("")
	return h
}

// ask has the host "scrape" its metrics, "collect" garbage or do nothing, and returns its usage.
func (h *hostProcess) ask(action string) (usage hostUsage) {
	h.t.Helper()
	_, _ = fmt.Fprintln(h.input, action) // then there is no answer
	if err := h.answers.Decode(&usage); err != nil {
		h.t.Fatalf("the host does not answer: %v", err)
	}
	return usage
}
