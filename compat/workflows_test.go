//go:build compat

package compat

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestHalfRunWorkflows stops a host of the release while its workflows wait. The current build must finish them on the module that began
// them, although its config file has another one, which cannot replay their journals.
func TestHalfRunWorkflows(t *testing.T) { eachOf(t, since(fourth), halfRunWorkflows) }

func halfRunWorkflows(t *testing.T, release *build) {
	for language, modules := range map[string]func(*testing.T, *build) (versionA, versionB string){"Go": goWorkflows, "TypeScript": typeScriptWorkflows} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			versionA, versionB := modules(t, release)
			for _, format := range []int{3, 4} { // in turn, so that the second finds the modules compiled
				t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
					old, now := pair(t, release)
					if format == 4 {
						old.chooseFormat4()
					}
					beginWorkflows(old, versionA)
					finishWorkflows(now, versionB)
				})
			}
		})
	}
}

func goWorkflows(t *testing.T, release *build) (versionA, versionB string) {
	versionA = need(t, release.workflowPlugin)
	versionB = filepath.Join(t.TempDir(), "b.wasm")
	check(t, os.WriteFile(versionB, bytes.Replace(readFile(t, versionA), []byte("workflow version A"), []byte("workflow version B"), 1), 0o600))
	return versionA, versionB
}

func typeScriptWorkflows(t *testing.T, release *build) (versionA, versionB string) {
	old, now := pair(t, release)
	source := readFile(t, "testdata/workflow/handler.ts")
	return old.buildTypeScript(source), now.buildTypeScript(bytes.Replace(source, []byte(`"A"`), []byte(`"B"`), 1))
}

func (c cli) buildTypeScript(source []byte) (module string) {
	dir := filepath.Join(c.t.TempDir(), "flows")
	c.run("plugin new flows --workflow --lang typescript --dir", dir)
	check(c.t, os.WriteFile(filepath.Join(dir, "handler.ts"), source, 0o600))
	c.run("plugin build --out", dir+".wasm", dir)
	return dir + ".wasm"
}

// TestJournalsWithRaces moves a journal of the release to rebuilt code.
func TestJournalsWithRaces(t *testing.T) {
	onlyWith(t, fourth)
	old, now := pair(t, fourth)
	source := readFile(t, "testdata/workflow/races.ts")
	stop := old.serveWorkflows(old.buildTypeScript(source))
	old.run("job start flows --id plain --body plain")
	old.run("job signal flows plain first --body 1")
	old.await("job show flows plain", "waits_for", `signal "kept", signal "dropped"`)
	old.run("job signal flows plain kept --body 2")
	old.await("job show flows plain", "waits_for", `signal "dropped", signal "last"`)
	stop()

	defer now.serveWorkflows(now.buildTypeScript(source))()
	now.run("job upgrade flows")
	now.run("job signal flows plain dropped")
	now.await("job show flows plain", "waits_for", `signal "last"`)
	now.run("job signal flows plain last --body 3")
	now.want("job wait flows plain --wait 2m", "result", "1 a 2 3")
	now.run("audit")
}

// TestAJournalMovesToRebuiltCode has the current SDK replay a race and a typed child that the SDK of the release has recorded.
func TestAJournalMovesToRebuiltCode(t *testing.T) {
	eachOf(t, since(sixth), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		source := readFile(t, "testdata/workflow/races.ts")
		stop := old.serveWorkflows(old.buildTypeScript(source))
		old.run("job start flows --id typed --body typed")
		old.run("job signal flows typed first --body 1")
		old.await("job show flows typed", "waits_for", `signal "kept"`)
		old.run("job signal flows typed kept --body 2")
		old.await("job show flows typed", "waits_for", `signal "last"`)
		stop()

		defer now.serveWorkflows(now.buildTypeScript(bytes.Replace(source, []byte(`join(" ")`), []byte(`join("+")`), 1)))()
		now.run("job upgrade flows")
		now.run("job signal flows typed last --body 3")
		now.want("job wait flows typed --wait 2m", "result", "1+ship+2+3")
		now.run("audit")
	})
}

func (c cli) serveWorkflows(module string) (stop func()) {
	return c.serve(fmt.Sprintf(`host: {cache: %q}
queues: [{name: flows, jobs: {}}, {name: out}]
plugins: [{name: flows, source: %q, queue: flows, capabilities: ["queue:flows", "queue:out"]}]
`, oldestSelected(releases).codeCache(c.t), module))
}

// beginWorkflows leaves two parents that each have one finished child and one that awaits a signal, a sleeper, and a job that has not begun.
func beginWorkflows(old cli, module string) {
	stop := old.serveWorkflows(module)
	old.run(`job start flows --id approved --body {"role":"parent","n":1}`)
	old.run(`job start flows --id cancelled --body {"role":"parent","n":2}`)
	old.await("job list flows --status completed", "status", "completed completed")
	old.await("job list flows --status waiting", "status", "waiting waiting waiting waiting")
	old.run(`job signal flows approved approved --body "finance"`)
	old.run(`job start flows --id sleeper --body {"role":"sleeper","n":3}`)
	old.await("queue show out", "counts.ready", "7")
	stop()
	old.run(`job start flows --id later --body {"role":"quick","n":4}`)
}

func finishWorkflows(now cli, module string) {
	now.migrate()
	now.run("audit")
	defer now.serveWorkflows(module)()
	now.run("job cancel flows cancelled")
	now.await("job show flows cancelled", "status", "cancelled")
	now.want("job list flows --status cancelled", "status", "cancelled cancelled") // with its slow child
	for id := range strings.FieldsSeq(now.run("job list flows --status waiting").get("id")) {
		if id != "approved" && id != "sleeper" {
			now.run("job signal flows", id, "go", "--body", `"done"`)
		}
	}
	now.want("job wait flows approved --wait 2m", "result", "A1 A1 A1:done finance A")
	now.want("job wait flows sleeper --wait 2m", "result", "A3 woke A")
	now.want("job wait flows later --wait 2m", "result", "B4")
	sent := strings.Fields(now.run("peek out --max 99").get("body"))
	if slices.Sort(sent); strings.Join(sent, " ") != "close1 parent1 parent2 quick1 quick2 quick4 refund2 sleeper3 slow1 slow2" {
		now.t.Errorf("the steps sent %q", sent)
	}
	now.await("queue show flows", "counts.total", "0")
	now.run("audit")
}
