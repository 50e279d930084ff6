package server

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inadmin"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// tester returns an Admin like that of the host's API.
func (x *templateRig) tester() *admin.Admin {
	a := admin.New(x.client)
	inadmin.Of(a).UseTestLoader(x.newTestRuns().load)
	return a
}

func (x *templateRig) try(req api.TryRequest) inadmin.Replayed {
	x.t.Helper()
	result, err := inadmin.Of(x.tester()).TryPlugin(x.t.Context(), req)
	x.must(err)
	return result
}

func withBody(body string) api.TryRequest {
	return api.TryRequest{Plugin: "t-a", Message: api.Outgoing{Body: []byte(body)}}
}

func TestATestRunChoosesItsVersionAndChecksItsCaller(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	x.deploy("t-a", module("1"))
	x.deploy("t-a", module("2"))
	for version, want := range map[string]string{"": "2", sha256Of(module("1"))[:8]: "1"} {
		if got := x.try(api.TryRequest{Plugin: "t-a", Version: version}); got.Digest != sha256Of(module(want)) || got.Outcome != "committed" {
			t.Errorf("version %q: got %+v", version, got.Replay)
		}
	}
	x.awaitUsage("t-a", func(u api.PluginUsage) bool { return u.Attempts == 2 && u.Messages == 0 })

	for want, req := range map[string]api.TryRequest{
		"no version ffff":    {Plugin: "t-a", Version: "ffff"},
		"no module of":       {Plugin: "t-absent"},
		"needs a session id": {Plugin: "t-a", State: map[string]string{"k": "v"}},
		"takes no delay":     {Plugin: "t-a", Message: api.Outgoing{Delay: time.Second}},
		"262144":             {Plugin: "t-a", Message: api.Outgoing{Body: make([]byte, 1<<20)}},
	} {
		_, err := inadmin.Of(x.tester()).TryPlugin(t.Context(), req)
		wantError(t, err, want)
	}
	_, err := inadmin.Of(x.admin).TryPlugin(t.Context(), withBody(""))
	wantError(t, err, "needs a host")
	for want, p := range map[string]api.Principal{
		"true false":    {Role: api.RoleDeploy, Plugins: []string{"t-a"}},
		"true true":     {Role: api.RoleManage, Scopes: []string{"t-a"}},
		"false false":   {Role: api.RoleManage, Scopes: []string{"t-b"}},
		"false false ":  {Role: api.RoleDeploy, Plugins: []string{"t-b"}},
		"false false  ": {Role: api.RoleOperate},
	} {
		_, dry := inadmin.Of(x.tester()).TryPlugin(admin.WithPrincipal(t.Context(), p), withBody(""))
		_, live := inadmin.Of(x.tester()).TryPlugin(admin.WithPrincipal(t.Context(), p), api.TryRequest{Plugin: "t-a", LiveHTTP: true})
		if fmt.Sprint(dry == nil, live == nil) != strings.TrimSpace(want) {
			t.Errorf("%+v: got %v, and with live HTTP %v", p, dry, live)
		}
	}
}

func TestAFloodOfTestRunsDelaysNoRealWork(t *testing.T) {
	t.Parallel()
	x := newTemplateRig(t, oneTemplate)
	slots := max(runtime.GOMAXPROCS(0)/4, 1)
	runs, release := x.newTestRuns(), make(chan struct{})
	var flood sync.WaitGroup
	var running atomic.Int64
	for n := range slots + 3 {
		name := fmt.Sprint("t-", n)
		x.deploy(name, module("1"))
		flood.Go(func() {
			err := runs.load(t.Context(), name, "", func(*inadmin.TestVersion) error {
				running.Add(1)
				<-release
				return nil
			})
			if err != nil {
				t.Error(err)
			}
		})
	}
	redistest.Eventually(t, "the slots to fill", func() bool { return running.Load() == int64(slots) })
	for range 100 {
		if err := runs.load(t.Context(), "t-0", "", nil); broker.KindOf(err) != broker.ErrorQuota {
			t.Fatalf("a second test run got %v", err)
		}
	}
	x.deploy("t-real", module("1"))
	x.run("t-real", "")
	x.run("t-0", "")
	gone, leave := context.WithCancel(t.Context())
	leave()
	wantError(t, runs.load(gone, "t-real", "", nil), "canceled")
	if running.Load() != int64(slots) {
		t.Errorf("%d test runs have run at once", running.Load())
	}
	close(release)
	flood.Wait()
}

func TestATestRunReturnsAllAndCommitsNothing(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	var calls atomic.Int64
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		calls.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	t.Cleanup(service.Close)
	x := newTemplateRig(t, fmt.Sprintf(`{host: {cache: CACHE, outbound: {allow_networks: [127.0.0.0/8]}}, queues: [{name: results}],
  plugin_templates: [{name: "t-*", secret_key: "env:FIRST", capabilities: ["queue:results", "http:%s"]}]}`, service.URL))
	const secret = "hunter22hunter22"
	x.setSecret("t-a", secret)
	x.deploy("t-a", tenantModule(t))

	got := x.try(withBody("values"))
	if text := fmt.Sprint(got.Replay); got.Outcome != "committed" || !strings.Contains(text, "  16") || !strings.Contains(text, "my token is ***") {
		t.Errorf("got %s", text)
	}
	if got := x.try(withBody("send t-b")); got.Outcome != "rolled_back" {
		t.Errorf("a send without a grant: got %+v", got.Replay)
	}
	if got := x.try(withBody("leak " + service.URL)); got.StoppedCall == nil || calls.Load() > 0 || strings.Contains(fmt.Sprint(got, *got.StoppedCall), secret) {
		t.Errorf("got %+v after %d calls", got, calls.Load())
	}
	live := withBody("fetch " + service.URL)
	live.LiveHTTP = true
	for i := range 12 { // enough to open a shared breaker
		if got := x.try(live); len(got.Calls) != 1 || got.Calls[0].Status != 503 || calls.Load() != int64(i+1) {
			t.Fatalf("got %+v", got.Replay)
		}
	}
	healthy := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(healthy.Close)
	live.Message = api.Outgoing{MessageID: "commits", Body: []byte("leak " + healthy.URL)}
	got = x.try(live)
	if text, _ := got.Text(); len(got.Staged) != 1 || strings.Contains(fmt.Sprint(got.Replay, string(text)), secret) {
		t.Errorf("got %s", text)
	}
	x.awaitUsage("t-a", func(u api.PluginUsage) bool { return u.Attempts == 16 && u.HTTPCalls == 12 && u.Messages+u.Failed == 0 })
	detail, err := x.admin.Plugin(t.Context(), api.PluginRequest{Plugin: "t-a"})
	if x.must(err); x.info("results").Counts.Total+detail.Total.Attempts > 0 || len(detail.Failures)+len(x.logLines("t-a")) > 0 || x.hasLogged("circuit breaker") {
		t.Errorf("a test run has left %+v", detail)
	}
}

func TestATestRunTakesAWorkflowToItsFirstWait(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	x := newTemplateRig(t, `{host: {cache: CACHE}, plugin_templates: [{name: "t-*", queue: {jobs: {}}}]}`)
	x.deploy("t-a", string(compiled.Plugin(t, "testdata/tried")))
	for input, want := range map[string]string{`"end"`: `committed completed "ran"`, `"wait"`: "committed waiting ", `"child"`: "committed waiting ", `"fail"`: "rolled_back retrying "} {
		got := x.try(withBody(input))
		if fmt.Sprint(got.Outcome, " ", got.Status, " ", got.Result) != want || len(got.Logs) != 1 {
			t.Errorf("%s: got %+v, want %s", input, got.Replay, want)
		}
	}
	if total := x.info("t-a").Counts.Total; total > 0 {
		t.Errorf("the queue has %d messages", total)
	}
}
