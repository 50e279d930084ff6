package model

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/broker"
)

// running is a plugin whose versions were deployed one after the other.
func running(digests ...string) Deployment {
	d := Deployment{Plugin: "shop", Revision: int64(len(digests))}
	for _, digest := range digests {
		d = d.Deploy(DeployedVersion{Digest: digest})
	}
	return d
}

// versions are the digests of a history; a star marks the one that runs.
func versions(d Deployment) string {
	var all []string
	for _, v := range d.History {
		if v.Digest == d.Digest {
			v.Digest += "*"
		}
		all = append(all, v.Digest)
	}
	return strings.Join(all, " ")
}

func TestDP_4_a_source_wins_once_it_has_changed(t *testing.T) {
	source := func(digest string) DeployedVersion { return DeployedVersion{Digest: digest} }
	never := Deployment{Plugin: "shop"}
	if _, changed := never.Meet(source("s1"), true); changed {
		t.Error("a plugin that was never deployed was changed")
	}
	d, changed := running("a", "b").Meet(source("s1"), true)
	if !changed || versions(d) != "b* a s1" {
		t.Errorf("deployed before any host named a source: %v, %s", changed, versions(d))
	}
	if first, err := running("a").RollBack(""); err == nil {
		t.Errorf("a rollback behind the first version led to %s", first.Digest)
	}
	if met, _ := running("a").Meet(source("s1"), false); true {
		if back, err := met.RollBack(""); err != nil || back.Digest != "s1" {
			t.Errorf("a rollback behind the first version led to %s, %v; want the source", back.Digest, err)
		}
	}
	if again, changed := d.Meet(source("s1"), true); changed || again.Digest != "b" {
		t.Errorf("a restart with the same source: %v, %s runs", changed, again.Digest)
	}
	if other, changed := d.Meet(source("s2"), false); !changed || other.Digest != "b" {
		t.Errorf("a host that runs with an older file: %v, %s runs", changed, other.Digest)
	}
	if d, changed = d.Meet(source("s2"), true); !changed || versions(d) != "s2* b a s1" {
		t.Errorf("a restart with another source: %v, %s", changed, versions(d))
	}
}

func TestDP_5_a_rollback_returns_to_what_ran_before(t *testing.T) {
	d := running("a", "b", "c")
	for _, step := range []struct{ deploy, to, want string }{
		{"", "", "c b* a"},
		{"", "", "c b a*"},
		{"d", "", "d* c b a"},
		{"", "", "d c b a*"}, // not to c, which was rolled back
		{"", "c", "d c* b a"},
		{"b", "", "b* d c a"},
		{"", "", "b d c* a"},
		{"c", "", "b d c* a"}, // what runs already
	} {
		var err error
		if step.deploy != "" {
			d = d.Deploy(DeployedVersion{Digest: step.deploy})
		} else if d, err = d.RollBack(step.to); err != nil {
			t.Fatal(err)
		}
		if got := versions(d); got != step.want {
			t.Fatalf("%+v: got %s", step, got)
		}
	}
}

func TestRollbacksThatAreRefused(t *testing.T) {
	for to, want := range map[string]*broker.Error{"x": broker.ErrUnknownModule, "": broker.ErrUnknownModule, "a": broker.ErrInvalid} {
		d := running("ab1", "ab2")
		d.Digest = "ab1"
		if _, err := d.RollBack(to); !errors.Is(err, want) {
			t.Errorf("to %q: %v", to, err)
		}
	}
	if d, err := running("ab1", "ab2").RollBack("AB1"); err != nil || d.Digest != "ab1" {
		t.Errorf("by its beginning: %s, %v", d.Digest, err)
	}
}

func TestOldVersionsGoUnlessTheyRun(t *testing.T) {
	d := running("first", "second")
	d.Digest = "first"
	for i := range KeptVersions + 5 {
		d = d.Try(DeployedVersion{Digest: fmt.Sprint(i)}, 0.1)
	}
	if got := d.Modules(); len(got) != KeptVersions+1 || got[len(got)-1] != "first" {
		t.Errorf("kept %q", got)
	}
}

func TestSignaturesStayWithTheirVersion(t *testing.T) {
	by := func(names ...string) (all []broker.ModuleSignature) {
		for _, n := range names {
			all = append(all, broker.ModuleSignature{Signature: []byte(n)})
		}
		return all
	}
	text := func(d Deployment, digest string) string {
		v, _ := d.Version(digest)
		var all []string
		for _, s := range v.Signatures {
			all = append(all, string(s.Signature))
		}
		return strings.Join(all, " ")
	}
	before := running("a").Deploy(DeployedVersion{Digest: "b", Signatures: by("anna")})
	d, changed := before.Sign("b", by("ben"))
	if !changed || text(d, "b") != "ben anna" || text(before, "b") != "anna" || text(d, "a") != "" {
		t.Errorf("one more: %v, %q, and before %q", changed, text(d, "b"), text(before, "b"))
	}
	if _, changed := d.Sign("b", by("anna")); changed {
		t.Error("a signature that is there was added")
	}
	if _, changed := d.Sign("c", by("anna")); changed {
		t.Error("a version that is not kept was signed")
	}
	source := DeployedVersion{Digest: "b", Signatures: by("dora")}
	d.Source = "b"
	if _, changed := d.Meet(source, false); changed {
		t.Error("a host that runs already has signed its source")
	}
	if met, changed := d.Meet(source, true); !changed || text(met, "b") != "dora ben anna" {
		t.Errorf("a source that was signed since: %v, %q", changed, text(met, "b"))
	}
	if d = d.Deploy(DeployedVersion{Digest: "a"}).Deploy(DeployedVersion{Digest: "b", Signatures: by("carl")}); text(d, "b") != "carl ben anna" {
		t.Errorf("deployed again: %q", text(d, "b"))
	}
	for i := range 2 * keptSignatures {
		if d, changed = d.Sign("b", by(fmt.Sprint(i))); !changed || !strings.HasPrefix(text(d, "b"), fmt.Sprint(i)+" ") {
			t.Fatalf("signature %d: %v, %q", i, changed, text(d, "b"))
		}
	}
	if v, _ := d.Version("b"); len(v.Signatures) != keptSignatures {
		t.Errorf("%d are kept, want %d", len(v.Signatures), keptSignatures)
	}
}

func TestTrialsLeaveTheWayBack(t *testing.T) {
	d := running("a", "b")
	for i := range 2 * KeptVersions {
		d = d.TryShadow(DeployedVersion{Digest: fmt.Sprint(i)})
	}
	tried, _ := running("x", "y", "z").TryShadow(DeployedVersion{Digest: "y"}).RollBack("y")
	for want, from := range map[string]Deployment{"a": d.endTrial(), "b": d.Deploy(DeployedVersion{Digest: "c"}), "x": tried} {
		if back, err := from.RollBack(""); err != nil || back.Digest != want {
			t.Errorf("a rollback led to %s, %v; want %s", back.Digest, err, want)
		}
	}
}

func TestTheWayBackEnds(t *testing.T) {
	if got := fmt.Sprint(running().WayBack(), running("a", "b", "c", "a").WayBack()); got != "[] [a c b]" {
		t.Errorf("got %s", got)
	}
}

// TestHostsWithDifferentSources: each may restart, whether the second came before the first deploy or after it.
func TestHostsWithDifferentSources(t *testing.T) {
	for _, starts := range []bool{false, true} {
		d, _ := running("a").Meet(DeployedVersion{Digest: "s1"}, false)
		d, _ = d.Meet(DeployedVersion{Digest: "s2"}, starts)
		d = d.Deploy(DeployedVersion{Digest: "b"})
		for _, source := range []string{"s1", "s2"} {
			if met, changed := d.Meet(DeployedVersion{Digest: source}, true); changed {
				t.Errorf("after a restart with %s: %s", source, versions(met))
			}
		}
		for i := range 2 * keptSources {
			d, _ = d.Meet(DeployedVersion{Digest: fmt.Sprint(i)}, starts)
		}
		if _, changed := d.Meet(DeployedVersion{Digest: "s3"}, false); changed || len(d.OtherSources) != keptSources {
			t.Errorf("%d sources are remembered, and one more: %v", len(d.OtherSources), changed)
		}
	}
}
