package host

import (
	"context"
	"sync/atomic"
	"time"

	"parley/internal/model"
)

// A run is consecutive units of one session that are fetched, and later settled, by one call each (model.Unit.Following). Without runs, a session
// advances by one message per round trip.

// A run stops, and releases its remaining units, once it has taken this long or staged this much. That bounds the delay of its commits, and
// the script that settles it.
const (
	runSpan    = 10 * time.Millisecond
	runEffects = 128
	runBytes   = 1 << 20
)

// runStreak counts the consecutive attempts in sessions after which a run could continue. Runs grow with it, so a plugin that keeps
// ending them does not fetch messages only to release them.
type runStreak struct{ attempts atomic.Int32 }

func (s *runStreak) length() int { return int(s.attempts.Load()) }

func (s *runStreak) add(continues bool) {
	switch n := s.attempts.Load(); {
	case !continues && n > 0:
		s.attempts.Store(0)
	case continues && n < 2*windowMax:
		s.attempts.Add(1)
	}
}

// runAll makes the attempts of head and of the units that follow it.
func (a *attempts) runAll(ctx context.Context, own *attemptSlot, head *model.Unit) finished {
	if len(head.Following) == 0 {
		f := a.run(ctx, own, head)
		if head.Messages[0].SessionID != "" {
			a.streak.add(continuesRun(&f.settlement))
		}
		return f
	}
	start := time.Now()
	f := a.run(ctx, own, head)
	f.following = make([]finished, 0, len(head.Following))
	last, effects, bytes := &f.settlement, 0, 0
	for _, u := range head.Following {
		for i := range last.Effects {
			effects, bytes = effects+1, bytes+last.Effects[i].Message.Size()+len(last.Effects[i].Value)
		}
		continues := continuesRun(last) && effects < runEffects && bytes < runBytes && time.Since(start) < runSpan
		p := a.plugin.Load() // a deploy may have replaced the runner
		a.streak.add(continues)
		if !continues || !p.isolated || ctx.Err() != nil {
			break
		}
		u.State = stateAfter(last)
		f.following = append(f.following, a.attempt(ctx, own, u, p, 0, false))
		last = &f.following[len(f.following)-1].settlement
	}
	for _, u := range head.Following[len(f.following):] {
		f.following = append(f.following, released(u))
	}
	return f
}

// continuesRun reports whether the session's next message may start before s is settled.
func continuesRun(s *model.Settlement) bool {
	for i := range s.Effects {
		if kind := s.Effects[i].Kind; kind != model.EffectSendTo && kind != model.EffectPutState && kind != model.EffectDeleteState {
			return false
		}
	}
	return s.Verdict == model.VerdictCommit && !s.Trial
}

// stateAfter is the session's state once s has committed.
func stateAfter(s *model.Settlement) map[string][]byte {
	for i := range s.Effects {
		if s.Effects[i].Kind != model.EffectSendTo {
			return model.StateAfter(s.Unit.State, s.Effects)
		}
	}
	return s.Unit.State
}

// attempts counts the units of f's run that ran, and at least 1.
func (f *finished) attempts() int {
	n := 1
	for n <= len(f.following) && f.following[n-1].settlement.Verdict != model.VerdictRelease {
		n++
	}
	return n
}

// countUnits counts units with those that follow them.
func countUnits(units []*model.Unit) int {
	n := len(units)
	for _, u := range units {
		n += len(u.Following)
	}
	return n
}
