package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	"parley/internal/testkit/redistest"
)

// seedsForFunctions is how many seeds are sure to include one that calls Redis Functions.
const seedsForFunctions = 20

// hasCalledFunctions reports whether a running Redis has run a function since its start. Every host begins with EVALSHA.
func (w *world) hasCalledFunctions() bool {
	return slices.ContainsFunc(w.nodes, func(node *redistest.Server) bool {
		ctx, cancel := context.WithTimeout(w.ctx, time.Second)
		defer cancel()
		stats := node.Client(w.t).InfoMap(ctx, "commandstats").Item("Commandstats", "cmdstat_fcall")
		var calls, microseconds, rejected, failed int
		var perCall float64
		_, err := fmt.Sscanf(stats, "calls=%d,usec=%d,usec_per_call=%f,rejected_calls=%d,failed_calls=%d", &calls, &microseconds, &perCall, &rejected, &failed)
		return err == nil && calls > failed
	})
}
