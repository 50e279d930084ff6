//go:build sdks

package plugintemplate

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
)

// TestNewPluginsRun: a new plugin in each language builds as it stands, and its cases hold.
func TestNewPluginsRun(t *testing.T) {
	for _, lang := range Languages() {
		t.Run(lang, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "orders")
			if _, err := New(dir, lang, "orders"); err != nil {
				t.Fatal(err)
			}
			code, err := pluginbuild.Compile(t.Context(), dir)
			if err != nil {
				t.Fatal(err)
			}
			casesHold(t, dir, code)
		})
	}
}

func TestNewWorkflowsRun(t *testing.T) {
	for _, lang := range []string{"go", "typescript"} {
		t.Run(lang, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "orders")
			if _, err := NewWorkflow(dir, lang, "orders"); err != nil {
				t.Fatal(err)
			}
			code, err := pluginbuild.Compile(t.Context(), dir)
			if err != nil {
				t.Fatal(err)
			}
			casesHold(t, dir, code)
		})
	}
}

func TestANewRustPluginHasWASI(t *testing.T) {
	t.Parallel()
	const handler = `mod parley;
		#[no_mangle] extern "C" fn parley_handle() -> i32 { parley::run(handle) }
		fn handle() -> parley::Outcome {
			std::fs::write("/tmp/note", std::env::var("GREETING")?)?;
			let years = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH)?.as_secs() / 31_557_600;
			print!("{} {}", std::fs::read_to_string("/tmp/note")?, years > 50);
			Ok(())
		}`
	dir := filepath.Join(t.TempDir(), "orders")
	build := func(file, content string) ([]byte, error) {
		if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return pluginbuild.Compile(t.Context(), dir)
	}
	if _, err := New(dir, "rust", "orders"); err != nil {
		t.Fatal(err)
	}
	code, err := build("src/lib.rs", handler)
	if err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	plugin, err := guest.Load(t.Context(), code, guest.Options{Env: map[string]string{"GREETING": "hello"}, Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	for range 3 {
		unit := &model.Unit{Messages: []broker.Message{{Kind: broker.KindApp}}}
		if result := plugin.Run(t.Context(), &host.Invocation{Unit: unit, Attempt: 1, Now: time.Now}); result.Settlement.Verdict != model.VerdictCommit {
			t.Fatalf("got %+v", result)
		}
	}
	if err := plugin.Close(t.Context()); err != nil || strings.Count(log.String(), `"hello true"`) != 3 {
		t.Errorf("got %v and the log %s", err, &log)
	}
	if bytes.Contains(code, []byte("command_export")) {
		t.Error("the C library starts again for each attempt")
	}

	manifest, _ := os.ReadFile(filepath.Join(dir, "Cargo.toml"))
	if code, err := build("Cargo.toml", strings.Replace(string(manifest), "[package.metadata.parley]\nwasi = true", "", 1)); err != nil || bytes.Contains(code, []byte("wasi_snapshot")) {
		t.Errorf("a plugin without the setting uses WASI, or %v", err)
	}
	if _, err := build("Cargo.toml", strings.Replace(string(manifest), "wasi =", "wasy =", 1)); err == nil || !strings.Contains(err.Error(), "takes only wasi = true") {
		t.Errorf("a misspelled setting: got %v", err)
	}
}
