package guest

import (
	"testing"

	"parley/broker"
	"parley/internal/testkit/errorbody"
	"parley/internal/testkit/tier"
)

// TestPluginReadsErrorsAndKnowsZones: what a plugin built as authors build theirs does with an Error message and a time zone.
func TestPluginReadsErrorsAndKnowsZones(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	p := load(t, goGuest(t, "testdata/errors"), Options{})
	m := dialogMessage(string(errorbody.Encode(-8489, "the lifetime < is over")))
	m.Kind = broker.KindError
	r := p.Run(t.Context(), invocation(m))
	wantCommit(t, r)
	if got, want := string(r.Settlement.Effects[0].Message.Body), "-8489 the lifetime < is over 2026-06-30T22:00:00Z"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
