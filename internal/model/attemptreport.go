package model

import (
	"errors"
	"time"
)

// Faults of attempts. None counts as a failure of the message.
var (
	// ErrNotStarted is the fault of an attempt whose plugin failed before its handler was entered: it could not be instantiated or
	// initialized.
	ErrNotStarted = errors.New("the plugin does not start")
	// ErrNoAnswer is the fault of an attempt that was ended because the broker did not answer a request of the handler.
	ErrNoAnswer = errors.New("the broker did not answer the handler")
)

// LogLine is one line a guest logged, or one of its stdout or stderr.
type LogLine struct {
	Time   time.Time
	Level  int    // slog's numbers: −4 debug, 0 info, 4 warn, 8 error
	Stream string // "log", "stdout" or "stderr"
	Text   string
	Span   int // the GuestSpan that was active, from 1; 0: none
}

// Usage is an attempt's consumption of the limits that Result does not otherwise cover.
type Usage struct {
	Memory                              int64 // bytes of its instance
	HostCalls, Effects, EffectBytes     int
	Output, Reply                       int // bytes; for Output, of the longest stream
	HTTPOpen, HTTPRequest, HTTPResponse int // the most calls that were open at once, and the largest sizes

	TmpBytes int64 // peak usage of /tmp, like TmpFiles
	TmpFiles int
}

// Outage describes the unavailable destination that postponed an attempt.
type Outage struct {
	// Partial means that the outage affects only one tenant, or one of many destinations, so the plugin is not throttled.
	Partial bool
	// Unanswered says that a request was sent and got no response, so it may have taken effect.
	Unanswered bool
	// Limit is the config key of the timeout that ended that request, or "".
	Limit string
	// Recovered reports whether the destination's circuit breaker has closed since. nil: there is none.
	Recovered func() bool
}

// Compilation is how a module was compiled.
type Compilation struct {
	Took   time.Duration
	Cached bool // the code was in the cache folder
}
