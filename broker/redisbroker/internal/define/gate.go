package define

import (
	"parley/broker"
)

// A queue's gate is a string of flags for the extra work that a send to it needs. If any is set, scripts that store messages leave their fast
// path and read the meta fields named here.
const (
	gateActivation = "a" // actq: notify a service when a reader is needed
	gateDuplicates = "d" // ddw: messages with a known id are dropped
	gateQuota      = "q" // maxsize: messages over the quota are rejected
	gateForwarding = "f" // fwd: all messages are forwarded to another queue
	gateRateLimit  = "r" // rate: sends do not wake readers that wait for a token
	gateFairness   = "k" // fair: each message is indexed by its key as it arrives
	gateJobs       = "j" // jobs: each message starts a job
	gateNoInput    = "n" // jobs keep no input
	gateHistory    = "h" // finished jobs are evicted only after their copy
	gateSessions   = "x" // sessions expire as a whole; senders do nothing for it, but a flag here saves other queues a read
)

// Gate returns a queue's gate flags; actq is its meta field of that name. Most queues have none, so sends to them read no further settings.
func Gate(q *broker.QueueSettings, actq string) string {
	var gate string
	for _, g := range []struct {
		flag  string
		isSet bool
	}{
		{gateActivation, actq != ""},
		{gateDuplicates, q.DetectDuplicates},
		{gateQuota, q.MaxSize > 0},
		{gateForwarding, q.ForwardTo != ""},
		{gateSessions, q.ExpireSessions},
		{gateRateLimit, q.RateLimit.Rate.Count > 0},
		{gateFairness, q.Fairness.Key != ""},
		{gateJobs, q.Jobs.On()},
		{gateNoInput, q.Jobs.DropInput},
		{gateHistory, q.Jobs.History.Database != ""},
	} {
		if g.isSet {
			gate += g.flag
		}
	}
	return gate
}
