package guest

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"parley/host"
	"parley/internal/model"
)

// A wait for memory stops the attempt's clock, but not the handler's own timeouts, nor those of the servers that it calls. The host cannot tell
// their errors from others, so it does not count a failure that follows a long wait.
const (
	// A wait is long from minLongWait on, if it is also this fraction of the attempt's own time.
	minLongWait   = 50 * time.Millisecond
	longWaitShare = 10
	// maxExcuses is how often one delivery is repeated for that, so that a bad message still fails on a host that is always full.
	maxExcuses = 5
)

// excuseFailure releases the unit of a handler that has failed after a long wait for memory.
func (in *instance) excuseFailure(res *host.Result) {
	waited, s := time.Duration(in.paused), &res.Settlement
	if waited < max(minLongWait, res.Elapsed/longWaitShare) {
		return
	}
	returnedError := s.Verdict == model.VerdictRollback && s.FailReason == model.ReasonHandlerError
	if hasFailed := returnedError || s.Verdict == model.VerdictDeadLetter; !hasFailed || !in.plugin.footprint.excuses.grant(in.inv) {
		return
	}
	in.logRelease("it failed after a wait for memory; raise host.memory_budget, or lower max_queue_readers",
		"waited", waited.Round(time.Millisecond), "error", firstLine(s.FailText+s.Reason))
	*s = released(s.Unit).Settlement
}

// logRelease explains why an attempt will run again, and repeat its HTTP calls, although it has not failed.
func (in *instance) logRelease(reason string, details ...any) {
	if logs := in.plugin.logs; logs.log != nil {
		logs.of(in.inv, in.inv.Traceparent()).With("reason", reason).Warn("attempt released for lack of memory; it runs again uncounted", details...)
	}
}

// excuses has an entry for each of the latest failures that were not counted.
type excuses struct {
	mu         sync.Mutex
	deliveries []string
}

func (e *excuses) grant(inv *host.Invocation) bool {
	m := &inv.Unit.Messages[0]
	delivery := fmt.Sprint(m.UID(inv.Queue), " ", m.DeliveryCount)
	e.mu.Lock()
	defer e.mu.Unlock()
	others := slices.DeleteFunc(slices.Clone(e.deliveries), func(d string) bool { return d == delivery })
	if len(e.deliveries)-len(others) >= maxExcuses {
		e.deliveries = others
		return false
	}
	e.deliveries = append(e.deliveries[max(len(e.deliveries)+1-maxSecondChances, 0):], delivery)
	return true
}
