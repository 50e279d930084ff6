package cli

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"parley/internal/testkit/redistest"
)

// BenchmarkFairShare pins a host with a CPU-bound handler and a shell loop to one core. The host must get at least 80 % of the
// loop's CPU time. An iteration takes one second: run it with -benchtime 10x.
func BenchmarkFairShare(b *testing.B) {
	dir := b.TempDir()
	file := filepath.Join(dir, "parley.yaml")
	config := "host: {cache: " + dir + "/cache}\nqueues: [{name: q}]\nplugins: [{name: spin, source: spin.wasm, queue: q}]\n"
	for path, data := range map[string][]byte{file: []byte(config), filepath.Join(dir, "spin.wasm"): spinningModule()} {
		if err := os.WriteFile(path, data, 0o600); err != nil {
			b.Fatal(err)
		}
	}
	b.Setenv("PARLEY_REDIS", redistest.Shared(b).URL())
	b.Setenv("PARLEY_NAMESPACE", redistest.Namespace(b))
	b.Setenv(asRuntime, "1")
	for _, args := range [][]string{{"apply", "-f", file}, {"send", "q", "--body", "x", "--count", "100"}} {
		var out bytes.Buffer
		if run(b.Context(), args, &out, &out, strings.NewReader("")) != 0 {
			b.Fatal(out.String())
		}
	}
	host := startPinned(b, os.Args[0], "serve", "-f", file)
	redistest.Eventually(b, "the handler to use a second of CPU", func() bool { return cpuTicks(b, host) > 100 })
	loop := startPinned(b, "sh", "-c", "while :; do :; done")
	hostBefore, loopBefore := cpuTicks(b, host), cpuTicks(b, loop)
	for b.Loop() {
		<-time.After(time.Second)
	}
	share := 100 * (cpuTicks(b, host) - hostBefore) / (cpuTicks(b, loop) - loopBefore)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(share, "%-of-loop")
	if share < 80 {
		b.Errorf("the host got %.0f %% of the loop's CPU time, want at least 80 %%", share)
	}
}

// spinningModule is handlerModule with an endless loop as its handler.
func spinningModule() []byte {
	const codeSectionBytes = 8
	m := handlerModule(1, "parley_handle")
	return append(m[:len(m)-codeSectionBytes], 10, 11, 1, 9, 0, 0x03, 0x40, 0x0c, 0, 0x0b, 0x41, 0, 0x0b) // loop, br 0, end, i32.const 0, end
}

// startPinned runs a command on the first usable core until the benchmark ends, and returns its pid.
func startPinned(b *testing.B, args ...string) int {
	var usable unix.CPUSet
	if err := unix.SchedGetaffinity(0, &usable); err != nil {
		b.Fatal(err)
	}
	core := 0
	for !usable.IsSet(core) {
		core++
	}
	cmd := exec.CommandContext(b.Context(), "taskset", append([]string{"-c", strconv.Itoa(core)}, args...)...)
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = cmd.Wait() }) // its context has killed it
	return cmd.Process.Pid
}

// cpuTicks returns the user and system time of a process in hundredths of a second.
func cpuTicks(b *testing.B, pid int) float64 {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		b.Fatal(err)
	}
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	var user, system float64
	if _, err := fmt.Sscan(fields[11]+" "+fields[12], &user, &system); err != nil {
		b.Fatal(err)
	}
	return user + system
}
