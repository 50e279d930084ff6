//go:build sdks

package sdks

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// BenchmarkReload measures the time from saving the TypeScript template until parley dev reports that the new version runs.
func BenchmarkReload(b *testing.B) {
	dir := b.TempDir()
	parley, plugin := filepath.Join(dir, "parley"), filepath.Join(dir, "hello")
	create := exec.Command(parley, "plugin", "new", "hello", "--lang", "typescript")
	create.Dir = dir
	for _, cmd := range []*exec.Cmd{exec.Command("go", "build", "-o", parley, "parley/cmd/parley"), create} {
		if output, err := cmd.CombinedOutput(); err != nil {
			b.Fatalf("%v: %v\n%s", cmd, err, output)
		}
	}
	dev := exec.Command(parley, "dev", plugin)
	output, err := dev.StdoutPipe()
	if err != nil {
		b.Fatal(err)
	}
	if err := dev.Start(); err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		_ = dev.Process.Signal(os.Interrupt)
		_ = dev.Wait()
	})
	lines := bufio.NewScanner(output)
	awaitBuild := func() {
		for lines.Scan() {
			if line := lines.Text(); strings.Contains(line, "built in") {
				return
			} else if strings.Contains(line, "keeps running") || strings.Contains(line, "nothing runs yet") {
				break
			}
		}
		b.Fatalf("dev did not build the plugin: %s", lines.Text())
	}
	awaitBuild()

	file := filepath.Join(plugin, "handler.ts")
	source, err := os.ReadFile(file)
	if err != nil {
		b.Fatal(err)
	}
	var seconds []float64
	for b.Loop() {
		start := time.Now()
		if err := os.WriteFile(file, fmt.Appendf(source, "console.log(%d);\n", start.UnixNano()), 0o600); err != nil {
			b.Fatal(err)
		}
		awaitBuild()
		seconds = append(seconds, time.Since(start).Seconds())
	}
	slices.Sort(seconds)
	b.ReportMetric(seconds[len(seconds)/2], "median-s")
	b.ReportMetric(slices.Max(seconds), "worst-s")
}
