package contenders

import (
	"context"
	"fmt"
	"slices"

	"parley/bench/measure"
)

// Names of the workloads of Parley.
const (
	ParleyPlain         = "parley-plain"
	ParleySessions      = "parley-sessions"
	ParleyRandom1000    = "parley-random-1000"
	ParleyHotSession    = "parley-hot-session"
	ParleyMemory        = "parley-memory"
	ParleyTriage        = "parley-triage"
	ParleyTraced1       = "parley-traced-1"
	ParleyTraced100     = "parley-traced-100"
	ParleyTracedCompact = "parley-traced-compact"
	ParleyTracedSlow    = "parley-traced-slow"
)

const (
	parleySessions  = 1000
	parleyFill      = 500
	hotSessionShare = 0.2
)

// ParleyConditions say how Parley runs in all its workloads.
var ParleyConditions = []string{
	"Parley: a whole host in this process, with its housekeeping and real lease; Go plugins built with the SDK, metered, " +
		"with every limit at its default; exporters off; queues and plugins with default settings; every message has its id and is settled exactly once",
}

// Parley returns the workloads of Parley for so many messages at full speed.
func Parley(messages int, guests *Guests) []measure.Workload {
	return slices.Concat(parleyDrains(messages, guests), parleyTraces(messages, guests),
		[]measure.Workload{parleyTriageWorkload(messages, guests), parleyMemoryWorkload(messages)},
		parleyAPIWorkloads(messages), parleyFairSends(messages), parleyInstances(guests))
}

// parleyDrains measure how fast waiting messages are handled.
func parleyDrains(messages int, guests *Guests) []measure.Workload {
	drain := func(name, does string, n int, fill fillFunc) measure.Workload {
		return measure.Workload{
			Name: name, Kind: measure.Rate, Count: n, Does: does + "; until the last commit is acknowledged",
			Open: func(ctx context.Context, addr string) (measure.Side, error) {
				return openParleyDrain(ctx, addr, guests, fill)
			},
		}
	}
	const noop = ", Go plugin that reads type and body"
	return []measure.Workload{
		drain(ParleyPlain, "plain messages"+noop, messages, fillPlain),
		drain(ParleySessions, fmt.Sprintf("%d sessions, round robin, each in order under its lock%s", parleySessions, noop),
			messages, fillSessions),
		drain(ParleyRandom1000, "1000 sessions in random order"+noop, messages, fillRandomSessions(1000)),
		drain(ParleyFair100, "a fair queue with 100 keys"+noop, messages, fillFair100),
		drain(ParleyRateLimited, "plain messages under a rate_limit that they do not reach"+noop, messages, fillRateLimited),
		drain(ParleyHotSession, "one session"+noop, share(messages, hotSessionShare), fillRandomSessions(1)),
	}
}
