package model

import (
	"errors"
	"fmt"
	"testing"

	"parley/broker"
)

// trying is what is on trial, and what runs.
func trying(d Deployment) string {
	return fmt.Sprintf("%s, canary %s %v, shadow %s", d.Digest, d.Canary.Digest, d.Canary.Share, d.Shadow)
}

func TestAVersionIsTried(t *testing.T) {
	b := DeployedVersion{Digest: "b"}
	d := running("a").Try(b, 0.1)
	if got := trying(d); got != "a, canary b 0.1, shadow " || d.Trial != 2 || versions(d) != "b a*" {
		t.Errorf("a canary: %s, trial %d, versions %s", got, d.Trial, versions(d))
	}
	d.Revision++
	if more := d.Try(b, 0.5); trying(more) != "a, canary b 0.5, shadow " || more.Trial != 2 {
		t.Errorf("a greater share: %s, trial %d", trying(more), more.Trial)
	}
	if staged := d.Try(b, 0); trying(staged) != "a, canary b 0, shadow " || staged.Trial != 2 || !staged.IsStaged() || d.IsStaged() {
		t.Errorf("no share: %s, trial %d", trying(staged), staged.Trial)
	}
	if shadow := d.TryShadow(b); trying(shadow) != "a, canary  0, shadow b" || shadow.Trial != 3 {
		t.Errorf("a shadow instead: %s, trial %d", trying(shadow), shadow.Trial)
	}
	for what, end := range map[string]func() (Deployment, error){
		"a rollback":        func() (Deployment, error) { return d.RollBack("") },
		"a promotion":       d.Promote,
		"another version":   func() (Deployment, error) { return d.Deploy(DeployedVersion{Digest: "c"}), nil },
		"a failure":         func() (Deployment, error) { return d.GiveUp(&Trial{Canary: Tally{Units: 9, Failed: 8}}), nil },
		"one that is named": func() (Deployment, error) { return d.RollBack("b") },
	} {
		got, err := end()
		want := map[string]string{"a promotion": "b", "another version": "c", "one that is named": "b"}[what]
		if want == "" {
			want = "a"
		}
		if err != nil || got.OnTrial() != "" || got.Trial != 0 || got.Digest != want || (got.GivenUp != nil) != (what == "a failure") {
			t.Errorf("after %s: %s, %v, want %s", what, trying(got), err, want)
		}
		if what == "a promotion" {
			if back, err := got.RollBack(""); err != nil || back.Digest != "a" {
				t.Errorf("a rollback of a promoted canary leads to %s, %v", back.Digest, err)
			}
		}
	}
	if _, err := running("a").Promote(); !errors.Is(err, broker.ErrNoTrial) {
		t.Errorf("a promotion without a trial: %v", err)
	}
}

// TestACanaryBeforeAnyDeployment: the first host that hears of it says what runs, and a rollback ends there.
func TestACanaryBeforeAnyDeployment(t *testing.T) {
	d := Deployment{Plugin: "shop"}.Try(DeployedVersion{Digest: "b"}, 0.1)
	d.Revision++
	met, changed := d.Meet(DeployedVersion{Digest: "s"}, false)
	if !changed || trying(met) != "s, canary b 0.1, shadow " || versions(met) != "b s*" {
		t.Errorf("%v, %s, versions %s", changed, trying(met), versions(met))
	}
	if p, err := met.Promote(); err != nil || p.Digest != "b" {
		t.Errorf("its promotion: %s, %v", trying(p), err)
	}
}

func TestARollbackLeadsOnFromAVersionThatWasOnlyTried(t *testing.T) {
	d, _ := running("a").Try(DeployedVersion{Digest: "b"}, 0.1).GiveUp(&Trial{}).RollBack("b")
	if back, err := d.RollBack(""); d.Digest != "b" || back.Digest != "a" || err != nil {
		t.Errorf("from %s to %s, %v", d.Digest, back.Digest, err)
	}
}
