package host

import (
	"log/slog"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"parley/internal/model"
)

// outagePolicy is how a plugin's attempts end when a destination is unavailable.
type outagePolicy struct {
	maxPostponement     time.Duration
	maxUnanswered       int
	failWhenUnavailable bool
	log                 *pluginLog
	warnedOfLimit       atomic.Value // the last Outage.Limit that was logged
}

// applyPostponementRules applies the plugin's limits to a postponement, or turns it into a counted failure. It does the latter
// only if the handler ran.
func (p *outagePolicy) applyPostponementRules(s *model.Settlement, handlerRan bool) {
	if s.Verdict != model.VerdictPostpone {
		return
	}
	s.MaxPostponement, s.Refund = p.maxPostponement, s.Refund || !handlerRan
	if p.failWhenUnavailable && handlerRan {
		s.Verdict = model.VerdictRollback
	}
}

// applyOutage completes the settlement of an attempt that a destination postponed. It returns a function that reports whether the backoff
// can end early, or nil.
func (p *outagePolicy) applyOutage(res *Result) (recovered func() bool) {
	s, o := &res.Settlement, res.Outage
	if o == nil || s.Verdict != model.VerdictPostpone {
		return nil
	}
	if o.Unanswered {
		s.MaxUnanswered = p.maxUnanswered
	}
	if o.Limit != "" && p.warnedOfLimit.Swap(o.Limit) != o.Limit {
		p.log.writeLimited(slog.LevelWarn, "timeout",
			"a call timed out and will be repeated; a default http_time grows by itself; if you have set the limit and the service is only slow, raise it; max_unanswered bounds the repeats",
			slog.String("raise", o.Limit))
	}
	if s.Pause > 0 { // the handler or the server requested this delay
		return neverRecovered
	}
	s.Pause = s.PostponePause(rand.Float64()) // the watcher must know it
	if o.Recovered == nil {
		return neverRecovered
	}
	return o.Recovered
}

// neverRecovered is for a backoff that only EndBackoffs cuts short.
func neverRecovered() bool { return false }
