package cli

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

// TestInspectShowsTheLimitsThatWouldApply: the defaults where nothing is stated, and what is stated where it is.
func TestInspectShowsTheLimitsThatWouldApply(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "p.wasm")
	if err := os.WriteFile(path, handlerModule(1, "parley_handle"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := newCLI(t)
	limits := s.must("plugin", "inspect", path).object(t)["limits"].(map[string]any)
	for name, want := range map[string]any{
		"memory_bytes": 536870912.0, "duration": "5m0s", "fuel": 0.0, "output_bytes": 65536.0, "reply_bytes": 262144.0, "effects": 1000.0,
		"effect_bytes": 4194304.0, "host_calls": 10000000.0,
	} {
		if limits[name] != want {
			t.Errorf("limit %s is %v, want %v", name, limits[name], want)
		}
	}
	stated := s.must("plugin", "inspect", path, "--memory", "1MiB", "--time", "5s").object(t)["limits"].(map[string]any)
	if stated["memory_bytes"] != 1048576.0 || stated["duration"] != "5s" {
		t.Errorf("limits are %v, want the memory and time that were stated", stated)
	}
	var text, errs bytes.Buffer
	if code := run(t.Context(), []string{"plugin", "inspect", path}, &text, &errs, strings.NewReader("")); code != 0 {
		t.Fatalf("exit %d: %s", code, errs.String())
	}
	for _, want := range []string{"limit memory", "512 MiB", "limit time", "5m0s", "limit fuel", "none"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("the text does not show %q:\n%s", want, text.String())
		}
	}
}

// TestEndlessModule: a device is no module, and is not read to its end.
func TestEndlessModule(t *testing.T) {
	tier.NoRace(t)
	t.Parallel()
	newCLI(t).refused(2, []string{"plugin", "inspect", "/dev/zero"}, "/dev/zero cannot be read: it is larger than the limit of 134217728 bytes")
}

func TestInspectShowsTheLimitsOfTheManifest(t *testing.T) {
	t.Parallel()
	module := writeFile(t, "p.wasm", string(withManifest(t, handlerModule(1, "parley_handle"), "name: p\nabi: 1\nlimits: {memory: 64MiB, time: 5s}")))
	limits := newCLI(t).must("plugin", "inspect", module).object(t)["limits"].(map[string]any)
	if limits["memory_bytes"] != float64(64<<20) || limits["duration"] != "5s" {
		t.Errorf("got %v", limits)
	}
}
