package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/server/remote"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// project is a host with the plugins a, b and c, whose first versions are "0".
type project struct {
	*remoteHost
	header string
	broker *redisbroker.Broker
}

const projectEntries = `queues: [{name: qa}, {name: qb}, {name: qc}]
plugins:
  - {name: a, source: a.wasm, queue: qa}
  - {name: b, source: b.wasm, queue: qb}
  - {name: c, source: c.wasm, queue: qc}
`

var projectPlugins = []string{"a", "b", "c"}

func newProject(t *testing.T, s cli, edits ...string) *project {
	port, err := redistest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	p := &project{
		remoteHost: &remoteHost{deployment: &deployment{cli: s, dir: t.TempDir()}},
		header:     fmt.Sprintf("name: shop\nhost: {cache: %q, api: {listen: '127.0.0.1:%d'}}\n", compiled.Dir(), port),
	}
	p.yaml = p.file("0 0 0", edits...)
	p.host = s.start("serve", "-f", p.yaml)
	p.host.ready()
	redistest.Eventually(t, "the host to be seen", func() bool { return len(p.must("plugin", "list").lines(t)) == 3 })
	p.env = map[string]string{"PARLEY_REMOTE": fmt.Sprint("http://127.0.0.1:", port), "PARLEY_TOKEN": p.token("--role", "manage")}
	if p.broker, err = redisbroker.Open(t.Context(), redisbroker.Options{URL: s.redis, Namespace: s.ns}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = p.broker.Close() })
	return p
}

func (p *project) token(flags ...string) string {
	name := strings.ReplaceAll(strings.Join(flags, ""), "--", "")
	return p.must(append([]string{"token", "create", name}, flags...)...).object(p.t)["token"].(string)
}

func projectModule(plugin, version string) []byte {
	if version == "trap" {
		return variant(startTrap(), plugin)
	}
	return variant(handlerModule(1, "parley_handle"), plugin+version)
}

// file writes a checkout with these versions of the plugins, and returns its config file. edits are old and new texts of that.
func (p *project) file(versions string, edits ...string) string {
	file := writeFile(p.t, "parley.yaml", p.header+strings.NewReplacer(edits...).Replace(projectEntries))
	for i, version := range strings.Fields(versions) {
		if err := os.WriteFile(filepath.Join(filepath.Dir(file), projectPlugins[i]+".wasm"), projectModule(projectPlugins[i], version), 0o600); err != nil {
			p.t.Fatal(err)
		}
	}
	return file
}

// state returns the versions that Redis has at one moment, and the deployments that have a trial.
func (p *project) state() (versions string, trials []model.Deployment) {
	p.t.Helper()
	all, err := p.broker.Deployments(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	found := []string{"0", "0", "0"}
	for _, d := range all {
		for version := 1; version < 100; version++ {
			if d.Digest == sha256Of(projectModule(d.Plugin, fmt.Sprint(version))) {
				found[slices.Index(projectPlugins, d.Plugin)] = fmt.Sprint(version)
			}
		}
		if d.OnTrial() != "" {
			trials = append(trials, d)
		}
	}
	return strings.Join(found, " "), trials
}

func (p *project) want(versions string) {
	p.t.Helper()
	if got, trials := p.state(); got != versions || len(trials) > 0 {
		p.t.Fatalf("got versions %s and %d trials, want %s and none", got, len(trials), versions)
	}
}

// release runs deploy or rollback through the host, and wants it to succeed.
func (p *project) release(args ...string) (r api.Release) {
	p.t.Helper()
	got := p.remotely(append(args, "-o", "json")...)
	if err := json.Unmarshal([]byte(got.out), &r); err != nil || got.code != 0 {
		p.t.Fatalf("parley %v: got %+v", args, got)
	}
	return r
}

// through returns the project behind a proxy, which calls before with the name of each request, and passes on those for which that is true.
func (p *project) through(before func(request string) bool) *remoteHost {
	proxy := p.behind(func(w http.ResponseWriter, r *http.Request, host http.Handler) {
		if before(path.Base(r.URL.Path)) {
			host.ServeHTTP(w, r)
		} else {
			w.WriteHeader(http.StatusForbidden)
		}
	})
	proxy.Start()
	return p.with("PARLEY_REMOTE", proxy.URL)
}

var addedQueue = []string{"{name: qc}", "{name: qc}, {name: audit}"}

func TestAReleaseAndItsRollback(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t))
	events := func() string { return p.must("events").out }
	first, quiet := p.file("1 1 0", addedQueue...), events()
	if plan := p.release("deploy", "-f", first, "--dry-run"); plan.Status != "planned" || len(plan.Definitions) != 1 || plan.Plugins[2].Status != "unchanged" || events() != quiet {
		t.Errorf("the plan is %+v, and the events are\n%s", plan, events())
	}
	p.want("0 0 0")
	one := p.release("deploy", "-f", first, "--note", "Audit")
	p.want("1 1 0")
	p.must("queue", "show", "audit")
	if hosts := one.Plugins[1].Hosts; one.ID == "" || one.Status != "deployed" || len(one.Warnings) > 0 || hosts[0].SHA256 != sha256Of(projectModule("b", "1")) {
		t.Errorf("the release is %+v", one)
	}
	wantContains(t, p.text("plugin", "history", "b"), one.ID)
	wantContains(t, p.text("events", "--type", "plugin_deployed"), "of release "+one.ID)

	quiet = events()
	var requests []string
	again := p.through(func(request string) bool { requests = append(requests, request); return true }).remotely("deploy", "-f", first)
	if !strings.Contains(again.out, one.ID) || events() != quiet || strings.Join(requests, " ") != "Namespace Target PlanRelease SwitchRelease" {
		t.Errorf("a release without a change gave %+v, in the requests %v", again, requests)
	}

	two := p.release("deploy", "-f", p.file("1 2 2"))
	wantContains(t, strings.Join(two.Warnings, "\n"), "queue audit has left the file")
	p.fails(4, "rollback 20200101-000000.000 -f "+first, "no such release")
	p.fails(3, "rollback "+one.ID+" -f "+first, "the latest release is "+two.ID)
	for _, status := range []string{"rolled_back", "unchanged"} {
		if back := p.release("rollback", two.ID, "-f", first); back.Status != status || !strings.Contains(back.Remains[0], "definitions") {
			t.Errorf("got %+v, want %s", back, status)
		}
		p.want("1 1 0")
	}
	p.must("plugin", "deploy", "b", "--file", p.module("fix", projectModule("b", "3")))
	p.fails(3, "rollback -f "+first, "plugin b has changed since release "+one.ID)
	p.must("plugin", "rollback", "b")
	p.must("rollback", "-f", first)
	p.want("0 0 0")
	p.must("queue", "show", "audit")
	p.fails(4, "rollback -f "+first, "no such release")
}

func TestRollbacksNeverMixReleasesAfterARevert(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t))
	for _, versions := range []string{"1 1 0", "2 2 0", "1 2 0"} {
		p.release("deploy", "-f", p.file(versions))
	}
	for _, versions := range []string{"2 2 0", "1 1 0"} {
		p.release("rollback", "-f", p.yaml)
		p.want(versions)
	}
	p.fails(4, "rollback -f "+p.yaml, "no version before it")
	p.want("1 1 0")
}

func TestARejectedModuleStopsItsRelease(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t))
	good := p.release("deploy", "-f", p.file("1 1 1"))
	for _, versions := range []string{"trap 2 2", "2 trap 2", "2 2 trap"} {
		p.fails(1, "deploy -o json -f "+p.file(versions, addedQueue...), "cannot try version", "no plugin was switched")
		p.want("1 1 1")
		p.refused(4, []string{"queue", "show", "audit"})
	}
	if back := p.release("rollback", "-f", p.yaml); back.Status != "trial_ended" || !strings.Contains(back.Remains[0], "parley rollback "+good.ID) {
		t.Errorf("a rollback after a failed deploy gave %+v", back)
	}
	p.want("1 1 1")
	p.release("deploy", "-f", p.file("1 1 2"))
	p.release("rollback", "-f", p.yaml) // the failures are older than this release
	p.want("1 1 1")
}

func TestAReleaseSaysWhatHostsLack(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t))
	quiet := p.must("events").out
	needy := p.file("1 1 1", "queue: qb}", "queue: qb, capabilities: [clock], config: {name: x}, secrets: {KEY: 'env:KEY'}}",
		"queue: qc}\n", "queue: qc}\n  - {name: d, source: c.wasm, queue: audit}\nwebhooks: [{name: in, queue: qa, provider: github, secret: 'env:HOOK'}]\n", addedQueue[0], addedQueue[1])
	const lines = `plugins:
  - name: b
    capabilities:
      - clock
    config:
      name: x
    secrets:
      KEY: 'env:KEY'
  - name: d
    source: c.wasm
    queue: audit
webhooks:
  - name: in
    queue: qa
    provider: github
    secret: 'env:HOOK'
`
	if r := p.remotely("deploy", "-f", needy); r.code != 2 || !strings.Contains(r.err, lines) {
		t.Errorf("got exit %d and\n%s", r.code, r.err)
	}
	p.fails(2, "deploy -o json -f "+needy, "1 host", "plugins.b.secrets.KEY", "webhooks.in")
	p.fails(2, "deploy -f "+writeFile(t, "nameless.yaml", projectEntries), "needs a name")
	if p.want("0 0 0"); p.must("events").out != quiet {
		t.Error("a rejected release has made an event")
	}
	p.host.end()
	p.refused(2, []string{"deploy", "-f", p.file("1 1 1")}, "no running host has plugin a")
}

func TestAFirstVersionJoinsTheSwitch(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t), "source: c.wasm, ", "")
	file := p.file("1 0 1")
	p.release("deploy", "-f", file)
	p.want("1 0 1")
	if back := p.release("rollback", "-f", file); !strings.Contains(back.Remains[0], "plugin c") {
		t.Errorf("got %+v", back)
	}
	p.want("0 0 1")
}

func TestAReleaseGivesNoTokenMoreRights(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t), "queue: qa}", "queue: qa, max_queue_readers: 37}", "{name: qa}", "{name: qa, max_delivery_count: 41}")
	p.apply("services: [{name: //Other, queue: qb}]\nqueues: [{name: qb}]") // which changes the defaults of that queue
	same := []string{"{name: qa}", "{name: qa, max_delivery_count: 41}"}
	file, deployer := p.file("1 1 1", same...), p.with("PARLEY_TOKEN", p.token("--role", "deploy"))
	for _, flags := range []string{"--role operate", "--role manage --entity qa", "--role deploy --plugin a --plugin b"} {
		weak := p.with("PARLEY_TOKEN", p.token(strings.Fields(flags)...))
		weak.fails(5, "deploy -o json -f "+file, "Forbidden")
		weak.fails(5, "rollback -f "+file, "Forbidden")
	}
	altered := deployer.remotely("deploy", "-f", p.file("1 1 1", "{name: qa}", "{name: qa, max_delivery_count: 5}"))
	if altered.code != 5 || !strings.Contains(altered.err, "changes queue qa, which needs the role manage") || regexp.MustCompile(`Forbidden.*41`).MatchString(altered.err) {
		t.Errorf("a change of a queue gave %+v", altered)
	}
	p.want("0 0 0")
	r := deployer.remotely("deploy", "-f", p.file("1 1 1", append(same, "queue: qa}", "queue: qa, max_queue_readers: 2}")...))
	if r.code != 0 || !strings.Contains(r.err, "max_queue_readers (changed)") {
		t.Errorf("got %+v", r)
	}
	p.want("1 1 1")
	deployer.shows("rollback -f " + file)
	p.want("0 0 0")

	ofA := p.token("--role", "deploy", "--plugin", "a")
	onlyA := p.file("1", "  - {name: b, source: b.wasm, queue: qb}\n", "", "source: c.wasm", "config: {k: v}", same[0], same[1])
	if r := p.with("PARLEY_TOKEN", ofA).remotely("deploy", "-f", onlyA, "--dry-run"); r.code != 0 || strings.Contains(r.err, "plugin b") || strings.Contains(r.err, "plugin c") {
		t.Errorf("a token for one plugin got %+v", r)
	}
	cases, closeIdle, err := remote.Open(remote.Options{URL: p.env["PARLEY_REMOTE"], Token: ofA})
	if err != nil {
		t.Fatal(err)
	}
	defer closeIdle()
	pruning := remote.Project{Definitions: broker.Definitions{Origin: broker.Origin{Source: "shop", Prune: true}}}
	pruning.Release.Plugins = []api.ReleasePlugin{{Plugin: "a"}}
	if plan, err := cases.PlanRelease(t.Context(), pruning); err != nil || plan.Release.Definitions != nil {
		t.Errorf("a plan that prunes gave %+v, %v", plan, err)
	}
	first := api.ReleasePlugin{Plugin: "a", SHA256: "other", First: &api.DeployRequest{Plugin: "a", Module: projectModule("a", "7")}}
	if _, err := cases.SwitchRelease(t.Context(), api.ReleaseRequest{Plugins: []api.ReleasePlugin{first}}); !errors.Is(err, broker.ErrDeployedMeanwhile) {
		t.Errorf("an untried version of a running plugin gave %v", err)
	}
}

// TestAKilledReleaseIsWholeOrNothing lets no request through from the nth on, so that the command cannot clean up.
func TestAKilledReleaseIsWholeOrNothing(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	p := newProject(t, newCLI(t))
	old, killedAt := "0 0 0", map[string]bool{}
	for n := 1; ; n++ {
		next := fmt.Sprint(n, n, n)
		file := p.file(next, "{name: qa}", fmt.Sprintf("{name: qa, max_delivery_count: %d}", 20+n))
		ctx, kill := context.WithCancel(t.Context())
		var requests atomic.Int64
		var last atomic.Value
		code := p.through(func(request string) bool {
			if requests.Add(1) == int64(n) {
				last.Store(request)
				kill()
			}
			return ctx.Err() == nil
		}).runWith(ctx, io.Discard, io.Discard, "deploy", "-f", file)
		kill()
		if code == 0 {
			p.want(next)
			break
		}
		killedAt[last.Load().(string)] = true
		versions, trials := p.state()
		if versions != old || slices.ContainsFunc(trials, func(d model.Deployment) bool { return d.TrialDeadline.IsZero() || !d.IsStaged() }) {
			t.Fatalf("killed before request %d: got versions %s, and the trials %+v", n, versions, trials)
		}
		p.release("deploy", "-f", file)
		p.want(next)
		old = next
	}
	if !killedAt["PlanRelease"] || !killedAt["DeployPlugin"] || !killedAt["Apply"] || !killedAt["SwitchRelease"] {
		t.Errorf("it was killed only before %v", killedAt)
	}
}

// abandon runs a deploy that gets no further than its switch, and cannot clean up.
func (p *project) abandon(args ...string) {
	var isKilled atomic.Bool
	r := p.through(func(request string) bool {
		isKilled.CompareAndSwap(false, request == "SwitchRelease")
		return !isKilled.Load()
	}).remotely(append([]string{"deploy", "-f"}, args...)...)
	if !isKilled.Load() {
		p.t.Fatalf("it ended before its switch: %+v", r)
	}
}

func TestTheTrialsOfAKilledReleaseEnd(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t))
	p.abandon(p.file("1 1 0"))
	p.fails(3, "deploy -o json -f "+p.file("0 0 2"), "another deploy has version", "parley rollback")
	p.release("rollback", "-f", p.yaml)
	p.want("0 0 0")
	p.abandon(p.file("1 1 1"), "--trial-timeout", "1s")
	redistest.Eventually(t, "the deadlines to end the trials", func() bool { _, trials := p.state(); return len(trials) == 0 })
	p.want("0 0 0")
	wantContains(t, p.text("plugin", "trial", "a"), "its deadline passed")
}

func TestAReleaseThatRedisLosesGoesBackWhole(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	server := redistest.Start(t, redistest.Persistent())
	p := newProject(t, cli{t, server.URL(), redistest.Namespace(t)})
	file := p.file("1 1 1")
	var written atomic.Int64
	p.through(func(string) bool { written.Store(server.Written(t)); return true }).shows("deploy -f " + file)
	p.want("1 1 1")
	server.Lose(t, written.Load())
	redistest.Eventually(t, "the host to go back", func() bool {
		return strings.Count(p.run("monitor", "--once", "--hosts").out, `"trial_sha256":""`) == 0 && p.remotely("plugin", "list").code == 0
	})
	if versions, trials := p.state(); versions != "0 0 0" || len(trials) != 3 || trials[0].TrialDeadline.IsZero() {
		t.Fatalf("got versions %s, and the trials %+v", versions, trials)
	}
	p.release("deploy", "-f", file)
	p.want("1 1 1")
}

// TestTwoReleasesDoNotMix has both plan before either stages, with the same plugins and with different ones.
func TestTwoReleasesDoNotMix(t *testing.T) {
	t.Parallel()
	for _, pair := range [][2]string{{"1 1 1", "2 2 2"}, {"1 0 0", "0 0 2"}} {
		p := newProject(t, newCLI(t))
		var planned, running sync.WaitGroup
		planned.Add(2)
		var results [2]result
		for i, versions := range pair {
			arrive := sync.OnceFunc(planned.Done)
			file := p.file(versions, "{name: qc}", fmt.Sprintf("{name: qc}, {name: of%d}", i))
			pipeline := p.through(func(request string) bool {
				if request == "DeployPlugin" {
					arrive()
					planned.Wait()
				}
				return true
			})
			running.Go(func() { defer arrive(); results[i] = pipeline.remotely("deploy", "-f", file) })
		}
		running.Wait()
		want := "0 0 0"
		for i, r := range results {
			if r.code == 0 {
				want = pair[i]
				p.refused(4, []string{"queue", "show", fmt.Sprint("of", 1-i)})
			}
		}
		p.want(want)
		if want == "0 0 0" && pair[0] == "1 1 1" {
			t.Errorf("neither has succeeded: %+v", results)
		}
	}
}

func TestAReleaseDoesNotSwitchBesideAPluginThatHasChanged(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t))
	other := p.module("other", projectModule("c", "2"))
	p.through(func(request string) bool {
		return request != "SwitchRelease" || p.run("plugin", "deploy", "c", "--file", other).code == 0
	}).fails(3, "deploy -o json -f "+p.file("1 1 0"), "of plugin c neither runs", "no plugin was switched")
	p.want("0 0 2")
}

func TestAReleaseIsPromotedOnlyIfEveryCanaryPasses(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t))
	file := p.file("1 1 0", addedQueue...)
	promote := func(timeout string, queues ...string) result {
		command := p.cli.start("deploy", "-f", file, "--canary", "50%", "--promote", "--min-attempts", "5", "--trial-timeout", timeout)
		redistest.Eventually(t, "the command to end", func() bool {
			for _, queue := range queues {
				p.must("send", queue, "--count", "10", "--body", "x")
			}
			select {
			case <-command.done:
				return true
			default:
				return false
			}
		})
		return command.end()
	}
	if r := promote("3s", "qa"); r.code != 1 || !strings.Contains(r.err, "is not promoted") || !strings.Contains(r.err, "definitions that were applied stay") {
		t.Errorf("without messages for b: got %+v", r)
	}
	p.want("0 0 0")
	if r := promote("10m", "qa", "qb"); r.code != 0 {
		t.Errorf("got %+v", r)
	}
	p.want("1 1 0")

	file = p.file("2 2 0")
	p.release("deploy", "-f", file, "--canary", "10%")
	if versions, trials := p.state(); versions != "1 1 0" || len(trials) != 2 || trials[1].Canary.Share != 0.1 || !trials[1].TrialDeadline.IsZero() {
		t.Errorf("without --promote: got versions %s, and the trials %+v", versions, trials)
	}
	p.release("deploy", "-f", file)
	p.want("2 2 0")
}

func TestWorkflowsKeepTheirVersionsThroughAReleaseAndItsRollback(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	first := fixture(t, compiled.PluginFile(t, "testdata/waits"))
	second := variant(first, "2")
	p := newProject(t, newCLI(t), "{name: qa}", "{name: qa, jobs: {}}", "source: a.wasm, ", "")
	release := func(module []byte, others string) {
		file := p.file("0 "+others, "{name: qa}", "{name: qa, jobs: {}}", "a.wasm", p.module("workflow", module))
		p.release("deploy", "-f", file, "--allow", "--wait", "5m")
	}
	begin := func(id string) {
		p.must("job", "start", "qa", "--id", id, "--body", "null")
		redistest.Eventually(t, "the job to wait", func() bool { return p.must("job", "show", "qa", id).object(t)["status"] == "waiting" })
	}
	finish := func(id string, module []byte) {
		p.must("job", "signal", "qa", id, "go")
		p.must("job", "wait", "qa", id, "--wait", "5m")
		wantContains(t, p.must("job", "list", "qa", "--status", "completed", "--version", sha256Of(module)).out, id)
	}
	release(first, "0 0")
	begin("before")
	begin("throughout")
	release(second, "1 1")
	begin("during")
	finish("before", first)
	if back := p.release("rollback", "-f", p.file("0 0 0"), "--wait", "5m"); !strings.Contains(fmt.Sprint(back.Warnings), "still has 1 unfinished job") {
		t.Errorf("the rollback is %+v", back)
	}
	finish("throughout", first)
	finish("during", first) // its version was withdrawn, and its journal replays
}

func TestAReleaseLeavesTheTrialsThatBeganAfterItsPlan(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t))
	other := p.module("other", projectModule("a", "2"))
	overtake := sync.OnceFunc(func() { p.run("plugin", "deploy", "a", "--file", other, "--canary", "0%", "--trial-timeout", "1h") })
	p.through(func(request string) bool {
		if request == "DeployPlugin" {
			overtake()
		}
		return true
	}).fails(3, "deploy -o json -f "+p.file("1 1 1"), "another command", "no plugin was switched")
	if versions, trials := p.state(); versions != "0 0 0" || len(trials) != 1 || trials[0].OnTrial() != sha256Of(projectModule("a", "2")) {
		t.Errorf("got versions %s, and the trials %+v", versions, trials)
	}
}

func TestARollbackIsRejectedIfAPluginHasLostItsRelease(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t))
	for _, versions := range []string{"1 1 0", "2 2 0", "3 3 0"} {
		p.release("deploy", "-f", p.file(versions))
	}
	p.must("plugin", "deploy", "a", "--file", p.module("again", projectModule("a", "2")))
	p.must("plugin", "rollback", "a")
	p.release("rollback", "-f", p.yaml)
	p.fails(4, "rollback -f "+p.yaml, "changed 2 plugins")
	p.want("2 2 0")
}

func TestDeployingTheStableCodeEndsItsCanariesAndMakesNoRelease(t *testing.T) {
	t.Parallel()
	p := newProject(t, newCLI(t))
	p.release("deploy", "-f", p.file("1 1 0"))
	p.release("deploy", "-f", p.file("2 2 0"), "--canary", "50%")
	reverted := p.release("deploy", "-f", p.file("1 1 0", addedQueue...))
	p.want("1 1 0")
	if _, trials := p.state(); len(trials) > 0 || reverted.ID != "" || !strings.Contains(strings.Join(reverted.Warnings, ""), "ended the trial") {
		t.Errorf("got %+v, and the trials %+v", reverted, trials)
	}
}
