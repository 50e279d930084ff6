package tracing

import (
	"fmt"
	"hash/fnv"
	"strings"
	"sync"

	"parley/internal/model"
)

// Cardinality limits for labels that handlers control, such as dead-letter reasons: each value is kept while its queue exists, and sent with every scrape.
// Built-in reasons always get their own series.
const (
	maxLabel          = 128 // bytes of a value
	maxReasonsOfQueue = 100
	maxReasons        = 1000 // of all queues together
	otherReason       = "other"
)

// label makes s a valid metric attribute value. A value that is too long is truncated and ends with a hash of the whole, so
// distinct names stay distinct.
func label(s string) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if len(s) <= maxLabel {
		return s
	}
	h := fnv.New32a()
	_, _ = h.Write([]byte(s)) // it never fails
	mark := fmt.Sprintf("…%08x", h.Sum32())
	return cut(s, maxLabel-len(mark)) + mark
}

// reasonLimit decides which reasons get their own series. A reason keeps its series while its queue exists, so that no counter decreases.
type reasonLimit struct {
	mu      sync.Mutex // guards the rest
	byQueue map[string]map[string]bool
	all     int
}

// label returns the value for a reason on a queue: itself, or "other".
func (l *reasonLimit) label(queue, reason string) string {
	if reason == "" || model.SystemReason(reason) {
		return reason
	}
	reason = label(reason)
	l.mu.Lock()
	defer l.mu.Unlock()
	known := l.byQueue[queue]
	switch {
	case known[reason]:
		return reason
	case len(known) >= maxReasonsOfQueue || l.all >= maxReasons:
		return otherReason
	case known == nil:
		if l.byQueue == nil {
			l.byQueue = map[string]map[string]bool{}
		}
		known = map[string]bool{}
		l.byQueue[queue] = known
	}
	known[strings.Clone(reason)] = true
	l.all++
	return reason
}

// systemReason returns reason if it is built in, else "other". It is for histograms, where each series takes many lines.
func systemReason(reason string) string {
	if reason == "" || model.SystemReason(reason) {
		return reason
	}
	return otherReason
}
