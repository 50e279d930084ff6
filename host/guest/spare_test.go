package guest

import (
	"testing"

	"parley/internal/model"
)

// TestSpare: an attempt that costs its instance says so, and the next one takes the spare that was made, which nobody has used.
func TestSpare(t *testing.T) {
	for _, policy := range []Instances{Pooled, PerAttempt} {
		p := load(t, wat(t, "trouble"), Options{Instances: policy, MaxInstances: 1})
		if r := attemptOf(t, p, "9"); !r.InstanceLost || r.Settlement.Verdict != model.VerdictRollback || p.Idle() != 0 {
			t.Fatalf("%s: %+v, %d wait", policy, r, p.Idle())
		}
		p.MakeSpare(t.Context())
		p.MakeSpare(t.Context()) // one waits
		if n := p.Idle(); n != 1 {
			t.Errorf("%s: %d instances wait, want 1", policy, n)
		}
		r := attemptOf(t, p, "b")
		wantCommit(t, r)
		if made, taken := p.Inspect().SparesMade, p.Inspect().SparesTaken; made != 1 || taken != 1 || r.InstanceLost != (policy == PerAttempt) {
			t.Errorf("%s: %d made, %d taken, lost %v", policy, made, taken, r.InstanceLost)
		}
	}
}

// TestNoSpare: none is made where it could differ from an instance of the attempt, beyond the limit of instances, or once the plugin is closed.
func TestNoSpare(t *testing.T) {
	fixed := load(t, wat(t, "trouble"), Options{Deterministic: true, Instances: PerAttempt})
	full := load(t, wat(t, "trouble"), Options{Instances: PerAttempt, MaxInstances: 1})
	full.slots <- struct{}{}
	closed := load(t, wat(t, "trouble"), Options{})
	if err := closed.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	for name, p := range map[string]*Plugin{"deterministic": fixed, "full": full, "closed": closed} {
		if p.MakeSpare(t.Context()); p.Idle() != 0 {
			t.Errorf("%s: a spare was made", name)
		}
	}
	<-full.slots
}
