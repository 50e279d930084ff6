// Package pending has what the embedded broker shows the clock of parley dev.
package pending

import "time"

// Work is what a queue or a dead-letter queue has to do, now and later.
type Work struct {
	Path         string
	Locked       int64
	Deliverable  int64     // ready messages, unless a receive has found that none of them can be delivered
	Transmitting int64     // messages on their way to other queues
	Rearming     int64     // schedules and repeating timers that have fired, and whose next time is not stored yet
	IsPolled     bool      // a consumer waits for the next message
	NextTimer    time.Time // of a retry, scheduled message, timer, schedule or rate limit; zero: none
	NextExpiry   time.Time // of a message or a dialog; zero: none
}
