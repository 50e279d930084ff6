//go:build sdks && linux

package guest_test

import (
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

func processCPU() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// proportionalMiB is the resident memory of the process, in which a shared page counts once.
func proportionalMiB(b *testing.B) float64 {
	debug.FreeOSMemory()
	text, err := os.ReadFile("/proc/self/smaps_rollup")
	if err != nil {
		b.Fatal(err)
	}
	kib, _ := strconv.Atoi(string(regexp.MustCompile(`Pss: +(\d+)`).FindSubmatch(text)[1]))
	return float64(kib) / 1024
}

// BenchmarkSnapshot measures a plugin with zod, Stripe and the AWS SDK, with its snapshot and with a start that rules one out.
func BenchmarkSnapshot(b *testing.B) {
	wasm, err := buildWithPackages("../../bench/guests/flaky-ts")
	if err != nil {
		b.Fatal(err)
	}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		answer := "<ListAllMyBucketsResult/>"
		if strings.HasPrefix(r.URL.Path, "/v1/") {
			answer = `{"id": "a"}`
		}
		_, _ = w.Write([]byte(answer))
	}))
	defer api.Close()
	for _, mode := range []string{"started", "restored"} {
		load := func(b *testing.B) *guest.Plugin {
			p := loadModule(b, wasm, guest.Options{
				Config: map[string]string{"api": api.URL, mode: "yes"}, HTTP: outbound.NewClient(outbound.Options{}),
				Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(api.URL)},
			})
			if obstacle := p.TakeSnapshot(); p.HasSnapshot() != (mode == "restored") {
				b.Fatalf("the try says %q", obstacle)
			}
			return p
		}
		for _, kind := range []string{"fail", "call and fail"} {
			b.Run(mode+"/"+kind, func(b *testing.B) {
				p := load(b)
				before := processCPU()
				for b.Loop() {
					if s := attemptOfType(b, p, kind).Settlement; !strings.Contains(s.FailText, "the first attempt fails") {
						b.Fatal(s.FailText)
					}
				}
				b.ReportMetric(float64((processCPU()-before).Microseconds())/float64(b.N), "CPU-µs/op")
			})
		}
		b.Run(mode+"/200 instances", func(b *testing.B) {
			const instances = 200
			p := load(b)
			before := proportionalMiB(b)
			var group sync.WaitGroup
			for p.Idle() < instances {
				for range instances {
					group.Go(func() {
						if s := attemptOfType(b, p, "sleep").Settlement; s.Verdict != model.VerdictCommit {
							b.Error(s.FailText)
						}
					})
				}
				group.Wait()
			}
			b.ReportMetric((proportionalMiB(b)-before)/instances, "MiB/instance")
		})
	}
}
