package host

import "parley/internal/model"

// Recorder keeps the statistics, log and failures of one plugin for operators. Its methods are called on the paths of delivery, from many
// goroutines at once: they never block, and must not retain their arguments. One that is a CommitListener is also told of each commit.
type Recorder interface {
	// Ended is called with the result of every attempt, before it is settled.
	Ended(inv *Invocation, res *Result)
	// Refused is called when the broker rejected the effects of an attempt that ended with a commit. res has only its Settlement and Logs.
	Refused(inv *Invocation, res *Result, why error)
	// Logged is called with each log line while its attempt runs.
	Logged(inv *Invocation, line model.LogLine)
	// Dropped counts log lines that were not passed to Logged.
	Dropped(lines int)
}
