package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/plugin/manifest"
	"parley/internal/testkit/redistest"
)

// variant is a module that does the same and is another version: it has one more custom section.
func variant(code []byte, name string) []byte {
	return append(append(code[:len(code):len(code)], 0, byte(len(name)+1), byte(len(name))), name...)
}

// startTrap is a module that may run as far as a check can tell, and traps when it is started.
func startTrap() []byte {
	m := []byte("\x00asm\x01\x00\x00\x00")
	section := func(id byte, body ...byte) { m = append(append(m, id, byte(len(body))), body...) }
	section(1, 2, 0x60, 0, 1, 0x7f, 0x60, 0, 0) // types () -> i32 and () -> ()
	section(3, 2, 0, 1)
	section(5, 1, 0, 1)
	exports := append([]byte{2, 6}, "memory"...)
	exports = append(append(exports, 2, 0, 13), "parley_handle"...)
	section(7, append(exports, 0, 0)...)
	section(8, 1)                                      // function 1 runs first
	section(10, 2, 4, 0, 0x41, 0, 0x0b, 3, 0, 0, 0x0b) // i32.const 0; unreachable
	return m
}

// deployment is a host with one plugin, and modules to deploy.
type deployment struct {
	cli
	dir, yaml string
	host      *process
}

// deployments starts a host whose plugin shop commits everything.
func deployments(t *testing.T) *deployment {
	d := &deployment{cli: newCLI(t), dir: t.TempDir()}
	d.module("source", handlerModule(1, "parley_handle"))
	d.yaml = filepath.Join(d.dir, "f.yaml")
	text := "host: {cache: " + d.dir + "/cache}\nqueues: [{name: q}]\nplugins: [{name: shop, source: source.wasm, queue: q, limits: {memory: 1MiB}}]\n"
	if err := os.WriteFile(d.yaml, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	d.start()
	return d
}

// module writes a file to deploy and returns its path.
func (d *deployment) module(name string, code []byte) string {
	d.t.Helper()
	path := filepath.Join(d.dir, name+".wasm")
	if err := os.WriteFile(path, code, 0o600); err != nil {
		d.t.Fatal(err)
	}
	return path
}

// start starts the host, until the list of plugins shows it.
func (d *deployment) start() {
	d.t.Helper()
	d.host = d.cli.start("serve", "-f", d.yaml)
	d.host.ready()
	redistest.Eventually(d.t, "the host to be seen", func() bool { return d.runs() != "" })
}

// restart ends the host and starts it again.
func (d *deployment) restart() {
	d.t.Helper()
	if r := d.host.end(); r.code != 0 {
		d.t.Fatalf("serve ended with %d: %s", r.code, r.err)
	}
	d.start()
}

// runs is the digest that the host runs.
func (d *deployment) runs() string {
	d.t.Helper()
	for _, m := range d.must("monitor", "--once", "--hosts").lines(d.t) {
		return fmt.Sprint(m["sha256"])
	}
	return ""
}

// wantRuns waits until the host runs that module, and has it handle a message.
func (d *deployment) wantRuns(code []byte) {
	d.t.Helper()
	redistest.Eventually(d.t, "the host to run another version", func() bool { return d.runs() == sha256Of(code) })
	d.must("send", "q", "--body", "x")
	redistest.Eventually(d.t, "a message to be handled", func() bool { return d.counts("q")["total"] == 0.0 })
}

func TestDeployAndRollBack(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	source := handlerModule(1, "parley_handle")
	second := variant(handlerModule(9, "parley_handle"), "2")
	first := d.must("plugin", "deploy", "shop", "--file", d.module("two", second)).object(t)
	if first["status"] != "deployed" || first["sha256"] != sha256Of(second) || len(first["plugin_hosts"].([]any)) != 1 {
		t.Errorf("deploy: %v", first)
	}
	d.wantRuns(second)
	if same := d.must("plugin", "deploy", "shop", "--file", filepath.Join(d.dir, "two.wasm")).object(t); same["status"] != "unchanged" {
		t.Errorf("the same bytes again: %v", same)
	}
	d.restart()
	d.wantRuns(second)
	if back := d.must("plugin", "rollback", "shop").object(t); back["status"] != "rolled_back" || back["sha256"] != sha256Of(source) {
		t.Errorf("rollback: %v", back)
	}
	d.wantRuns(source)
	d.must("plugin", "rollback", "shop", "--to", sha256Of(second)[:8])
	d.wantRuns(second)
	// Another source wins, and the version before it stays within reach.
	other := variant(source, "3")
	d.module("source", other)
	d.restart()
	d.wantRuns(other)
	d.must("plugin", "rollback", "shop")
	d.wantRuns(second)
	var history []string
	for _, v := range d.must("plugin", "history", "shop").lines(t) {
		history = append(history, fmt.Sprintf("%.8s %v %v", v["sha256"], v["status"], v["client"] != ""))
	}
	want := fmt.Sprintf("%.8s kept true, %.8s runs true, %.8s kept true", sha256Of(other), sha256Of(second), sha256Of(source))
	if got := strings.Join(history, ", "); got != want {
		t.Errorf("history: got %s, want %s", got, want)
	}
	d.must("audit")
}

func TestVersionsThatCannotRun(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	source := handlerModule(1, "parley_handle")
	d.refused(2, []string{"plugin", "deploy", "shop", "--file", d.module("bad", handlerModule(1, "parley_handlf"))}, "bad.wasm", "parley_handle")
	d.refused(2, []string{"plugin", "deploy", "shop", "--file", d.module("text", []byte("hello"))}, "text.wasm", "not a WebAssembly module")
	d.refused(2, []string{"plugin", "deploy", "shop", "--file", d.module("large", handlerModule(32, "parley_handle"))}, "exceeds the limit of 1 MiB")
	d.refused(2, []string{"plugin", "deploy", "shop"}, "--file")
	d.refused(2, []string{"plugin", "deploy", "shop", "--file", d.dir}, "--dir")
	d.refused(4, []string{"plugin", "deploy", "shup", "--file", d.module("two", source)}, `did you mean "shop"`)
	d.refused(4, []string{"plugin", "rollback", "shop"}, "never deployed")
	if all := d.must("plugin", "list").lines(t); len(all) != 1 || all[0]["sha256"] != "" {
		t.Errorf("what was refused is deployed: %v", all)
	}
	// One that a check lets pass does not start on the host, which goes on with what it has, and says so.
	trap := startTrap()
	r := d.run("plugin", "deploy", "shop", "--file", d.module("trap", trap))
	if r.code != 1 || !strings.Contains(r.err, "cannot run there: ") || !strings.Contains(r.err, "parley plugin rollback shop") {
		t.Errorf("exit %d: %s", r.code, r.err)
	}
	d.wantRuns(source)
	m := d.must("monitor", "--once", "--hosts").lines(t)[0]
	if m["refused_sha256"] != sha256Of(trap) || m["refusal"] == "" {
		t.Errorf("the monitor says %v", m)
	}
	redistest.Eventually(t, "the event", func() bool { return d.must("events", "--type", "plugin_refused").out != "" })
	if e := d.must("events", "--type", "plugin_refused").lines(t); len(e) != 1 || e[0]["kept"] != sha256Of(source) || !strings.Contains(d.text("events"), "keeps version") {
		t.Errorf("events: %v", e)
	}
	d.restart() // with a deployed version that does not start, from the start on
	d.wantRuns(source)
	d.must("plugin", "rollback", "shop")
	d.wantRuns(source)
	redistest.Eventually(t, "the monitor to forget what was refused", func() bool {
		return d.must("monitor", "--once", "--hosts").lines(t)[0]["refused_sha256"] == ""
	})
}

func TestARejectedVersionStaysRefusedAfterTheNextDeploy(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	source := handlerModule(1, "parley_handle")
	d.run("plugin", "deploy", "shop", "--file", d.module("trap", startTrap()))
	if next := d.must("plugin", "deploy", "shop", "--file", d.module("next", variant(source, "2"))).object(t); next["before_sha256"] != sha256Of(source) {
		t.Errorf("deploy: %v", next)
	}
	if v := d.must("plugin", "history", "shop").lines(t)[1]; v["status"] != "refused" {
		t.Errorf("history: %v", v)
	}
}

// asks writes a module whose manifest lists capabilities, and returns its path.
func (d *deployment) asks(name, capabilities string) string {
	d.t.Helper()
	m, err := manifest.Parse("plugin.yaml", []byte("name: shop\ncapabilities: "+capabilities))
	if err != nil {
		d.t.Fatal(err)
	}
	code, err := manifest.Embed(handlerModule(1, "parley_handle"), m)
	if err != nil {
		d.t.Fatal(err)
	}
	return d.module(name, code)
}

// grants restarts the host with a file that grants capabilities.
func (d *deployment) grants(capabilities string) {
	d.t.Helper()
	text := "host: {cache: " + d.dir + "/cache}\nqueues: [{name: q}]\nplugins: [{name: shop, source: source.wasm, queue: q, limits: {memory: 1MiB}, capabilities: " + capabilities + "}]\n"
	if err := os.WriteFile(d.yaml, []byte(text), 0o600); err != nil {
		d.t.Fatal(err)
	}
	d.restart()
}

// TestCapabilitiesWithoutAList are those that the file grants, no more and no fewer.
func TestCapabilitiesWithoutAList(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	d.grants("[state, queue_peek]")
	bare := []string{"plugin", "deploy", "shop", "--file", d.module("bare", variant(handlerModule(1, "parley_handle"), "2"))}
	d.must(bare...)
	d.must("plugin", "deploy", "shop", "--file", d.asks("few", "[state]"))
	d.refused(2, bare, "may get queue_peek, which")
	try := append(bare, "--allow", "--canary", "10%")
	if j, text := d.must(try...).object(t), d.text(try...); fmt.Sprint(j["added_capabilities"]) != "[queue_peek]" || !strings.Contains(text, "queue_peek") {
		t.Errorf("a canary tells %v, and\n%s", j, text)
	}
}

func TestCapabilitiesWithoutAHost(t *testing.T) {
	t.Parallel()
	d := &deployment{cli: newCLI(t), dir: t.TempDir()}
	d.must("apply", "-f", writeFile(t, "f.yaml", "queues: [{name: q}]"))
	deploy := func(args ...string) []string { return append([]string{"plugin", "deploy", "shop", "--file"}, args...) }
	first, bare := d.asks("first", "[state, clock]"), handlerModule(1, "parley_handle")
	d.refused(2, deploy(first), "no host is up", "--allow")
	d.must(deploy(first, "--allow")...)
	d.must(deploy(d.asks("few", "[state]"))...)
	d.refused(2, deploy(first), "asks for clock, which")
	d.refused(2, deploy(d.module("bare", bare)), "queue_peek")
	d.must(deploy(d.module("bare", bare), "--allow")...)
	d.must(deploy(d.module("next", variant(bare, "2")))...)
}

// TestNewCapabilities: a version that may do more than the one that runs is refused without --allow, and what is new and what has gone is told.
func TestADeployToAnEmptyNamespaceWarns(t *testing.T) {
	t.Parallel()
	const warning = "has no queue and no host"
	s, module := newCLI(t), writeFile(t, "shop.wasm", string(moody(t)))
	wantContains(t, s.run("plugin", "deploy", "shop", "--file", module, "--allow").err, warning)
	s.must("apply", "-f", writeFile(t, "f.yaml", "queues: [{name: q}]"))
	if r := s.run("plugin", "deploy", "shop", "--file", module, "--allow"); r.code != 0 || strings.Contains(r.err, warning) {
		t.Errorf("after apply: %+v", r)
	}
}

func TestNewCapabilities(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	lists := func(r result) string {
		o := r.object(t)
		return fmt.Sprint(o["added_capabilities"], o["dropped_capabilities"])
	}
	d.grants("[state, 'queue:*']")
	if got := lists(d.must("plugin", "deploy", "shop", "--file", d.asks("few", "[state]"))); got != "[] [queue:*]" {
		t.Errorf("fewer: got %s", got)
	}
	more := d.asks("more", "[state, queue:copies]")
	d.refused(2, []string{"plugin", "deploy", "shop", "--file", more}, "more.wasm asks for queue:copies, which the version that runs may not do: deploy it with --allow")
	if got := lists(d.must("plugin", "deploy", "shop", "--file", more, "--allow")); got != "[queue:copies] []" {
		t.Errorf("more: got %s", got)
	}
	d.refused(1, []string{"plugin", "deploy", "shop", "--file", d.asks("beyond", "[state, clock]"), "--allow"}, "asks for clock, which the config file does not grant")
}

// refusing is a host that runs a version which was deployed, and has refused the next.
func refusing(t *testing.T) (d *deployment, runs []byte) {
	d, runs = deployments(t), variant(handlerModule(1, "parley_handle"), "2")
	d.must("plugin", "deploy", "shop", "--file", d.module("two", runs))
	d.refused(1, []string{"plugin", "deploy", "shop", "--file", d.module("trap", startTrap())}, "cannot run there")
	return d, runs
}

func TestARestartKeepsTheVersionBeforeARefusedOne(t *testing.T) {
	t.Parallel()
	d, runs := refusing(t)
	d.restart()
	d.wantRuns(runs)
	d.awaitRefusal(startTrap())
}

// awaitRefusal waits until the host says that it cannot run that module.
func (d *deployment) awaitRefusal(code []byte) {
	d.t.Helper()
	redistest.Eventually(d.t, "the host to refuse a version", func() bool {
		return d.must("monitor", "--once", "--hosts").lines(d.t)[0]["refused_sha256"] == sha256Of(code)
	})
}

func TestARefusedVersionNeverRan(t *testing.T) {
	t.Parallel()
	d, runs := refusing(t)
	if h := d.must("plugin", "history", "shop").lines(t); h[0]["status"] != "refused" || h[1]["status"] != "runs" {
		t.Errorf("history: %v", h)
	}
	d.must("plugin", "deploy", "shop", "--file", d.module("three", variant(runs, "3")))
	d.must("plugin", "rollback", "shop")
	d.wantRuns(runs)
}

func TestARefusedCanaryIsNotPromoted(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	d.refused(1, []string{"plugin", "deploy", "shop", "--file", d.module("trap", startTrap()), "--canary", "10%"}, "cannot try")
	d.restart()
	d.awaitRefusal(startTrap())
	d.refused(1, []string{"plugin", "promote", "shop"}, "is not promoted", "parley plugin rollback shop")
}

// TestAnEarlierSourceDeploysNothing, and the log says how to get it.
func TestAnEarlierSourceDeploysNothing(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	first := handlerModule(1, "parley_handle")
	d.must("plugin", "deploy", "shop", "--file", d.module("two", variant(first, "2")))
	d.module("source", variant(first, "3"))
	d.restart()
	redistest.Eventually(t, "the new source to be deployed", func() bool { return len(d.must("plugin", "history", "shop").lines(t)) == 3 })
	d.module("source", first)
	d.restart()
	remedy := "plugin rollback shop --to " + sha256Of(first)[:12]
	if log := d.host.err.String(); !strings.Contains(log, remedy) {
		t.Fatalf("the log says %s", log)
	}
	d.wantRuns(variant(first, "3"))
	d.must(strings.Fields(remedy)...)
	d.wantRuns(first)
}
