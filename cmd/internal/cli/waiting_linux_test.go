package cli

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/internal/testkit/redistest"
)

const (
	waitingWorkers = 1000
	waitingCall    = 100 * time.Millisecond
	waitingWindow  = 5 * time.Second
)

// waitingRig is a queue with a backlog, and an API that takes waitingCall to answer. It answers 503 to the body "stuck".
type waitingRig struct {
	b        *testing.B
	dir, url string
	answered [2]atomic.Int64 // by host
	inFlight atomic.Int64
	peak     atomic.Int64
}

func newWaitingRig(b *testing.B) *waitingRig {
	r := &waitingRig{b: b, dir: b.TempDir()}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		if body, _ := io.ReadAll(req.Body); string(body) == "stuck" {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		if n := r.inFlight.Add(1); n > r.peak.Load() {
			r.peak.Store(n)
		}
		<-time.After(waitingCall)
		r.inFlight.Add(-1)
		host, _ := strconv.Atoi(req.URL.Path[1:])
		r.answered[host].Add(1)
	}))
	b.Cleanup(api.Close)
	r.url = api.URL
	b.Setenv("PARLEY_REDIS", redistest.Shared(b).URL())
	b.Setenv("PARLEY_NAMESPACE", redistest.Namespace(b))
	b.Setenv(asRuntime, "1")
	r.run("apply", "-f", r.write("queues.yaml", "queues: [{name: q}]"))
	return r
}

func (r *waitingRig) write(name, text string) (path string) {
	path = filepath.Join(r.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		r.b.Fatal(err)
	}
	return path
}

func (r *waitingRig) run(args ...string) {
	var out bytes.Buffer
	if run(r.b.Context(), args, &out, &out, strings.NewReader("")) != 0 {
		r.b.Fatal(out.String())
	}
}

// serve starts a host and returns when it is ready. Its plugin is a push plugin, or else built from a folder of bench/guests.
func (r *waitingRig) serve(host int, plugin, hostKeys string, workers int) *exec.Cmd {
	url := fmt.Sprintf("%s/%d", r.url, host)
	keys := fmt.Sprintf("push: {url: %q}", url)
	if plugin != "push" {
		buildModule(r.b, filepath.Join("..", "..", "..", "bench", "guests", plugin), filepath.Join(r.dir, "p.wasm"))
		keys = fmt.Sprintf(`source: p.wasm, config: {url: %q}, capabilities: ["http:%s"]`, url, r.url)
	}
	file := r.write(fmt.Sprint(host, ".yaml"), fmt.Sprintf("host: {%s}\nplugins: [{name: p, queue: q, max_queue_readers: %d, %s}]\n", hostKeys, workers, keys))
	return r.serveFile(file)
}

func (r *waitingRig) serveFile(file string) *exec.Cmd {
	cmd, out, errs := exec.Command(os.Args[0], "serve", "-f", file), &safeBuffer{}, &safeBuffer{}
	cmd.Stdout, cmd.Stderr = out, errs
	if err := cmd.Start(); err != nil {
		r.b.Fatal(err)
	}
	r.b.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	redistest.Eventually(r.b, "the host to be ready", func() bool {
		if strings.Contains(errs.String(), "parley serve: ") {
			r.b.Fatal(errs.String())
		}
		return out.String() == "ready\n"
	})
	return cmd
}

func (r *waitingRig) fill(messages int) {
	r.run("send", "q", "--body", "x", "--count", strconv.Itoa(messages))
}

// rates returns the calls per second of each host over waitingWindow.
func (r *waitingRig) rates() (first, second float64) {
	a, b := r.answered[0].Load(), r.answered[1].Load()
	<-time.After(waitingWindow)
	return float64(r.answered[0].Load()-a) / waitingWindow.Seconds(), float64(r.answered[1].Load()-b) / waitingWindow.Seconds()
}

// memoryMiB reads a field of a file in /proc/PID.
func memoryMiB(b *testing.B, process *exec.Cmd, file, field string) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", process.Process.Pid, file))
	if err != nil {
		b.Fatal(err)
	}
	kib, _ := strconv.ParseFloat(string(regexp.MustCompile(`(?m)^` + field + `:\s*(\d+)`).FindSubmatch(text)[1]), 64)
	return kib / 1024
}

// BenchmarkWaiting measures hosts whose handlers wait for calls. Run it with -benchtime 1x.
func BenchmarkWaiting(b *testing.B) {
	for _, c := range []struct {
		name, plugin string
		budgetMiB    float64
	}{{"push", "push", 0}, {"c", "call-c", 0}, {"go", "call", 0}, {"go-in-512MiB", "call", 512}} {
		b.Run(c.name, func(b *testing.B) {
			r, hostKeys := newWaitingRig(b), ""
			if c.budgetMiB > 0 {
				hostKeys = fmt.Sprintf("memory_budget: %.0fMiB", c.budgetMiB)
			}
			r.fill(150_000)
			host := r.serve(0, c.plugin, hostKeys, waitingWorkers)
			began := time.Now()
			for time.Since(began) < waitingWindow && r.peak.Load() < waitingWorkers*9/10 {
				<-time.After(5 * time.Millisecond)
			}
			b.ReportMetric(time.Since(began).Seconds(), "s-ramp-up") // until 90 % of the workers wait at once; at most waitingWindow
			rate, _ := r.rates()
			b.ReportMetric(rate, "calls/s")
			b.ReportMetric(float64(r.peak.Load()), "peak-calls")
			// RSS counts a shared page once for each instance that maps it; PSS counts it once.
			pss, peakRSS := memoryMiB(b, host, "smaps_rollup", "Pss"), memoryMiB(b, host, "status", "VmHWM")
			b.ReportMetric(pss, "PSS-MiB")
			b.ReportMetric(peakRSS, "peak-RSS-MiB")
			if c.budgetMiB > 0 && peakRSS > c.budgetMiB {
				b.Errorf("the host used %.0f MiB with a budget of %.0f MiB", peakRSS, c.budgetMiB)
			}
		})
	}
	b.Run("two-hosts", func(b *testing.B) {
		r := newWaitingRig(b)
		r.fill(200_000)
		r.serve(0, "push", "", waitingWorkers)
		r.rates() // the first host takes all the workers
		r.serve(1, "push", "", waitingWorkers)
		r.rates() // and hands over half of them
		first, second := r.rates()
		share := 100 * second / (first + second)
		if b.ReportMetric(share, "%-on-second"); share < 35 || share > 65 {
			b.Errorf("the second host did %.0f %% of the work, want 35 to 65 %%", share)
		}
	})
	b.Run("one-stuck-message", func(b *testing.B) {
		var rates [2]float64
		for stuck := range rates {
			b.Run(strconv.Itoa(stuck), func(b *testing.B) {
				r := newWaitingRig(b)
				if stuck > 0 {
					r.run("send", "q", "--body", "stuck")
				}
				r.fill(20_000)
				r.serve(0, "push", "", 16)
				rates[stuck], _ = r.rates()
				b.ReportMetric(rates[stuck], "calls/s")
			})
		}
		if rates[1] < 0.9*rates[0] {
			b.Errorf("%.0f calls/s beside a message that always gets 503, %.0f without it", rates[1], rates[0])
		}
	})
}
