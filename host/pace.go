package host

// Bounded is implemented by a Runner that has memory for a limited number of attempts. The host asks for no more slots than that.
type Bounded interface {
	// MaxAttempts returns how many attempts fit at once, at least 1, or 0 for any number. The answer may change.
	MaxAttempts() int
}

// pace says how much the readers of a plugin should fetch, from what the plugin is and how its attempts have gone. It outlives those readers.
type pace struct {
	plugin      *currentPlugin
	hasDatabase bool
	latency     *latencyEstimate // the workers add to it
	streak      *runStreak       // the attempts add to it
}

// window returns the prefetch window from the latency estimate, or 1 for a plugin that makes network calls: a fast unit
// must not wait behind a slow call.
func (p *pace) window() int {
	if p.plugin.Load().callsOut || p.hasDatabase {
		return 1
	}
	return p.latency.window()
}

// runLength is how many units of one session a turn may fetch.
func (p *pace) runLength() int {
	if !p.plugin.Load().isolated {
		return 1
	}
	return min(p.window(), 1+p.streak.length()/2)
}

// affordable returns how many slots a reader should ask for: all that it wants, or its part of what fits in memory.
func (p *pace) affordable(wanted int) int {
	bounded, ok := p.plugin.Load().runner.(Bounded)
	if !ok {
		return wanted
	}
	if fit := bounded.MaxAttempts(); fit > 0 {
		return min(wanted, max(fit/maxReadersPerQueue, 1))
	}
	return wanted
}
