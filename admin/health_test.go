package admin

import (
	"testing"
	"time"

	"parley/api"
	"parley/broker"
)

func TestHealthIsTheWorstTrouble(t *testing.T) {
	t.Parallel()
	info := &broker.QueueInfo{QueueSettings: broker.DefaultQueue("q", false), Status: broker.QueueActive, At: time.Now()}
	var recent int64
	var stalled string
	for _, c := range []struct {
		add            func() // on top of the trouble before it
		health, detail string
	}{
		{func() {}, api.HealthOK, ""},
		{func() { recent = 2 }, api.HealthFailing, "2 new dead letters in 5 min"},
		{func() { info.Oldest = info.At.Add(-time.Hour) }, api.HealthFailing, "2 new dead letters in 5 min"},
		{func() { info.WaitingSince = info.At.Add(-time.Minute) }, api.HealthLagging, "The oldest message has waited 60 s"},
		{func() { info.Counts.Ready = 1 }, api.HealthNoHost, "Messages are ready, and no host has a plugin for this queue"},
		{func() { info.Status = broker.QueueSendDisabled }, api.HealthDisabled, "Disabled by an operator"},
		{func() { info.Parked = 1 }, api.HealthBlocked, "1 group parked behind dead letters"},
		{func() { stalled = "no key" }, api.HealthBlocked, "Plugin p cannot run: no key"},
		{func() { info.Blocked = []broker.BlockedTask{{Task: "forwarding", Reason: "full"}} }, api.HealthBlocked, "forwarding is blocked: full"},
		{func() { info.Status = broker.QueueOff }, api.HealthOff, "A poison message stopped it"},
	} {
		c.add()
		q := api.NewQueue(info)
		q.QueueState = &api.QueueState{RecentDead: recent}
		if setHealth(&q, &evidence{monitors: []broker.MonitorReport{{Plugin: "p", Recess: stalled}}}); q.Health != c.health || q.HealthDetail != c.detail {
			t.Errorf("got %s, %q; want %s, %q", q.Health, q.HealthDetail, c.health, c.detail)
		}
	}
}
