package admin

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/diagnose/stranded"
	"parley/internal/model"
	"parley/internal/model/convert"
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
	now := time.Now()
	for _, c := range []struct {
		outcomes   string // the latest first
		interval   time.Duration
		isAbnormal bool
	}{
		{"F", time.Second, false},
		{"FFF", time.Second, false},
		{"FFFF", time.Hour, true},
		{"FFFF" + strings.Repeat(".", 400), time.Second, true},
		{strings.Repeat("F"+strings.Repeat(".", 19), 25), time.Second, false},
		{strings.Repeat("F.........", 50), time.Second, false},
		{strings.Repeat("F........", 50), time.Second, true},
		{strings.Repeat("F.....", 20), 15 * time.Second, true},
		{"F" + strings.Repeat(".", 59) + strings.Repeat("F", 60), 10 * time.Second, false},
	} {
		var ended []broker.Job
		for i, outcome := range c.outcomes {
			status := map[rune]broker.JobStatus{'F': broker.JobFailed, '.': broker.JobCompleted}[outcome]
			ended = append(ended, broker.Job{Status: status, FinishedAt: now.Add(-time.Duration(i+1) * c.interval)})
		}
		if (abnormalOutcomes(ended, now) != nil) != c.isAbnormal {
			t.Errorf("%+v: got the opposite", c)
		}
	}
}

func TestAQueueThatThereWasNoTimeToExamineIsNotHealthy(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for want, infos := range map[string][]broker.QueueInfo{
		api.HealthOK:      {{}},
		api.HealthUnknown: {{Open: 1}, {WorkflowFailedAt: now}},
	} {
		for _, info := range infos {
			info.Status, info.At = broker.QueueActive, now
			q, late := api.Queue{Info: &info, QueueState: new(api.QueueState)}, examiner{admin: &Admin{requests: new(stranded.RequestFinder)}}
			if setHealth(&q, late.examine(t.Context(), &q, nil, broker.Traffic{})); q.Health != want {
				t.Errorf("%+v is %s, want %s", info, q.Health, want)
			}
		}
	}
}

func TestAFullSubscriptionBlocksItsTopic(t *testing.T) {
	t.Parallel()
	a, ctx := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t)), t.Context()
	f, err := config.Parse("f.yaml", []byte("topics: [{name: news, subscriptions: [{name: audit, max_size: 256KiB}, {name: web}]}]"))
	must(t, err)
	definitions, err := f.Definitions(func(string) bool { return false })
	must(t, err)
	_, err = a.broker.Apply(ctx, definitions, false)
	must(t, err)
	const audit = "news/Subscriptions/audit"
	for seq, isRejected := int64(1), false; !isRejected; seq++ {
		all, err := a.Queues(ctx)
		must(t, err)
		topic, err := a.Queue(ctx, "news")
		must(t, err)
		_, err = a.broker.Send(ctx, "news", broker.Outgoing{Body: make([]byte, 20<<10)})
		isRejected = err != nil
		for _, q := range []api.Queue{topic, all[0], all[1]} {
			if isBlocked := len(q.Incidents) > 0 && q.Incidents[0].Title == "Subscription audit blocks topic news"; isBlocked != isRejected {
				t.Fatalf("send %d returned %v, and %s had %+v", seq, err, q.Name, q.Incidents)
			}
		}
		if seq <= 4 { // dead letters count too
			_, err = a.DeadLetterMessage(ctx, api.DeadLetterMessageRequest{Path: audit, SequenceNumber: seq, Reason: "Bad"})
			must(t, err)
		}
	}
}

func TestOnlyAHostThatStartsAfterALossReplacesTheLostOne(t *testing.T) {
	t.Parallel()
	now := time.Now()
	losses := []broker.Event{{Time: now, Fields: map[string]any{"host": "lost", "other_hosts": int64(1)}}}
	restarted := hostsettings.Report{Started: now.Add(time.Minute)}
	if len(lossIncidents(losses, []hostsettings.Report{restarted})) != 1 || len(lossIncidents(losses, []hostsettings.Report{restarted, {}})) != 0 {
		t.Error("only a host that starts besides the survivor replaces the lost one")
	}
	for name, live := range map[string]hostsettings.Report{
		"replacement": {Started: now.Add(-20 * time.Second), Peers: []string{"other"}},
		"young peer":  {Started: now.Add(-20 * time.Second), Peers: []string{"lost"}},
		"old peer":    {Started: now.Add(-time.Hour)},
	} {
		if isHidden := len(lossIncidents(losses, []hostsettings.Report{live})) == 0; isHidden != (name == "replacement") {
			t.Errorf("%s: got the opposite", name)
		}
	}
}

func TestAnIncidentOfDeadLettersLastsWhileTheyNeedAnOperator(t *testing.T) {
	t.Parallel()
	a, ctx := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t)), t.Context()
	checks := broker.DefaultQueue("checks", false)
	checks.Jobs, checks.OnDeadLetter = broker.DefaultJobs(), "park"
	_, err := a.broker.Apply(ctx, broker.Definitions{Queues: []broker.QueueSettings{checks}}, false)
	must(t, err)
	incidents := func(name string, recentDead int64) string {
		q, err := a.Queue(ctx, name)
		must(t, err)
		q.Incidents, q.RecentDead, q.Counts.Ready = nil, recentDead, 0
		setHealth(&q, a.newExaminer(ctx).examine(ctx, &q, nil, broker.Traffic{}))
		return fmt.Sprint(q.Incidents)
	}
	addDeadLetters(t, a, "signups", "Invalid", 1)
	_, err = a.EditMessage(ctx, api.EditRequest{Path: convert.DeadLetterPath("signups"), SequenceNumber: 1, Body: new([]byte("fixed"))})
	if must(t, err); incidents("signups", 2) != "[]" {
		t.Errorf("after an edit: %s", incidents("signups", 2))
	}
	_, err = a.broker.Send(ctx, "checks", broker.Outgoing{MessageID: "mon-1"})
	must(t, err)
	_, err = a.DeadLetterMessage(ctx, api.DeadLetterMessageRequest{Path: "checks", SequenceNumber: 1, Reason: "Bad"})
	must(t, err)
	if got := incidents("checks", 0); !strings.Contains(got, "1 dead-lettered job, whose id cannot be started") || !strings.Contains(got, runbookJobsFail) {
		t.Errorf("long after a job was dead-lettered: %s", got)
	}
	_, err = a.broker.CancelJob(ctx, "checks", "mon-1", "")
	if must(t, err); incidents("checks", 0) != "[]" {
		t.Errorf("after its cancel: %s", incidents("checks", 0))
	}
}

func TestTheMostHarmfulDifferenceBetweenHostsComesFirst(t *testing.T) {
	t.Parallel()
	got := hostIncidents([]hostsettings.Report{hostsettings.OfGrants("a", "p", []string{"clock", "queue:ledger"}), hostsettings.OfGrants("b", "p", nil)})
	if len(got) != 1 || !strings.HasPrefix(got[0].Cause, "plugin p: capability queue:ledger") || !strings.Contains(got[0].Cause, "clock") {
		t.Errorf("got %+v", got)
	}
}

func TestMessagesBehindADeadLetterAreNoLag(t *testing.T) {
	t.Parallel()
	now := time.Now()
	q := api.Queue{Info: &broker.QueueInfo{Status: broker.QueueActive, At: now, WaitingSince: now.Add(-time.Hour)}, QueueState: &api.QueueState{}}
	withoutParked := len(delays(&q, &evidence{}))
	q.ParkedGroups = 1
	if withParked := delays(&q, &evidence{}); withoutParked != 1 || len(withParked) != 0 {
		t.Errorf("%d incidents without a parked group, and with one %v", withoutParked, withParked)
	}
}

func TestAnUnresponsiveWorkerIsNamed(t *testing.T) {
	t.Parallel()
	q := api.Queue{Info: &broker.QueueInfo{Status: broker.QueueActive}, Counts: api.Counts{Ready: 1}, QueueState: &api.QueueState{HeldBack: &api.HeldBack{Limit: bottleneck.NoConsumer}}}
	q.Name = "mail"
	x := examiner{admin: &Admin{requests: new(stranded.RequestFinder)}, deadline: time.Now().Add(time.Hour), workers: func() ([]redisbroker.WorkerReport, error) {
		return []redisbroker.WorkerReport{{Queue: "other", Name: "vm:1"}, {Queue: "mail", Name: "vm:2"}}, nil
	}}
	if setHealth(&q, x.examine(t.Context(), &q, nil, broker.Traffic{})); !strings.Contains(q.HealthDetail, "worker vm:2 is unresponsive") {
		t.Errorf("got %q", q.HealthDetail)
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

func TestAnOldFaultOfAPluginIsNoIncidentOfAnEmptyQueue(t *testing.T) {
	now := time.Now()
	for _, c := range []struct {
		retryIn     time.Duration
		ready, want int64
	}{{-time.Second, 0, 0}, {-time.Second, 1, 1}, {time.Second, 0, 1}} {
		q := api.Queue{Info: &broker.QueueInfo{At: now, Status: broker.QueueActive}, QueueState: new(api.QueueState)}
		q.Counts.Ready = c.ready
		found := &evidence{monitors: []model.MonitorReport{{Plugin: "p", Recess: "no answer", RecessEnds: now.Add(c.retryIn)}}}
		if got := stoppages(&q, found); int64(len(got)) != c.want {
			t.Errorf("with a retry in %v and %d ready messages: %+v", c.retryIn, c.ready, got)
		}
	}
}

func TestExpiredMessagesAreCountedAndAreAnIncidentUntilOneIsConsumed(t *testing.T) {
	t.Parallel()
	a, ctx := connect(t, redistest.Shared(t).URL(), redistest.Namespace(t)), t.Context()
	kept := broker.DefaultQueue("kept", false)
	kept.DeadLetterTTL = true
	_, err := a.broker.Apply(ctx, broker.Definitions{Queues: []broker.QueueSettings{broker.DefaultQueue("otp", false), kept}}, false)
	must(t, err)
	emptied := func(name string) (q api.Queue) {
		redistest.Eventually(t, name+" to be empty", func() bool {
			q, err = a.Queue(ctx, name)
			return err == nil && q.Counts.Ready+q.Counts.Retrying == 0
		})
		return q
	}
	expire := func(name string, count int) api.Queue {
		for range count {
			_, err := a.broker.Send(ctx, name, broker.Outgoing{TTL: time.Millisecond})
			must(t, err)
		}
		return emptied(name)
	}
	if q := expire("kept", 1); q.Expired != 0 {
		t.Errorf("%d dead letters count as dropped", q.Expired)
	}
	expire("otp", 2)
	q := expire("otp", 7)
	if q.Expired != 9 || len(q.Incidents) != 1 || q.Incidents[0].Runbook != runbookExpiring {
		t.Errorf("%d have expired, with %+v", q.Expired, q.Incidents)
	}
	if bottleneck.IsLosing(q.Info, nil, true) || bottleneck.IsLosing(q.Info, []model.MonitorReport{{}}, false) {
		t.Error("it is an incident with a live consumer")
	}
	_, err = a.broker.Send(ctx, "otp", broker.Outgoing{})
	must(t, err)
	got, err := a.broker.Receive(ctx, "otp", model.ReceiveOptions{Max: 1})
	must(t, err)
	_, err = a.broker.Settle(ctx, "otp", got[0].Token, model.Settlement{Verdict: model.VerdictCommit})
	must(t, err)
	if q = emptied("otp"); q.Expired != 9 || len(q.Incidents) > 0 {
		t.Errorf("after a receive %d have expired, with %+v", q.Expired, q.Incidents)
	}
}

func TestTheRemedyForAnOutageIsNoRollback(t *testing.T) {
	t.Parallel()
	q := api.Queue{Info: new(broker.QueueInfo), QueueState: new(api.QueueState)}
	for cause, want := range map[string]string{"JournalMismatch: a": "rolling its workers back", "RemoteUnavailable: a": "repair the service"} {
		found := evidence{postponed: &stranded.Postponement{Message: broker.Message{LastError: cause}}}
		if got := stalls(&q, &found); len(got) != 1 || !strings.Contains(got[0].Remedy, want) {
			t.Errorf("%s: got %+v, want the remedy %q", cause, got, want)
		}
	}
}

func TestACancelledJobThatStillRunsIsNeverCalledNormal(t *testing.T) {
	t.Parallel()
	q := api.Queue{Info: new(broker.QueueInfo), QueueState: new(api.QueueState)}
	for _, isCancelled := range []bool{false, true} {
		found := evidence{longAttempt: &stranded.Attempt{Job: broker.Job{ID: "a", Cancelling: isCancelled}}}
		if got := stalls(&q, &found); len(got) != 1 || strings.Contains(got[0].Remedy, "expected_duration") == isCancelled {
			t.Errorf("cancelled %t: got %+v", isCancelled, got)
		}
	}
}
