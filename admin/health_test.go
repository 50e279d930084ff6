package admin

import (
	"slices"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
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
		q := convert.Queue(info)
		q.QueueState = &api.QueueState{RecentDead: recent}
		if setHealth(&q, &evidence{monitors: []model.MonitorReport{{Plugin: "p", Recess: stalled}}}); q.Health != c.health || q.HealthDetail != c.detail {
			t.Errorf("got %s, %q; want %s, %q", q.Health, q.HealthDetail, c.health, c.detail)
		}
	}
}

func TestWhatHostsCauseIsNotAPluginsOwn(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		monitors []model.MonitorReport
		isOwn    bool
	}{
		"it is served":        {[]model.MonitorReport{{Plugin: "t-a", MaxReaders: 1}}, true},
		"it cannot run":       {[]model.MonitorReport{{Plugin: "t-a", MaxReaders: 1, Recess: "no key"}}, true},
		"it has no host":      {nil, false},
		"hosts fail to fetch": {[]model.MonitorReport{{Plugin: "t-a", MaxReaders: 1, FetchError: "NOPERM"}}, false},
	} {
		info := &broker.QueueInfo{QueueSettings: broker.DefaultQueue("t-a", false), Status: broker.QueueActive, At: time.Now()}
		info.MaxSize, info.QuotaBytes, info.Counts.Ready, info.Counts.Total = 100, 100, 1, 1
		q := convert.Queue(info)
		q.QueueState = &api.QueueState{}
		q.Template = "t-*"
		if c.monitors != nil {
			q.Hosts = []string{"web1"}
		}
		setHealth(&q, &evidence{monitors: c.monitors})
		markPluginsOwn(&q, c.monitors)
		if len(q.Incidents) == 0 || slices.ContainsFunc(q.Incidents, func(i api.Incident) bool { return i.IsPluginsOwn != c.isOwn }) {
			t.Errorf("%s, and is full: %+v", name, q.Incidents)
		}
	}
}
