package plugincmd

import (
	"testing"

	"parley/api"
	"parley/internal/plugin/rollout"
)

func TestWhichCountsJustifyAPromotion(t *testing.T) {
	f := promotionFlags{minAttempts: 100}
	for name, c := range map[string]struct {
		trial api.Trial
		want  bool
	}{
		"it never replies":                 {api.Trial{Units: 100, Requests: 100, Unanswered: 100, KeptUnits: 900, KeptRequests: 900}, false},
		"no traffic":                       {api.Trial{}, false},
		"one attempt too few":              {api.Trial{Units: 99, KeptUnits: 900}, false},
		"enough":                           {api.Trial{Units: 100, KeptUnits: 900}, true},
		"its units were all rolled back":   {api.Trial{Units: 1000, Failed: 10, Discarded: 990, KeptUnits: 1000, KeptFailed: 10}, false},
		"within the margin":                {api.Trial{Units: 200, Failed: 3, KeptUnits: 200}, true},
		"worse, but not yet aborted":       {api.Trial{Units: 120, Failed: 10, KeptUnits: 120}, false},
		"as bad as the stable version":     {api.Trial{Units: 120, Failed: 10, KeptUnits: 1200, KeptFailed: 100}, true},
		"an outage fails both":             {api.Trial{Units: 500, Failed: 500, KeptUnits: 500, KeptFailed: 500}, false},
		"the stable version has too few":   {api.Trial{Units: 200, Failed: 90, KeptUnits: 2, KeptFailed: 1}, false},
		"it fixes a broken stable version": {api.Trial{Units: 100, KeptUnits: 900, KeptFailed: 900}, true},
	} {
		if shortfall := f.shortfall(&c.trial); (shortfall == "") != c.want {
			t.Errorf("%s: got %q, want a promotion: %v", name, shortfall, c.want)
		}
	}
}

func TestTheTimeoutDoesNotShortenAWatch(t *testing.T) {
	fullWatch := int(rollout.ProvisionalWatch / trialPollInterval)
	for verdict, want := range map[rollout.Verdict]int{rollout.TooFew: 0, rollout.Provisional: fullWatch} {
		watch, polls := trialWatch{hasTimedOut: true}, 0
		for watch.observe(verdict); !watch.isLastPoll() && polls <= fullWatch; polls++ {
			watch.observe(rollout.TooFew) // as when a waiting workflow goes on
		}
		if polls != want {
			t.Errorf("verdict %v at the timeout: %d more polls, want %d", verdict, polls, want)
		}
	}
}
