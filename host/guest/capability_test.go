package guest

import (
	"testing"

	"parley/internal/model"
	"parley/internal/testkit/tier"
	"parley/sdk/abi"
)

func TestGrants(t *testing.T) {
	for _, c := range []struct {
		granted, asked Capability
		want           bool
	}{
		{State, State, true},
		{State, Clock, false},
		{"queue:a", "queue:a", true},
		{"queue:a", "queue:ab", false},
		{"queue:a*", "queue:ab", true},
		{"queue:*", "queue:a*", true},
		{"queue:a", "queue:*", false},
		{"queue:*", "topic:a", false},
		{"queue:*", State, false},
	} {
		if got := c.granted.Grants(c.asked); got != c.want {
			t.Errorf("%s grants %s: got %v", c.granted, c.asked, got)
		}
	}
}

// TestConfined: a plugin with one grant of a freedom has no other.
func TestConfined(t *testing.T) {
	type call struct {
		function string
		args     []uint64
		free     int64 // what an unconfined plugin gets
		denied   Capability
	}
	calls := []call{
		{"queue_send", []uint64{0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, 0, ""},
		{"topic_publish", []uint64{0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, 0, ""}, // a grant is for whatever has the name
		{"queue_send", []uint64{0, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, 0, "queue:job"},
		{"topic_publish", []uint64{0, 3, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0}, 0, "topic:job"},
		{"dialog_begin", []uint64{0, 1, 5, 7, 0, 0, 0, 0, 0, 100, 36}, 36, ""},
		{"dialog_begin", []uint64{0, 1, 0, 4, 0, 0, 0, 0, 0, 100, 36}, 36, "service:jobs"},
		{"dialog_send", make([]uint64, 8), 0, ""}, // who is asked may answer
		{"state_get", []uint64{0, 4, 0, 0}, int64(abi.ErrNotFound), State},
		{"state_put", []uint64{0, 4, 0, 0}, 0, State},
		{"state_delete", []uint64{0, 4}, 0, State},
		{"config", []uint64{0, 4, 0, 0}, int64(abi.ErrNotFound), ""},
	}
	for _, confined := range []bool{false, true} {
		o := Options{}
		if confined {
			o.Capabilities = []Capability{ToQueue + "jobs", ToService + "//shop/*"}
		}
		p := newProxy(t, o, dialogInvocation())
		for _, c := range calls {
			p.put(0, "jobs ")
			p.put(5, "//shop/")
			p.in.denied = ""
			want := c.free
			if confined && c.denied != "" {
				want = int64(abi.ErrDenied)
			}
			if n := p.call(c.function, c.args...); n != want {
				t.Errorf("confined %v: %s%v returned %d, want %d", confined, c.function, c.args, n, want)
			}
			if confined && p.in.denied != c.denied {
				t.Errorf("%s%v: %q was denied, want %q", c.function, c.args, p.in.denied, c.denied)
			}
		}
	}
}

// TestNoClockAndNoChance: who may not know the time or have random bytes is stopped where it asks; what runtimes do for themselves goes on.
func TestNoClockAndNoChance(t *testing.T) {
	tier.Slow(t)
	code := goGuest(t, "testdata/leaky")
	p := load(t, code, Options{Confined: true})
	wantRollback(t, attemptOf(t, p, "now"), model.ReasonCapabilityDenied, "the plugin lacks the capability clock: it was stopped there")
	wantRollback(t, attemptOf(t, p, "random"), model.ReasonCapabilityDenied, "the plugin lacks the capability random: it was stopped there")
	wantRollback(t, attemptOf(t, p, "rand"), model.ReasonCapabilityDenied, "the plugin lacks the capability random: it was stopped there")
	wantRollback(t, attemptOf(t, p, "secret"), model.ReasonCapabilityDenied, "the plugin lacks the capability secret:TOKEN: ERR_DENIED")
	free := load(t, code, Options{Capabilities: []Capability{Clock, Random}})
	for _, verb := range []string{"now", "random", "rand", "year"} {
		wantCommit(t, attemptOf(t, free, verb))
	}
}
