package memoryshare

import (
	"testing"
	"time"

	"parley/broker/redisbroker/internal/inspect"
	"parley/internal/model"
)

func TestASlowScanIsRepeatedSoonOnlyAfterRoomWasMade(t *testing.T) {
	const took = 10 * time.Second
	using := func(percent int64) map[string]model.ServerMemory {
		return map[string]model.ServerMemory{"node": {Used: percent << 20, Limit: 100 << 20}}
	}
	for name, tc := range map[string]struct {
		before, after, now int64 // percent of maxmemory, around the scan
		age                time.Duration
		isRepeated         bool
	}{
		"a purge during the scan":          {94, 80, 80, 3 * took, true},
		"a purge after the scan":           {80, 94, 80, 3 * took, true},
		"a purge, and hardly a pause":      {94, 80, 80, took, false},
		"little has gone":                  {94, 94, 92, 19 * took, false},
		"little has gone, and a long wait": {94, 94, 92, 21 * took, true},
	} {
		c := checker{last: &survey{
			at: time.Now().Add(-tc.age), took: took, nodesBefore: using(tc.before), used: map[string]int64{"node": tc.after << 20},
			plugins: map[string]*holding{"stopped": {mark: inspect.Stopped}},
		}}
		if got := c.countAndDecide(newRound(), using(tc.now), leastStep, true); got != tc.isRepeated {
			t.Errorf("%s: repeated is %v", name, got)
		}
	}
}
