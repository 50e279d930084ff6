package guest

import (
	"fmt"
	"os"
	"runtime/debug"
	"sync"
	"testing"
	"time"

	"parley/internal/model"
)

// benchmarkPeak reports the most memory that the process has during concurrent attempts, and how much it had before.
func benchmarkPeak(b *testing.B, o Options, attempts int, verb string, mebibytes int) {
	m := newMover(b, o)
	debug.FreeOSMemory()
	before, _ := processUsage(os.Getpid())
	peak := before
	for b.Loop() {
		var all sync.WaitGroup
		for range attempts {
			all.Go(func() {
				if s := m.deliver(verb, mebibytes).Settlement; s.Verdict != model.VerdictCommit {
					b.Error(s.FailText)
				}
			})
		}
		done := make(chan struct{})
		go func() { all.Wait(); close(done) }()
		for running := true; running; {
			select {
			case <-time.After(2 * time.Millisecond):
			case <-done:
				running = false
			}
			memory, _ := processUsage(os.Getpid())
			peak = max(peak, memory)
		}
	}
	b.ReportMetric(float64(before>>20), "idle-MiB")
	b.ReportMetric(float64(peak>>20), "peak-MiB")
}

// BenchmarkStreamedMemory has a plugin upload what it downloads. The peaks should be within 20 % of each other.
func BenchmarkStreamedMemory(b *testing.B) {
	for _, size := range []int{50, 500} {
		b.Run(fmt.Sprint(size, "MiB"), func(b *testing.B) { benchmarkPeak(b, Options{}, 1, "stream", size) })
	}
}

// BenchmarkFilesWithinBudget has 16 attempts write 50 MiB each. The peak should be below the budget.
func BenchmarkFilesWithinBudget(b *testing.B) {
	benchmarkPeak(b, Options{Budget: NewBudget(256 << 20)}, 16, "file", 50)
}
