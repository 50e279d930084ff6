package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/testkit/redistest"
)

// onlyPlain replaces the conversations of a load by plain messages, because one session takes a queue off the fast path. The delayed
// messages stay: they leave gaps in the sequence numbers.
func (s shape) onlyPlain() shape {
	s = cmp.Or(s, normal)
	return shape{plain: s.sessions + s.dialogs + s.topics, perSecond: s.perSecond, work: s.work, pad: s.pad}
}

// watchRanges samples the readers' records of a scenario that should deliver ranges. judge ends that, and fails the scenario if it saw none.
func (w *world) watchRanges(s *scenario) (judge func(*verdict)) {
	if s.shape.plain == 0 {
		return func(*verdict) {}
	}
	var db redistest.Client
	switch {
	case w.cluster != nil:
		db = w.cluster.Client(w.t)
	case w.failover != nil:
		db = w.failover.Successor.Client(w.t)
	default:
		db = w.admin
	}
	ctx, stop := context.WithCancel(w.t.Ctx)
	var sampler sync.WaitGroup
	var busy, ranged int
	sampler.Go(func() {
		for ; ctx.Err() == nil; w.rest(20 * time.Millisecond) {
			records := db.HVals(ctx, "{"+namespace+"/in}:win").Val() // none during a fault
			if slices.ContainsFunc(records, func(r string) bool { return strings.Count(r, "\n") > 1 }) {
				busy++
			}
			if slices.ContainsFunc(records, func(r string) bool { return strings.Contains(r, "\n>") }) {
				ranged++
			}
		}
	})
	return func(v *verdict) {
		stop()
		sampler.Wait()
		v.remark = strings.TrimPrefix(fmt.Sprintf("%s; a reader held a range in %d of %d samples with messages in flight", v.remark, ranged, busy), "; ")
		if ranged == 0 {
			v.note("no range was delivered")
		}
	}
}
