package host

import (
	"cmp"
	"sync/atomic"
	"time"

	"parley/internal/model"
)

// consequences is the number of model.Consequence values.
const consequences = int(model.Postponed) + 1

// counters is what a monitor counts. Safe for concurrent use.
type counters struct {
	started, stopped, limited, errors, leaseLosses atomic.Int64
	turns, empty, units, running, waiting          atomic.Int64

	settled [consequences]atomic.Int64
}

// addSettled counts each message of a unit by what became of it. retried is as in model.SettleResult.
func (c *counters) addSettled(s *model.Settlement, consequence, retried model.Consequence) {
	rest := int64(len(s.Unit.Messages))
	for _, e := range model.OwnFailures(s) {
		own := consequence
		if own == model.Committed && e.Kind == model.EffectRetry {
			own = cmp.Or(retried, model.RolledBack)
		} else if own == model.Committed {
			own = model.DeadLettered
		}
		c.settled[own].Add(1)
		rest--
	}
	c.settled[consequence].Add(rest)
}

func (c *counters) turn(units int, waiting int64) {
	c.turns.Add(1)
	if units == 0 {
		c.empty.Add(1)
	} else {
		c.units.Add(int64(units))
	}
	c.waiting.Store(waiting)
}

// MonitorInfo is a snapshot of one queue monitor (AC-18). Counters count from the start of the host.
type MonitorInfo struct {
	Queue, Plugin string
	Digest        string // of the plugin's module
	OnTrial       string // digest of its canary or shadow; only deploy.Manager.Monitors sets it
	State         State
	Off           bool // the queue is off
	Paused        bool // activation is off
	MaxReaders    int  // slots all hosts together may have
	Readers       int  // readers open here
	Slots         int  // slots they were granted
	Running       int  // attempts that run now
	IsGathering   bool // a reader holds messages for a batch
	Window        int  // maximum units prefetched per slot, derived from measured latency
	UnitTime      time.Duration
	Waiting       int64 // ready messages at the last settle-and-fetch call

	Inspection // zero when the runner is not Inspected

	ReadersStarted int64
	ReadersStopped int64
	LimitReached   int64 // reader starts denied by the limit (AC-11)
	Errors         int64
	LeaseLosses    int64
	Turns          int64
	EmptyTurns     int64
	Units          int64                       // units delivered
	Settled        map[model.Consequence]int64 // settled messages by consequence; every consequence is present

	Fault         string    // why the plugin cannot handle messages; "" if it can, or has not run yet
	RetryAt       time.Time // when the plugin is retried after a fault; zero: no fault
	LastError     string    // "" when the last call succeeded
	LastActivated time.Time // zero: never
	LastEmpty     time.Time // last fetch that found nothing; zero: never

	waitsFor, fetchError string
}
