package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"parley/internal/testkit/redistest"
)

// BenchmarkSendCPU measures the CPU time of one `parley send` process, most of which is startup. The median must stay below 80 ms.
func BenchmarkSendCPU(b *testing.B) {
	b.Setenv("PARLEY_REDIS", redistest.Shared(b).URL())
	b.Setenv("PARLEY_NAMESPACE", redistest.Namespace(b))
	b.Setenv(asRuntime, "1")
	cpuOf := func(args ...string) time.Duration {
		cmd := exec.CommandContext(b.Context(), os.Args[0], args...)
		if out, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%v: %s", err, out)
		}
		return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	}
	file := filepath.Join(b.TempDir(), "parley.yaml")
	if err := os.WriteFile(file, []byte("queues: [{name: q}]\n"), 0o600); err != nil {
		b.Fatal(err)
	}
	cpuOf("apply", "-f", file)
	var times []time.Duration
	for b.Loop() {
		times = append(times, cpuOf("send", "q", "--body", "x"))
	}
	slices.Sort(times)
	median := times[len(times)/2]
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(median.Microseconds())/1000, "cpu-ms")
	if median >= 80*time.Millisecond {
		b.Errorf("a send takes %v of CPU, want less than 80 ms", median)
	}
}
