package cli

import (
	"os"
	"path/filepath"
	"testing"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

func TestAPrebuiltModuleGetsFilesAndItsEnvironment(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	t.Parallel()
	s, dir := newCLI(t), t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	module := write("tool/tool.wasm", string(compiled.Plugin(t, "../../host/guest/testdata/files")))
	folder := filepath.Dir(module)
	write("tool/plugin.yaml", "name: tool\nmodule: tool.wasm\nfiles: [texts]\n")
	write("tool/texts/a", "first text")
	write("tool/cases/a.yaml", `
args: [-x]
env: {A: file}
secrets: {KEY: a test value}
cases:
  - name: reads
    env: {B: case}
    steps:
      - messages: [{body: "start;read texts/a"}]
        want: {logs: ['stdout ["plugin" "-x"] ["A=file" "B=case" "KEY=***"]', stdout first text]}
`)
	s.must("plugin", "test", folder)

	write("key", "the real value")
	const entry = "queues: [{name: q, jobs: {}}]\nplugins: [{name: tool, queue: q, source: tool, secrets: {KEY: file:key}, "
	host := s.start("serve", "-f", write("parley.yaml", entry+"args: [--port, 080], env: {DEBUG: no}}]"))
	host.ready()
	run := func(steps string) { s.must("job", "start", "q", "--body", steps, "--wait", "5m") }
	run("start;read texts/a")

	write("tool/texts/b", "second text")
	s.refused(2, []string{"plugin", "deploy", "tool", "--file", module}, "use the folder as the source")
	s.must("plugin", "deploy", "tool", "--dir", folder)
	run("read texts/b")
	s.must("plugin", "rollback", "tool")
	run("optional texts/b")

	s.must("job", "upgrade", "q")
	s.refused(2, []string{"job", "upgrade", "q", "--config", write("crash.yaml", entry+"env: {CRASH: 1}}]")}, "CRASH is set")
	wantContains(t, host.end().err, "--port", "080", "DEBUG=no", "KEY=***", "first text", "second text", "true")
}
