package outbound

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/host"
	"parley/internal/model"
)

// MaxRetryAfter is the longest Retry-After that is honoured.
const MaxRetryAfter = time.Hour

// outage is a destination whose last call in an attempt was unavailable.
type outage struct {
	*route
	reason      string
	retryAfter  time.Duration // 0: not given
	stoppedBy   *breaker      // nil: the call was made
	unreachable bool
	rateLimited bool
	conflict    bool          // see Rules.PostponeConflict
	unanswered  bool          // the request was sent
	limit       string        // config key of the timeout that ended it
	waited      time.Duration // until that timeout
	abandoned   bool          // the handler stopped waiting, as its own timeout makes it do
	callsBefore int           // calls started before this was known: the success of one of them does not end the outage
}

// outages follows the destinations of one attempt.
type outages struct {
	list     []outage
	rejected bool // some call failed in a way that the message may have caused
}

// observe records a call's outcome when the handler sees it. started is how many calls it has started by then.
func (known *outages) observe(c *Call, resp *model.HTTPResponse, err error, unavailable, conflict bool, started int) {
	if !unavailable && !conflict {
		known.rejected = known.rejected || err != nil || resp.Status >= http.StatusBadRequest
		known.list = slices.DeleteFunc(known.list, func(o outage) bool { return o.to == c.to && c.number > o.callsBefore })
		return
	}
	o := outage{route: &c.route, callsBefore: started, conflict: conflict}
	if open, ok := errors.AsType[*openError](err); ok {
		o.stoppedBy, o.retryAfter = open.breaker, open.retryAfter
	}
	if errors.As(err, &timeoutError{}) {
		o.limit, o.waited = "limits.http_time", c.span.Timed
	}
	if err != nil {
		o.reason, o.unreachable, o.unanswered = err.Error(), errors.Is(err, ErrUnreachable), errors.Is(err, ErrNoResponse)
	} else {
		o.reason, o.rateLimited = StatusLine(resp.Status), resp.Status == http.StatusTooManyRequests
		o.retryAfter = retryAfter(resp.Header.Get("Retry-After"), time.Now())
	}
	known.list = append(known.list, o)
}

// StatusLine is a status as errors show it, such as HTTP 503 Service Unavailable.
func StatusLine(status int) string {
	return strings.TrimSpace(fmt.Sprintf("HTTP %d %s", status, http.StatusText(status)))
}

func (known *outages) abandon(c *Call, started int) {
	reason := fmt.Sprintf("no response after %v, when the handler cancelled the call", time.Since(c.span.Start).Round(time.Millisecond))
	known.list = append(known.list, outage{route: &c.route, reason: reason, abandoned: true, unanswered: true, callsBefore: started})
}

// cause returns the outage that explains a failed attempt, or nil, and the longest Retry-After of all. A call that was cancelled because another one
// was rejected explains nothing, and a real call says more than an open breaker.
func (known *outages) cause() (cause *outage, longest time.Duration) {
	for i := range known.list {
		o := &known.list[i]
		if o.abandoned && known.rejected {
			continue
		}
		if longest = max(longest, o.retryAfter); cause == nil || o.stoppedBy == nil {
			cause = o
		}
	}
	return cause, longest
}

// describe tells the host what the outages mean for the attempt.
func (known *outages) describe(cause *outage, b *breaker) *model.Outage {
	described := &model.Outage{Partial: cause.partial}
	if b != nil {
		described.Recovered = b.recovered.Load
	}
	for _, o := range known.list {
		described.Unanswered, described.Limit = described.Unanswered || o.unanswered, cmp.Or(described.Limit, o.limit)
	}
	return described
}

// retryAfter reads the header in either of its forms, up to MaxRetryAfter. It returns 0 for a missing, invalid or past value.
func retryAfter(value string, now time.Time) time.Duration {
	if seconds, err := strconv.ParseUint(value, 10, 64); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(min(seconds, uint64(MaxRetryAfter/time.Second))) * time.Second
	}
	if at, err := http.ParseTime(value); err == nil {
		return min(max(at.Sub(now), 0), MaxRetryAfter)
	}
	return 0
}

// TimedOut notes that the attempt reached its time limit. A call that the handler has awaited for at least long counts as unanswered; a younger one
// only happened to be in flight.
func (s *Session) TimedOut(long time.Duration) {
	for _, c := range s.calls {
		if waited := time.Since(c.span.Start); c.awaited(0) && !c.closed && waited >= long {
			c.timedOut = true
			reason := fmt.Sprintf("no response after %v, when the attempt reached its time limit", waited.Round(time.Millisecond))
			s.outages.list = append(s.outages.list, outage{route: &c.route, reason: reason, unanswered: true, limit: "limits.time", waited: waited})
		}
	}
}

// Postpone turns the rollback or postponement in res into a postponement for an unavailable destination, if there is one, and reports whether it did.
// The caller decides which failures an outage can explain. A pause that the handler asked for stays, unless Retry-After is longer.
func (s *Session) Postpone(res *host.Result) bool {
	o, retryAfter := s.outages.cause()
	if o == nil {
		return false
	}
	settlement, reason := &res.Settlement, s.redact(o.reason)
	text := s.redact(o.to.String()) + ": " + reason
	if strings.Contains(settlement.FailText, text) {
		text = settlement.FailText
	} else if settlement.FailText != "" {
		text += "; " + settlement.FailText
	}
	settlement.Verdict, settlement.FailReason, settlement.FailText = model.VerdictPostpone, model.ReasonRemoteUnavailable, text
	if retryAfter > max(settlement.Pause, 0) { // the jitter keeps all waiting messages from returning in the same instant
		settlement.Pause = retryAfter + rand.N(retryAfter/10+1)
	}
	b := o.stoppedBy
	res.CircuitOpen, settlement.Refund = b != nil, b != nil && !s.called.Load()
	if c := s.client; c != nil && !c.options.NoBreaker && b == nil && !o.conflict && s.sent.Load() {
		b = c.breakers.postponed(o, s.inv.Unit.Messages[0].UID(s.inv.Queue), reason)
	}
	res.Outage = s.outages.describe(o, b)
	return true
}
