package host

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"parley/internal/system/sleep"
)

const (
	outcomeInterval = 10 * time.Second // between two lines about the same outcome
	maxReasons      = 20               // distinct reasons logged per plugin, since plugins can make up any number
	otherReason     = "other"          // all that come beyond maxReasons
)

// outcomeLog aggregates repeated outcomes in the log: the first is logged at once with details, then a count every outcomeInterval. Events and
// dead letters still record each one. It is safe for concurrent use.
type outcomeLog struct {
	log *slog.Logger

	mu     sync.Mutex                           // guards counts
	counts map[*pluginLog]map[loggedOutcome]int // how many came since the last line
}

// loggedOutcome is the aggregation key of an outcome: its log text and its reason.
type loggedOutcome struct{ text, reason string }

// outcomeCount is a summary line: how many messages had the same outcome.
type outcomeCount struct {
	plugin *pluginLog
	loggedOutcome
	n int
}

func newOutcomeLog(log *slog.Logger) *outcomeLog {
	return &outcomeLog{log: log, counts: make(map[*pluginLog]map[loggedOutcome]int)}
}

// first reports whether o is new for the plugin, so that the caller logs it now. Otherwise it is counted for the next summary.
func (l *outcomeLog) first(plugin *pluginLog, o loggedOutcome) bool {
	if !l.log.Enabled(context.Background(), slog.LevelWarn) {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	counts := l.counts[plugin]
	if counts == nil {
		counts = make(map[loggedOutcome]int)
		l.counts[plugin] = counts
	}
	n, known := counts[o]
	if !known && len(counts) >= maxReasons {
		o.reason = otherReason
		n, known = counts[o]
	}
	if !known {
		counts[o] = 0
		return true
	}
	counts[o] = n + 1
	return false
}

// run writes summaries until ctx ends. The caller must summarize outcomes that come later.
func (l *outcomeLog) run(ctx context.Context) {
	for sleep.For(ctx, outcomeInterval) {
		l.summarize()
	}
}

// summarize logs what was counted since the last time. An outcome that did not come again is forgotten, so that its next one is logged at once.
func (l *outcomeLog) summarize() {
	for _, c := range l.take() {
		c.plugin.write(slog.LevelWarn, c.text, slog.String("reason", c.reason), slog.Int("more", c.n))
	}
}

func (l *outcomeLog) take() []outcomeCount {
	l.mu.Lock()
	defer l.mu.Unlock()
	var all []outcomeCount
	for plugin, counts := range l.counts {
		for o, n := range counts {
			if n == 0 {
				delete(counts, o)
				continue
			}
			all = append(all, outcomeCount{plugin, o, n})
			counts[o] = 0
		}
		if len(counts) == 0 {
			delete(l.counts, plugin)
		}
	}
	return all
}
