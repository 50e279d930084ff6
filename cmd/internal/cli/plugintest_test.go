package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/api"
	"parley/cmd/internal/cli/plugincmd"
	"parley/internal/plugin/cases"
	"parley/internal/testkit/tier"
)

// examplesOfCases are what plugin test prints.
func examplesOfCases() []any {
	return []any{
		plugincmd.CaseJSON{File: "cases/orders.yaml", Line: 2, Case: "a price", Holds: false, Differences: []plugincmd.CaseDifference{{Step: 1, Line: 8, Field: "effects[0].body.each", Want: "35", Got: "30"}}, Logs: []string{"info x"}},
		plugincmd.UpdatedJSON{File: "cases/orders.yaml"},
		api.Replay{Digest: "00", Outcome: "committed", LastError: "", Reason: "", Description: "", Staged: []any{map[string]any{"effect": "queue_send", "queue": "q"}}, State: map[string][]byte{"k": []byte("v")}, Logs: []string{"info x"}, StoppedCall: &api.StoppedCall{Method: "POST", URL: "https://api.example.com/charges", Body: "{}"}},
	}
}

// TestExamplesHoldTheirCases runs the cases of every example plugin, as their READMEs do.
func TestExamplesHoldTheirCases(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	folders, err := filepath.Glob("../../../plugins/examples/*/" + cases.Folder)
	if err != nil || len(folders) < 5 {
		t.Fatalf("found cases in %q, %v", folders, err)
	}
	for _, folder := range folders {
		t.Run(filepath.Base(filepath.Dir(folder)), func(t *testing.T) {
			t.Parallel()
			r := newCLI(t).run("plugin", "test", filepath.Dir(folder))
			if r.code != 0 {
				t.Errorf("exit %d, %s%s", r.code, r.out, r.err)
			}
		})
	}
}

// TestPluginTest: what the command says and returns, with a module that commits whatever comes.
func TestPluginTest(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	module, file := filepath.Join(dir, "p.wasm"), filepath.Join(dir, cases.Folder, "a.yaml")
	write := func(path, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(module, string(handlerModule(1, "parley_handle")))
	s := newCLI(t)
	s.refused(2, []string{"plugin", "test", module}, "there are no cases in "+filepath.Dir(file), "parley docs plugin-tests")

	write(file, "cases:\n- name: fine\n  steps: [{messages: [{body: a}]}]\n- name: wrong\n  steps:\n  - messages: [{body: a}]\n    want:\n      outcome: rolled_back\n")
	r := s.run("plugin", "test", module)
	lines := r.lines(t)
	if r.code != 1 || !strings.Contains(r.err, "1 of 2 cases fails") || len(lines) != 2 || lines[0]["holds"] != true || lines[1]["holds"] != false {
		t.Fatalf("exit %d, %s%s", r.code, r.out, r.err)
	}
	if d := lines[1]["fields"].([]any)[0].(map[string]any); d["file_line"] != 8.0 || d["field"] != "outcome" || d["want"] != "rolled_back" || d["got"] != "committed" {
		t.Errorf("got %v", d)
	}
	s.must("plugin", "test", module, "--run", "fine")
	s.refused(2, []string{"plugin", "test", module, "--run", "nobody"}, `no case in`, `"nobody"`)

	if got := s.must("plugin", "test", module, "--update").object(t)["file"]; got != file {
		t.Errorf("got %v written anew, want %s", got, file)
	}
	s.must("plugin", "test", module)

	write(filepath.Join(dir, "no.wasm"), "text")
	s.refused(2, []string{"plugin", "test", filepath.Join(dir, "no.wasm"), "--cases", file}, "no.wasm", "it is not a WebAssembly module")
}

func TestAnUnlistedStatementIsADifference(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "a.yaml")
	const text = `cases: [{name: a, steps: [{messages: [{body: '{"part": "bolt", "quantity": 2}'}], sql: [{text: INSERT INTO ..., count: 1}]}]}]`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	code := run(t.Context(), []string{"plugin", "test", "../../../plugins/examples/stock", "--cases", file, "-o", "table"}, &out, &out, strings.NewReader(""))
	if code != 1 || !strings.Contains(out.String(), "step 1, sql: want only the statements that the step lists under sql, got UPDATE parts") {
		t.Errorf("exit %d, %s", code, &out)
	}
}

func TestACaseCanRunOnAWarmInstance(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "a.yaml")
	const text = `cases: [{name: a, instances: warm, steps: [
  {messages: [{body: fail}], want: {outcome: rolled_back}},
  {messages: [{body: fail}], want: {outcome: rolled_back, last_error: "HandlerError: attempt 2 failed"}}]}]`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	newCLI(t).must("plugin", "test", "../../../host/guest/testdata/stateful", "--cases", file)
}

func TestCasesTakeTheirConfigFromTheProject(t *testing.T) {
	t.Parallel()
	const manifest = "name: p\nabi: 1\nconfig: {url: {required: true}}\ncapabilities: [secret:KEY]"
	module := writeFile(t, "p.wasm", string(withManifest(t, handlerModule(1, "parley_handle"), manifest)))
	test := []string{"plugin", "test", module, "--cases", writeFile(t, "a.yaml", "cases: [{name: a, queue: q, steps: [{messages: [{body: a}]}]}]")}
	s := newCLI(t)
	s.refused(2, test, "url")
	const project = "plugins: [{name: other, source: p.wasm, queue: r}, {name: p, source: ./p.wasm, queue: q, config: {url: a}, secrets: {KEY: \"env:NOT_SET\"}}]"
	if err := os.WriteFile(filepath.Join(filepath.Dir(module), "parley.yaml"), []byte(project), 0o600); err != nil {
		t.Fatal(err)
	}
	s.must(test...)
}
