package cli

import (
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
)

// onTrial is the digest of the version that the host has on trial.
func (d *deployment) onTrial() any {
	return d.must("monitor", "--once", "--hosts").lines(d.t)[0]["trial_sha256"]
}

// TestASourceInTheHistoryIsNotDeployedAgain: a build that was rolled back, or is only on trial, may still be what the config file names.
func TestASourceInTheHistoryIsNotDeployedAgain(t *testing.T) {
	t.Parallel()
	for _, how := range []string{"rolled back", "--shadow", "--canary=10%"} {
		t.Run(how, func(t *testing.T) {
			d := deployments(t)
			good := handlerModule(1, "parley_handle")
			deploy := []string{"plugin", "deploy", "shop", "--file", d.module("source", variant(good, "broken"))}
			if how == "rolled back" {
				d.must(deploy...)
				d.must("plugin", "rollback", "shop")
			} else {
				d.must(append(deploy, how)...)
			}
			d.restart()
			if d.runs() != sha256Of(good) {
				t.Fatal("the restart deployed the source")
			}
			d.wantRuns(good)
			if got := d.must("plugin", "list").object(t)["sha256"]; got != sha256Of(good) {
				t.Errorf("deployed is %v", got)
			}
		})
	}
}

func TestRollbackAfterAnAbortedCanaryKeepsTheRunningVersion(t *testing.T) {
	t.Parallel()
	first := handlerModule(1, "parley_handle")
	d, good, canary := trials(t, first), variant(first, "2"), moody(t)
	d.must("plugin", "deploy", "shop", "--file", d.module("good", good))
	d.must("plugin", "deploy", "shop", "--file", d.module("canary", canary), "--canary", "50%")
	d.sendMany(400)
	redistest.Eventually(t, "the canary to be aborted", func() bool { return d.must("plugin", "trial", "shop").object(t)["status"] == "given_up" })
	for range 2 {
		r := d.run("plugin", "rollback", "shop")
		if j := r.object(t); r.code != 0 || j["sha256"] != sha256Of(good) || j["status"] != "trial_ended" {
			t.Fatalf("exit %d: %v", r.code, j)
		}
		if !strings.Contains(r.err, sha256Of(canary)[:12]) || !strings.Contains(r.err, "--to "+sha256Of(first)[:12]) {
			t.Errorf("the warning is %q", r.err)
		}
	}
	d.must("plugin", "rollback", "shop", "--to", sha256Of(first)[:12])
	d.wantRuns(first)
}

func TestDeployWarnsAboutAnotherManifestName(t *testing.T) {
	t.Parallel()
	named := func(name, version string) []byte {
		return withManifest(t, variant(handlerModule(1, "parley_handle"), version), "name: "+name)
	}
	d := trials(t, named("orders", "1")) // the config file calls the plugin shop
	d.must("plugin", "deploy", "shop", "--file", d.module("two", named("orders", "2")))
	for _, flags := range [][]string{{"--shadow"}, nil} {
		r := d.run(append([]string{"plugin", "deploy", "shop", "--file", d.module("other", named("billing", "3"))}, flags...)...)
		if r.code != 0 || !strings.Contains(r.err, "warning") || !strings.Contains(r.err, "billing") || !strings.Contains(r.err, "orders") {
			t.Errorf("%v: exit %d, stderr %q", flags, r.code, r.err)
		}
	}
}

func TestAVersionThatEveryHostRejectsIsNotCalledDeployed(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	trap := d.module("trap", startTrap())
	for _, flags := range [][]string{{"--canary=10%"}, {"--shadow"}, nil, nil} { // the last one changes nothing
		r := d.run(append([]string{"plugin", "deploy", "shop", "--file", trap}, flags...)...)
		if status := r.object(t)["status"]; r.code != 1 || status != "refused" {
			t.Errorf("%v: exit %d, status %v", flags, r.code, status)
		}
	}
}

func TestATrialEndsWhenRedisLosesItsRecord(t *testing.T) {
	t.Parallel()
	for _, flag := range []string{"--canary=50%", "--shadow"} {
		t.Run(flag, func(t *testing.T) {
			d := deployments(t)
			d.must("plugin", "deploy", "shop", "--file", d.module("next", variant(handlerModule(1, "parley_handle"), "2")), flag)
			redis := redistest.Shared(t).Client(t)
			keys := redis.Keys(t.Context(), "*"+d.ns+"*:plugins").Val()
			if n := redis.Del(t.Context(), keys...).Val(); n != 1 {
				t.Fatalf("deleted %d of %v", n, keys)
			}
			redistest.Eventually(t, "the trial to end", func() bool { return d.onTrial() == "" })
			if log := d.host.err.String(); !strings.Contains(log, "no record of the trial") {
				t.Errorf("the log is %s", log)
			}
		})
	}
}
