package guest

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"parley/broker"
	"parley/host"
)

// Rate limits on what one plugin's guests write to the host's log. Excess lines are dropped and counted; an attempt's span has more of
// them. Errors, warnings and other lines each have this allowance.
const (
	linesPerSecond = 100
	bytesPerSecond = 64 << 10
	maxLineBytes   = 4 << 10
)

// logSink passes guests' lines on to the host's log.
type logSink struct {
	log *slog.Logger // nil: lines are discarded

	mu      sync.Mutex
	second  int64        // the second that used counts for; protected by mu
	used    usageByLevel // protected by mu
	skipped int          // lines since the last report; protected by mu
}

type usageByLevel struct{ errors, warnings, others logUsage }

type logUsage struct{ lines, bytes int }

func newLogSink(log *slog.Logger, plugin string) *logSink {
	if log != nil {
		log = log.With("plugin", plugin)
	}
	return &logSink{log: log}
}

// of is the log for the lines of one attempt in one span.
func (s *logSink) of(inv *host.Invocation, traceparent string) *slog.Logger {
	log := s.log.With("queue", inv.Queue, "attempt", inv.Attempt, "message_id", leading(inv.Unit.Messages))
	if trace, span, ok := traceOf(traceparent); ok {
		log = log.With("trace_id", trace, "span_id", span)
	}
	return log
}

// leading returns the id of the message that identifies an attempt, as in its span: the first with the most failures.
func leading(messages []broker.Message) string {
	if len(messages) == 0 {
		return ""
	}
	return slices.MaxFunc(messages, func(a, b broker.Message) int { return a.DeliveryCount - b.DeliveryCount }).MessageID
}

// share reports whether a line fits in that second's quota, and how many dropped lines of earlier seconds to report first. It counts a line that
// does not fit.
func (s *logSink) share(level slog.Level, text string, second int64) (allowed bool, skipped int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if second != s.second {
		skipped, s.skipped = s.skipped, 0
		s.second, s.used = second, usageByLevel{}
		if skipped > 0 {
			s.used.others.lines++
		}
	}
	used := &s.used.others
	if level >= slog.LevelError {
		used = &s.used.errors
	} else if level >= slog.LevelWarn {
		used = &s.used.warnings
	}
	size := loggedBytes(text)
	if used.lines >= linesPerSecond || used.bytes+size > bytesPerSecond {
		s.skipped++
		return false, skipped
	}
	used.bytes += size
	used.lines++
	return true, skipped
}

// skip counts lines that are dropped without being parsed.
func (s *logSink) skip(lines int) {
	s.mu.Lock()
	s.skipped += lines
	s.mu.Unlock()
}

// loggedBytes estimates a line's size in a log, where special characters are escaped.
func loggedBytes(text string) int {
	n := 0
	for _, c := range []byte(text[:min(len(text), maxLineBytes)]) {
		n++
		if c < ' ' || c >= 0x7f || c == '"' || c == '\\' {
			n += 3
		}
	}
	return n
}

// cutLine truncates a line of the given size to the log's limit, and marks it as truncated.
func cutLine(text string, size int) string {
	if size > maxLineBytes {
		return strings.ToValidUTF8(text[:min(len(text), maxLineBytes)], "") + fmt.Sprintf(" … (%d bytes in all)", size)
	}
	return strings.ToValidUTF8(text, "\uFFFD")
}

// traceOf takes the ids out of a W3C traceparent.
func traceOf(parent string) (trace, span string, ok bool) {
	const size = len("00-0123456789abcdef0123456789abcdef-0123456789abcdef-01")
	if len(parent) < size {
		return "", "", false
	}
	return parent[3:35], parent[36:52], true
}
