package cli

import (
	"bytes"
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
	module := write("tool/tool.wasm", string(compiled.Plugin(t, "../../../host/guest/testdata/files")))
	folder := filepath.Dir(module)
	write("tool/plugin.yaml", "name: tool\nmodule: tool.wasm\nfiles: [texts]\n")
	write("tool/texts/a", "first text")
	write("tool/cases/a.yaml", `
args: [-x]
env: {A: file, GOMEMLIMIT: 1GiB}
secrets: {KEY: a test value}
cases:
  - name: reads
    env: {B: case}
    steps:
      - messages: [{body: "start;read texts/a"}]
        want: {logs: ['stdout ["plugin" "-x"] ["A=file" "B=case" "GOMEMLIMIT=1GiB" "KEY=***"]', stdout first text]}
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

func TestARaisedMemoryLimitHoldsForEveryCommand(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	onePage, pagesOf640MiB := []byte{5, 3, 1, 0, 1}, []byte{5, 4, 1, 0, 0x80, 0x50}
	module := writeFile(t, "p.wasm", string(bytes.Replace(handlerModule(1, "parley_handle"), onePage, pagesOf640MiB, 1)))
	s.refused(2, []string{"plugin", "inspect", module}, "raise limits.memory")
	s.must("plugin", "inspect", module, "-f", writeFile(t, "parley.yaml", "queues: [{name: q}]\nplugins: [{name: p, queue: q, limits: {memory: 1GiB}, source: "+module+"}]"))

	folder := filepath.Dir(writeFile(t, "plugin.yaml", "name: p\nlimits: {memory: 1GiB}\nmodule: "+module))
	built := filepath.Join(folder, "built.wasm")
	s.refused(2, []string{"plugin", "build", folder, "--out", filepath.Join(t.TempDir(), "missing", "p.wasm")}, "cannot be written")
	s.must("plugin", "build", folder, "--out", built)
	s.must("plugin", "inspect", built)
	s.must("plugin", "test", built, "--cases", writeFile(t, "a.yaml", "cases: [{name: runs, steps: [{messages: [{body: x}]}]}]"))
	s.must("apply", "-f", writeFile(t, "queues.yaml", "queues: [{name: q}]"))
	s.must("plugin", "deploy", "p", "--file", built, "--allow")
}
