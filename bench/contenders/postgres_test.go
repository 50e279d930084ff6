package contenders

import (
	"slices"
	"testing"
	"time"

	"parley/bench/measure"
)

// TestPostgresWorkloadsRun needs the server of bench/with-postgres, which make test-bench starts.
func TestPostgresWorkloadsRun(t *testing.T) { wantResults(t, Postgres, 500) }

func TestWorkflowLatencyIsSampled(t *testing.T) {
	server := startServer(t)
	works := Workflows(100, nil, nil, "redis-server")
	for _, work := range slices.DeleteFunc(works, func(w measure.Workload) bool { return w.Kind != measure.Latency }) {
		if result, err := measure.Run(t.Context(), server, work, time.Minute); err != nil || result.P50 <= 0 {
			t.Errorf("%s: %+v, %v", work.Name, result, err)
		}
	}
}
