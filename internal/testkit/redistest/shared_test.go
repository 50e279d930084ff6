package redistest

import (
	"strings"
	"testing"
)

// TestTheSharedServerRefusesWhatOtherTestsWouldFeel: who flushes or fills a server starts one.
func TestTheSharedServerRefusesWhatOtherTestsWouldFeel(t *testing.T) {
	c := Shared(t).Client(t)
	for _, call := range [][]any{{"FLUSHALL"}, {"FLUSHDB"}, {"SCRIPT", "FLUSH"}, {"CONFIG", "SET", "maxmemory", "1"}} {
		if err := c.Do(t.Context(), call...).Err(); err == nil || !strings.HasPrefix(err.Error(), "NOPERM") {
			t.Errorf("%v: %v; want NOPERM", call, err)
		}
	}
}
