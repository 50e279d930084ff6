package guest

import (
	"cmp"

	"parley/host"
	"parley/internal/model"
)

// postponeReturned postpones a handler's own rollback if it asked for that, or if a destination was unavailable. A denied call always counts
// as a failure.
func (in *instance) postponeReturned(res *host.Result) bool {
	s := &res.Settlement
	if s.FailReason != model.ReasonHandlerError {
		return false
	}
	if in.http != nil && in.http.Postpone(res) {
		return true
	}
	if in.postponed {
		s.Verdict, s.FailReason, s.FailText = model.VerdictPostpone, model.ReasonRemoteUnavailable, cmp.Or(in.failText, "the handler asked to be postponed")
		s.IsSnooze = in.pause > 0
	}
	return in.postponed
}

// postponeTimedOut postpones an attempt that spent most of its time waiting, for a call that hangs or between retries of an unavailable destination.
// One that spent it computing, or on many calls that were answered, counts as a failure. So does a step's timeout, unless a first try would
// have been postponed by then.
func (in *instance) postponeTimedOut(res *host.Result) {
	limit := in.plugin.opts.Limits.Time
	mostlyWaited := in.stepTimeout == 0 && in.waited >= int64(limit/2)
	if in.http == nil || !mostlyWaited && !in.http.Stalled() {
		return
	}
	in.http.TimedOut(min(limit, in.plugin.httpRules.Limits.Time) / 2)
	in.http.Postpone(res)
}
