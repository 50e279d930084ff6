package cli

import (
	"crypto/rand"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/cmd/internal/cli/hostcmd"
)

// BenchmarkDevEdit measures the time from saving shared TypeScript until a workflow returns a result of the new code.
func BenchmarkDevEdit(b *testing.B) {
	const target = 3 * time.Second
	run := func(args ...string) string {
		cmd, out, errs := command(b, args...)
		if err := cmd.Run(); err != nil {
			b.Fatal(err, errs)
		}
		return out.String()
	}
	dir := b.TempDir()
	run("init", dir)
	dev, _, errs := command(b, "dev", "-f", filepath.Join(dir, "parley.yaml"), "-o", "json")
	dev.Stdout = nil
	out, _ := dev.StdoutPipe()
	if err := dev.Start(); err != nil {
		b.Fatal(err)
	}
	defer func() { _, _ = dev.Process.Signal(os.Interrupt), dev.Wait() }()
	lines := json.NewDecoder(out)
	next := func(step string) (line hostcmd.DevJSON) {
		for line.Step != step {
			if err := lines.Decode(&line); err != nil || line.Outcome == "failed" {
				b.Fatal(err, line.Text, errs)
			}
		}
		return line
	}
	redis := next("ready").Redis
	next("build")
	for b.Loop() {
		mark := rand.Text() // no cache has this module
		replaceInFile(b, filepath.Join(dir, "shared", "orders.ts"), "`", "`"+mark)
		next("build")
		result := run("job", "start", "shop", "--type", "checkout", "--body", `{"cents": 1}`, "--wait", "1m", "--redis", redis, "-o", "json")
		if !strings.Contains(result, mark) {
			b.Fatalf("the old code ran: %s", result)
		}
	}
	if each := b.Elapsed() / time.Duration(b.N); each > target {
		b.Errorf("an edit is live after %v, want at most %v", each, target)
	}
}
