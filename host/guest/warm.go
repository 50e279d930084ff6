package guest

import (
	"context"
	"slices"
	"sync"
	"time"

	"parley/host"
	"parley/internal/model"
)

// A Warm plugin keeps an instance whose handler has returned an error. That attempt may have spoiled its variables, so such an instance decides
// nothing that a retry cannot repair.

const (
	// An instance keeps failing, and is replaced, once it has failed so many attempts in a row. The same holds if it fails that attempt of one
	// message, which finds a fault that only some messages meet.
	repeatedFailures = 3
	// If another instance soon does the same, their state was not the cause. The number then doubles, at most so many times.
	maxStreakDoublings = 5
	streakMemory       = time.Minute
	// maxPassedOver is how many failed instances stay idle while one starts in their place. They may have suspended workflows.
	maxPassedOver = 2
)

// failureStreaks counts the instances that were recently replaced for their failures in a row.
type failureStreaks struct {
	mu     sync.Mutex
	recent int
	lastAt int64 // mono
}

// ends reports whether so many failures in a row end an instance.
func (s *failureStreaks) ends(failures int) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if mono()-s.lastAt > int64(streakMemory) {
		s.recent = 0
	}
	if failures < repeatedFailures<<s.recent {
		return false
	}
	s.recent, s.lastAt = min(s.recent+1, maxStreakDoublings), mono()
	return true
}

// survivesFailure notes that the handler has returned an error, and reports whether the instance may be used again.
func (in *instance) survivesFailure() bool {
	p := in.plugin
	if p.opts.Instances != Warm || in.memory.refused {
		return false
	}
	failsRetries := in.hasFailed && in.inv.Unit.Messages[0].DeliveryCount+1 == repeatedFailures
	in.hasFailed = true
	in.failuresInRow++
	keepsFailing := failsRetries || p.failureStreaks.ends(in.failuresInRow)
	if keepsFailing && p.logs.log != nil {
		p.logs.of(in.inv, in.inv.Traceparent()).Info("a warm instance keeps failing and is replaced, in case an earlier failure has spoiled its variables")
	}
	return !keepsFailing
}

// needsUnfailedInstance reports whether a failure of the attempt could be final.
func (p *Plugin) needsUnfailedInstance(ctx context.Context, inv *host.Invocation) bool {
	return inv.IsLastAttempt == nil || inv.IsLastAttempt(ctx, inv.Unit) || inv.Workflow.IsLastAttempt() || p.secondOpinions.has(inv)
}

// refusesRetry reports whether the handler itself has asked for a dead letter, or for the end of its step's attempts.
func refusesRetry(inv *host.Invocation, s *model.Settlement) bool {
	isDeadLetter := func(e model.Effect) bool { return e.Kind == model.EffectDeadLetter }
	return s.Verdict == model.VerdictDeadLetter || slices.ContainsFunc(s.Effects, isDeadLetter) || inv.Workflow.HasFailedFatally()
}

// askSecondOpinion has the unit's next attempt run on an instance that has never failed.
func (p *Plugin) askSecondOpinion(inv *host.Invocation) {
	p.secondOpinions.add(inv)
	if p.logs.log != nil {
		p.logs.of(inv, inv.Traceparent()).Info("a warm instance that had failed before rejected the message; the attempt runs again, uncounted, on another")
	}
}

// exchange gives up an instance for one that has never failed, and has not run the unit. It returns nil if the budget has no room for one more.
func (p *Plugin) exchange(ctx context.Context, inv *host.Invocation, failed *instance) (*instance, error) {
	p.pool.dismissWaiters(failed.workflows)
	secrets := p.opts.Secrets.current()
	isClean := func(in *instance) bool {
		return !in.hasFailed && in.secrets == secrets && !in.uncommitted.hasAnyOf(inv.Unit)
	}
	if in := p.pool.takeLast(isClean); in != nil {
		p.pool.put(failed)
		return in, nil
	}
	started, fits := p.opts.Budget.reserve(p, nil)
	if !fits {
		failed.close()
		return nil, nil
	}
	defer started()
	if idle := p.pool.size(); idle >= maxPassedOver {
		p.CloseIdle(idle - 1)
	}
	p.pool.put(failed)
	p.startCost.replaced.Add(1)
	if in := p.restored(ctx, inv); in != nil {
		return in, nil
	}
	in := p.newInstance(nil)
	in.awaitStart(&starters)
	defer in.endStart()
	return in, in.start(ctx, inv, p.deadline())
}
