package guest

import (
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// Starts are worth a warning from this many replaced instances and this share of a plugin's time.
	fewestReplaced    = 10
	leastStartPercent = 25
	// startCostSpan is the busy time after which earlier figures count half.
	startCostSpan = time.Minute
)

// startCost compares the time that a plugin's instances take to start with the time of its attempts.
type startCost struct {
	starting, running atomic.Int64 // nanoseconds
	replaced          atomic.Int64
	memory            atomic.Int64 // bytes of the latest instance after its start
}

// percent returns the share of starts, or 0 if they are those of a pool that merely grows.
func (c *startCost) percent() int64 {
	starting, running, replaced := c.starting.Load(), c.running.Load(), c.replaced.Load()
	if starting+running > int64(startCostSpan) && c.starting.CompareAndSwap(starting, starting/2) {
		c.running.Add(-running / 2)
	}
	if replaced < fewestReplaced {
		return 0
	}
	return 100 * starting / max(starting+running, 1)
}

// startWarning says that starts take much of the plugin's time, and what would help. It is "" if they do not.
func (p *Plugin) startWarning() string {
	percent := p.startCost.percent()
	if percent < leastStartPercent {
		return ""
	}
	remedy := `Each failed attempt discards its instance. Set "instances: warm" to keep it, with its module variables`
	switch {
	case p.opts.Instances == PerAttempt:
		remedy = `"instances: per_attempt" starts one for every attempt; pooled and warm reuse them`
	case p.writesStray.Load():
		remedy = "A task wrote a file after its attempt had ended, so no instance is reused; wait for that task in the handler"
	case p.opts.Instances == Warm:
		remedy = `Even "instances: warm" needs a new one after a trap, a limit, a pending timer or goroutine, or repeated failures, and for a last attempt. See the recent failures`
	}
	if p.opts.MaxInvocations > 0 && p.opts.Instances != PerAttempt {
		remedy += ", or raise max_invocations"
	}
	if obstacle := p.snapshots.lastObstacle(); obstacle != "" {
		remedy += ". " + obstacle
	}
	return fmt.Sprintf("Starting instances takes %d %% of this plugin's time. %s.", percent, remedy)
}
