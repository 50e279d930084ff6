package hosttest

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/internal/model"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

func module(x *rig, version byte) []byte {
	code := bytes.Clone(compiled.Plugin(x.TB, "../testdata/versioned"))
	marker := []byte("workflow version ")
	code[bytes.Index(code, marker)+len(marker)] = version
	return code
}

// pluginHost starts a host whose config file has that version as its source. Each further key of the plugin begins with a comma.
func pluginHost(x *rig, version byte, keys ...string) (stop func()) {
	source := filepath.Join(x.TempDir(), "m.wasm")
	x.check(os.WriteFile(source, module(x, version), 0o600))
	x.config = queues + fmt.Sprintf("host: {cache: %q}\nplugins: [{name: p, queue: in, source: %q%s}]", compiled.Dir(), source, strings.Join(keys, ""))
	return x.host()
}

// change changes the deployment, and waits until the host has logged that once more, unless it is empty.
func change(x *rig, logs string, edit func(model.Deployment) model.Deployment) {
	before := strings.Count(x.logged(), logs)
	x.eventually("the change", func() bool {
		d, err := x.Deployment(x.ctx, "p")
		x.check(err)
		_, err = x.ChangeDeployment(x.ctx, d, edit(d))
		return err == nil
	})
	x.eventually(logs, func() bool { return logs == "" || strings.Count(x.logged(), logs) > before })
}

func store(x *rig, code []byte) model.DeployedVersion {
	digest, err := x.StoreModule(x.ctx, code)
	x.check(err)
	return model.DeployedVersion{Digest: digest}
}

func deploy(x *rig, version byte) {
	v := store(x, module(x, version))
	change(x, "switched versions", func(d model.Deployment) model.Deployment { return d.Deploy(v) })
	x.eventually("the host to report its version", func() bool { // as parley plugin deploy waits
		plugins, err := admin.New(x.client).Plugins(x.ctx)
		x.check(err)
		p := plugins[slices.IndexFunc(plugins, func(p api.Plugin) bool { return p.Plugin == "p" })]
		return slices.ContainsFunc(p.Hosts, func(h api.HostVersion) bool { return h.SHA256 == v.Digest })
	})
}

func waiting(x *rig, id, input string) {
	x.start(id, input)
	x.await(id, "waiting")
}

func finish(x *rig, id, want string) {
	x.Helper()
	x.signal(id, "go", "")
	x.await(id, want)
}

func TestAJobKeepsItsVersionWhenAStepIsRenamed(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	stop := pluginHost(x, 'A')
	waiting(x, "old", "")
	waiting(x, "fatal", "fatal")
	waiting(x, "bug", "bug")
	stop()
	pluginHost(x, 'R') // nothing was ever deployed, so only the hold has version A
	waiting(x, "new", "")
	held, err := x.HeldVersions(x.ctx)
	x.check(err)
	if x.check(x.ReleaseVersions(x.ctx)); len(held) != 2 || held[0].Jobs+held[1].Jobs != 4 {
		t.Errorf("held: %+v", held)
	}
	finish(x, "old", `completed: "AA"`)
	finish(x, "new", `completed: "RR"`)
	finish(x, "fatal", `failed: step "ship" failed: no such address`)
	x.equal("log lines, without those of replays", strings.Count(x.logged(), "before the first step"), 4)

	finish(x, "bug", `failed: Bug: step "ship": in version A`)
	x.retry("bug") // it does not replay on R
	x.await("bug", "failed: Bug")
	deploy(x, 'B')
	x.retry("bug")
	x.await("bug", `completed: "AB"`)
	x.equal("sent", x.sent(), []string{"old", "fatal", "bug", "new"})
}

func TestARestartADeployAndARollbackCountThePinnedJobs(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	stop := pluginHost(x, 'B')
	waiting(x, "a", "")
	stop()
	pluginHost(x, 'A')
	const logged = `jobs=1 remedy="parley job upgrade in"`
	x.eventually("the host's log line", func() bool { return strings.Contains(x.logged(), logged) })

	a := admin.New(x.client)
	deployed, err := a.DeployPlugin(x.ctx, api.DeployRequest{Plugin: "p", Module: module(x, 'R'), Wait: time.Minute}, nil)
	x.check(err)
	x.equal("pinned jobs and warnings", fmt.Sprint(deployed.Deployed.Jobs, deployed.Warnings), "1 []")
	x.eventually("its line after the switch", func() bool { return strings.Count(x.logged(), logged) == 2 })
	waiting(x, "b", "")
	rolledBack, err := a.RollBackPlugin(x.ctx, api.RollbackRequest{Plugin: "p", Wait: time.Minute}, nil)
	x.check(err)
	x.equal("pinned jobs", rolledBack.Deployed.Jobs, int64(2))
	x.mentions(fmt.Sprint(rolledBack.Warnings), "still has 1 unfinished job;")
}

func TestEndingACanaryMovesOnlyTheJobsThatReplayOnTheStableVersion(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	pluginHost(x, 'A')
	for canary, want := range map[byte]string{'R': "RR", 'B': "BA"} {
		v := store(x, module(x, canary))
		change(x, "started a canary", func(d model.Deployment) model.Deployment { return d.Try(v, 0.5) })
		for i := range 40 {
			waiting(x, fmt.Sprint(i), "")
		}
		change(x, "", func(d model.Deployment) model.Deployment {
			d, _ = d.RollBack("")
			return d
		})
		x.eventually("the end of the canary", func() bool {
			hosts, err := x.ListHosts(x.ctx)
			return err == nil && !strings.Contains(fmt.Sprint(hosts), v.Digest)
		})
		results := map[string]bool{}
		for i := range 40 {
			x.signal(fmt.Sprint(i), "go", "")
			results[string(x.await(fmt.Sprint(i), "completed").Result)] = true
		}
		x.equal("results", results, map[string]bool{`"AA"`: true, `"` + want + `"`: true})
	}
}

func TestAnUpgradeMovesTheJobsThatReplayAndListsTheOthers(t *testing.T) {
	tier.Slow(t)
	x := newRig(t)
	stop := pluginHost(x, 'A')
	waiting(x, "a", "")
	deploy(x, 'R')
	waiting(x, "r", "")
	stop()
	pluginHost(x, 'B')
	a, ctx := admin.New(x.client), admin.WithPrincipal(x.ctx, api.Principal{Role: api.RoleManage})
	upgrade := func(req api.UpgradeRequest) (outcomes []string) {
		req.Queue = "in"
		x.check(a.UpgradeJobs(ctx, req, compiled.Dir(), func(u api.JobUpgrade) error {
			why, _, _ := strings.Cut(u.Error, ";")
			outcomes = append(outcomes, strings.TrimSpace(u.ID+" "+u.Outcome+" "+why))
			return nil
		}))
		return outcomes
	}
	pinned := func() (jobs []int64) {
		versions, err := a.PluginVersions(ctx, "p")
		x.check(err)
		for _, v := range versions {
			jobs = append(jobs, v.Jobs)
		}
		return jobs
	}
	const stays = `r stays JournalMismatch: entry 1 of the journal is step "renamed R", but the code now has step "charge" there`
	x.equal("a module that is not deployed", upgrade(api.UpgradeRequest{DryRun: true, Module: module(x, 'C')}), []string{stays, "a replays"})
	x.eventually("the source in the history", func() bool { // until then the list has it too, but last
		d, err := x.Deployment(x.ctx, "p")
		x.check(err)
		return len(d.History) == 3
	})
	x.equal("jobs of B, R and A", pinned(), []int64{0, 1, 1})
	x.equal("the upgrade", upgrade(api.UpgradeRequest{}), []string{stays, "a moved"})
	x.equal("jobs afterwards", pinned(), []int64{1, 1, 0})
	finish(x, "a", `completed: "AB"`)
	finish(x, "r", `completed: "RR"`)
	x.equal("sent", x.sent(), []string{"a", "r"})
}
