package admin

import (
	"context"
	"strings"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/internal/testkit/redistest"
)

func TestAStoppedQueueCountsWhatWaitsForItInTransmission(t *testing.T) {
	t.Parallel()
	a, ctx := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t)), t.Context()
	_, err := a.broker.Apply(ctx, broker.Definitions{
		Queues:   []broker.QueueSettings{broker.DefaultQueue("front", true), broker.DefaultQueue("stock", true)},
		Services: []broker.Service{{Name: "Front", Queue: "front"}, {Name: "Stock", Queue: "stock", Contracts: []string{broker.ContractDefault}}},
	}, false)
	must(t, err)
	must(t, a.broker.SetStatus(ctx, "stock", broker.QueueDisabled))
	for range 20 {
		e, err := a.broker.Begin(ctx, broker.Dialog{From: "Front", To: "Stock"})
		must(t, err)
		_, err = a.broker.SendOn(ctx, e.Handle, broker.Outgoing{})
		must(t, err)
	}
	all, err := a.Queues(ctx)
	must(t, err)
	one, err := a.Queue(ctx, "stock")
	must(t, err)
	for _, q := range []api.Queue{all[1], one} {
		if q.Inbound != 20 || !strings.HasSuffix(q.HealthDetail, "20 messages for it in transmission") {
			t.Errorf("%s has %d inbound: %s", q.Name, q.Inbound, q.HealthDetail)
		}
	}
	if front := all[0]; front.Inbound != 0 || len(front.Incidents) != 1 || front.Incidents[0].Runbook != runbookTransmission {
		t.Errorf("the sender has %d inbound, and %+v", front.Inbound, front.Incidents)
	}
}

func TestOnlyCallsThatTakeMostOfTheTimeAreTheCause(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		attemptSeconds, callSeconds float64
		calls                       int64
		isCause                     bool
	}{{6, 6, 100, true}, {0.1, 0.1, 100, false}, {6, 6, 2, false}, {60, 6, 100, false}} {
		plugin := api.PluginDetail{Total: api.PluginStats{Attempts: 100, P50: c.attemptSeconds}, Destinations: []api.PluginDestination{{Calls: c.calls, Mean: c.callSeconds}}}
		if (slowestDestination(&plugin) != nil) != c.isCause {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}

func TestOccasionalFailuresOfWorkflowsAreNormal(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		all, failed, inARow int
		isAbnormal          bool
	}{{0, 0, 0, false}, {1, 1, 1, true}, {40, 2, 1, false}, {8, 2, 2, false}, {40, 4, 4, true}, {40, 10, 1, true}} {
		if s := (jobSample{all: c.all, failed: c.failed, inARow: c.inARow}); s.isAbnormal() != c.isAbnormal {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}

func TestChildrenThatCannotBeReadAreNotCountedAsUnfinished(t *testing.T) {
	t.Parallel()
	a := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t))
	rows := broker.DefaultQueue("rows", false)
	rows.Jobs, rows.OnDeadLetter = broker.DefaultJobs(), "park"
	_, err := a.broker.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{rows}}, false)
	must(t, err)
	outOfTime, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	job := api.Job{Steps: []api.JobStep{{Kind: "child", Status: "waiting", Child: &api.JobRef{Queue: "rows", ID: "1"}}}}
	if a.addChildren(outOfTime, &job); job.Children != nil || len(job.Warnings) != 1 || !strings.Contains(job.Warnings[0], "unknown") {
		t.Errorf("got the counts %v and the warnings %q", job.Children, job.Warnings)
	}
}
