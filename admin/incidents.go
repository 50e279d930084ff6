package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/diagnose/jobview"
	"parley/internal/model"
	"parley/internal/text/english"
)

// The headings of the runbook.
const (
	runbookOff          = "A queue is OFF"
	runbookDeadLetters  = "Messages are dead-lettered"
	runbookUndelivered  = "A send did not arrive"
	runbookUnanswered   = "A conversation gets no reply"
	runbookTransmission = "Transmission is stuck"
	runbookMaintenance  = "Maintenance is blocked"
	runbookNotConsumed  = "Messages are not consumed"
	runbookRetrying     = "Messages stay in RETRYING"
	runbookCallsFail    = "HTTP calls fail"
	runbookCallsSlow    = "HTTP calls are slow"
	runbookRateLimit    = "A rate limit causes a backlog"
	runbookJobsFail     = "Jobs or workflow steps fail"
	runbookParked       = "A workflow is parked"
	runbookPinned       = "A pinned version cannot be loaded"
	runbookReload       = "A reload failed"
	runbookLostDeploys  = "Redis has lost a deploy"
	runbookHostsDiffer  = "Hosts have different config files"
	runbookTelemetry    = "Telemetry is dropped"
	runbookHostLost     = "A host was lost"
	runbookCanary       = "A canary was aborted"
	runbookDatabase     = "A database is in trouble"
	runbookFenced       = "A queue is fenced"
	runbookRedisDown    = "Redis is down"
	runbookUnknown      = "The diagnosis is incomplete"
	runbookStalled      = "Work makes no progress"
	runbookWaste        = "A plugin leaks or floods the log"
	runbookExpiring     = "Messages expire"
	runbookPaused       = "A queue is paused"
	runbookFull         = "A queue is full"
	runbookHeldBack     = "A queue is held back"
	runbookSnapshots    = "Redis keeps only snapshots"
	runbookRedisFull    = "Redis is full"
)

const (
	maxErrorText    = 300
	severalFailures = 5
)

// These precede a step that the role operate may not take.
const (
	asManager  = "with the manage role, "
	asDeployer = "with the deploy or manage role, "
)

// incidentList collects incidents.
type incidentList []api.Incident

func (l *incidentList) add(health, runbook, title, cause, remedy string) {
	*l = append(*l, api.Incident{Health: health, Title: title, Cause: cause, Remedy: remedy, Runbook: runbook})
}

// stoppages returns what keeps a queue, or a part of its work, from moving at all.
func stoppages(q *api.Queue, found *evidence) (list incidentList) {
	d, inbound := q.Info.Disabled, ""
	if q.Inbound > 0 {
		inbound = "; " + english.Plural(q.Inbound, "message") + " for it in transmission"
	}
	switch {
	case bottleneck.IsPoisoned(q.Info) && d != nil:
		cause := fmt.Sprintf("Message %d failed %s in a row: %s", d.SequenceNumber, english.Plural(d.Failures, "time"), english.Truncate(d.LastError, maxErrorText))
		list.add(api.HealthOff, runbookOff, q.Name+" is OFF", cause+inbound, poisonRepair(q.Info, found.poison)+", then run "+english.Command("queue enable %s", q.Name))
	case bottleneck.IsPoisoned(q.Info):
		list.add(api.HealthOff, runbookOff, q.Name+" is OFF", "A poison message stopped it"+inbound, "run "+english.Command("queue enable %s", q.Name))
	case q.Info.Status != broker.QueueActive:
		by := "an operator"
		if d != nil {
			by = cmp.Or(d.Client, by)
		}
		list.add(api.HealthDisabled, runbookPaused, q.Name+" is "+q.Status, "Disabled by "+by+inbound, "run "+english.Command("queue enable %s", q.Name))
	}
	rejected := slices.IndexFunc(q.Transmission, func(t api.TransmissionTarget) bool {
		awaitsRoom := broker.Hold{Reason: bottleneck.FullTarget, Target: strings.TrimPrefix(t.Target, queueTarget)}
		return t.Status != "" && !slices.Contains(q.Info.Holds, awaitsRoom) // backpressure reports that
	})
	for _, task := range q.Blocked {
		switch cause := task.Task + " is blocked: " + task.Reason; {
		case rejected >= 0 && strings.HasPrefix(task.Task, "transmission to "): // it follows, with its count
		case task.Task == "delivery":
			list.add(api.HealthBlocked, runbookFenced, q.Name+" is fenced", cause, "restore the database; parley database list has its error")
		default:
			list.add(api.HealthBlocked, runbookMaintenance, q.Name+" is blocked", cause, "remove that cause, which takes the manage role if it is a queue's setting; hosts keep retrying")
		}
	}
	cannotRun := func(m model.MonitorReport) bool {
		mayHaveRecovered := !m.RecessEnds.IsZero() && m.RecessEnds.Before(q.Info.At) && q.Counts.Ready == 0 // only a message would show that
		return m.Recess != "" && !mayHaveRecovered && (q.Counts.Ready > 0 || !awaitsFirstDeploy(&m))
	}
	if at := slices.IndexFunc(found.monitors, cannotRun); at >= 0 {
		m := &found.monitors[at]
		remedy := "fix its config, or " + asDeployer + "run " + english.Command("plugin rollback %s", m.Plugin)
		if awaitsFirstDeploy(m) {
			remedy = asDeployer + "run " + english.Command("plugin deploy %s", m.Plugin)
		} else if m.Stamp != "" {
			remedy = asDeployer + "deploy another version, or give it what it lacks with " + english.Command("plugin set %s", m.Plugin)
		}
		list.add(api.HealthBlocked, runbookNotConsumed, q.Name+" is not consumed", "Plugin "+m.Plugin+" cannot run: "+m.Recess, remedy)
	}
	list = slices.Concat(list, fetchFailure(q, found.monitors), fullness(q.Info))
	if q.ParkedGroups > 0 {
		list.add(api.HealthBlocked, runbookDeadLetters, q.Name+" is blocked", english.Plural(q.ParkedGroups, "group")+" parked behind dead letters",
			"resubmit those of "+english.Command("deadletter list %s", q.Name)+", or "+asManager+"purge them")
	}
	if rejected >= 0 {
		t := &q.Transmission[rejected]
		list.add(api.HealthBlocked, runbookTransmission, q.Name+" cannot transmit", english.Plural(t.Waiting, "message")+" for "+targetName(t.Target)+" must wait: "+t.Status,
			"enable the target, or "+asManager+"make room in it or define its service")
	}
	return list
}

// delays returns why the messages of a queue wait for longer than they should.
func delays(q *api.Queue, found *evidence) (list incidentList) {
	held, age := cmp.Or(q.HeldBack, &api.HeldBack{}), q.Info.LongestWait()
	if held.Limit == bottleneck.Memory || held.Limit == bottleneck.Connections { // locked messages wait too
		age = max(age, q.Info.At.Sub(cmp.Or(q.Info.Oldest, q.Info.At)))
	}
	limit, remedy := splitAdvice(held.Detail)
	switch { // these remedies change the queue or its jobs, and the others a host's file or a worker
	case held.Limit == bottleneck.Rate || held.Setting == "fairness.max_concurrency" && !found.finishesNothing:
		remedy = asManager + remedy
	case held.Limit == bottleneck.PinnedVersion || held.Limit == bottleneck.Suspects:
		remedy += ", which takes the manage role"
	}
	hasNoConsumer := q.Counts.Locked == 0 && len(q.Hosts)+len(q.Workers)+q.Readers == 0 && q.ForwardTo == "" && q.Info.Topic == nil
	switch {
	case !q.Info.Status.CanReceive() || len(q.Blocked) > 0 || held.Target != "": // that is the cause
	case q.Counts.Ready > 0 && hasNoConsumer && found.lostWorker != "":
		list.add(api.HealthNoHost, runbookNotConsumed, q.Name+" is not consumed", "Messages are ready, and its worker "+found.lostWorker+" is unresponsive",
			"restart that worker; parley workers says when it was last seen")
	case q.Counts.Ready > 0 && hasNoConsumer && found.isOfTemplate:
		list.add(api.HealthNoHost, runbookNotConsumed, q.Name+" is not consumed", "Messages are ready, and no live host has the template of its plugin",
			"start a host with that template under plugin_templates")
	case q.Counts.Ready > 0 && hasNoConsumer:
		list.add(api.HealthNoHost, runbookNotConsumed, q.Name+" is not consumed", "Messages are ready, and no host has a plugin for this queue", "start a host or a worker for it")
	case held.Limit == bottleneck.Circuit:
		list.add(api.HealthFailing, runbookRetrying, q.Name+" waits for an API", "Its messages are postponed: "+limit, "repair that service; the breaker closes at its first answer")
	case held.Limit == bottleneck.PinnedVersion:
		list.add(api.HealthFailing, runbookPinned, "Workflows of "+q.Name+" cannot run", "They are postponed: "+limit, remedy)
	case held.Limit == bottleneck.Suspects:
		list.add(api.HealthLagging, runbookNotConsumed, q.Name+" recovers from a crash", limit, "let it end by itself; "+remedy)
	case held.Limit == bottleneck.Readers && q.Counts.Retrying > 0 && failingAttempts(q, found, "") != nil: // more readers would only fail more
	case limit == "" && q.ParkedGroups > 0: // their messages are the old ones
	case age >= lagThreshold:
		section := runbookNotConsumed
		if held.Limit == bottleneck.Rate {
			section = runbookRateLimit
		} else if found.finishesNothing {
			section = runbookStalled
		} else if strings.HasPrefix(held.Detail, slowCallsPrefix) {
			section = runbookCallsSlow
		}
		cause := "The oldest message has waited " + english.Duration(age)
		if limit != "" {
			cause += ": " + limit
		}
		list.add(api.HealthLagging, section, q.Name+" is lagging", cause, cmp.Or(remedy, "no limit holds it back; check the CPU of the hosts and of Redis"))
	}
	return list
}

// splitAdvice separates the two parts of the detail of api.HeldBack.
func splitAdvice(detail string) (cause, remedy string) {
	if at := strings.LastIndex(detail, "; "); at >= 0 {
		return detail[:at], detail[at+2:]
	}
	return detail, ""
}

// failures returns the work of a queue that has failed, or that will not end well by itself.
func failures(q *api.Queue, found *evidence) (list incidentList) {
	lastError := ""
	if found.lastError != "" {
		lastError = "; latest error: " + english.Truncate(found.lastError, maxErrorText)
	}
	if bottleneck.IsLosing(q.Info, found.monitors, len(q.Workers) > 0) {
		remedy := "start a host or a worker for it"
		if !q.Info.Status.CanReceive() {
			remedy = "run " + english.Command("queue enable %s", q.Name)
		}
		list.add(api.HealthFailing, runbookExpiring, "Messages of "+q.Name+" expire", fmt.Sprintf("Nothing receives from it, and its time to live has dropped %s in all, the latest %s ago",
			english.Plural(q.Info.Expired, "message"), english.Duration(q.Info.At.Sub(q.Info.ExpiredAt))), remedy+"; the senders must send them again")
	}
	for _, v := range found.withdrawn {
		list.add(api.HealthFailing, runbookCanary, q.Name+" has jobs on a withdrawn version",
			fmt.Sprintf("Version %s of plugin %s was aborted or rolled back, and still has %s", model.ShortDigest(v.Digest), v.Plugin, english.Plural(v.Jobs, "unfinished job")),
			asManager+"run "+english.Command("job upgrade %s --recover", q.Name))
	}
	if n := q.Counts.TransferDeadLetter; n > 0 {
		list.add(api.HealthFailing, runbookUndelivered, "Sends of "+q.Name+" did not arrive", english.Plural(n, "transfer dead letter")+": the target was disabled, full or deleted",
			"enable the target, or "+asManager+"make room in it or create it; then resubmit those of "+english.Command("deadletter list %s", broker.FormatTransferDeadLetterPath(q.Name)))
	}
	mayBeForwarded := q.ForwardDeadTo != "" || len(q.DeadBy) > 0
	onlyTransfers := q.Counts.DeadLetter == 0 && q.Counts.TransferDeadLetter > 0 && (!mayBeForwarded || q.Counts.TransferDeadLetter >= q.RecentDead)
	if hasNew := q.RecentDead > 0 && !onlyTransfers; hasNew || found.deadJobs > 0 {
		cause := english.Plural(q.RecentDead, "new dead letter") + " in " + english.Duration(inflowSpan)
		if !hasNew {
			cause = english.Plural(found.deadJobs, "dead-lettered job") + ", whose id cannot be started again until it is retried or cancelled"
		}
		if found.deadReason != "" {
			cause += "; most frequent reason: " + english.Truncate(found.deadReason, maxErrorText)
		}
		if found.deadError != "" {
			cause += "; latest error: " + english.Truncate(found.deadError, maxErrorText)
		} else {
			cause += lastError
		}
		if q.Info.Jobs.On() {
			section := runbookJobsFail
			if found.hasDeadWorkflow {
				section = runbookParked
			}
			list.add(api.HealthFailing, section, "Jobs of "+q.Name+" are dead-lettered", cause, "fix the cause, and retry or cancel those of "+english.Command("job list %s --status failed", q.Name))
		} else {
			remedy := "fix the cause, and resubmit those of " + english.Command("deadletter groups %s", q.Name)
			if len(q.Services) > 0 {
				remedy += "; one whose conversation has ended cannot be resubmitted, so repeat its request or rerun its workflow"
			}
			list.add(api.HealthFailing, runbookDeadLetters, "Messages of "+q.Name+" are dead-lettered", cause, remedy)
		}
	}
	if s := &found.jobs; s.failed > 0 {
		cause := fmt.Sprintf("%d of the last %s failed", s.failed, english.Plural(s.all, "finished job"))
		if s.latest.Version != "" {
			cause += ", the latest on version " + model.ShortDigest(s.latest.Version)
		}
		list.add(api.HealthFailing, runbookJobsFail, "Workflows of "+q.Name+" fail", cause+": "+english.Truncate(s.latest.Error, maxErrorText),
			"fix the cause, or "+asDeployer+"roll the plugin back; then rerun those of "+english.Command("job list %s --status failed", q.Name))
	}
	if found.jobs.isUnknown {
		list.add(api.HealthFailing, runbookJobsFail, "Workflows of "+q.Name+" fail", "A workflow failed in the last "+english.Duration(inflowSpan), "read its error in the console's traces")
	}
	if isCircuitOpen := q.HeldBack != nil && q.HeldBack.Limit == bottleneck.Circuit; q.Counts.Retrying > 0 && !isCircuitOpen {
		list = append(list, failingAttempts(q, found, lastError)...)
	}
	if waiting := found.unanswered.Initiators; len(waiting) > 0 {
		oldest := &waiting[0]
		cause := fmt.Sprintf("A message that service %s has consumed has had no reply for %s", oldest.FarService, english.Duration(q.Info.At.Sub(oldest.UnansweredSince)))
		if more := int64(len(waiting) - 1); more > 0 && found.unanswered.IsPartial {
			cause += fmt.Sprintf("; at least %d more have had none", more)
		} else if more > 0 {
			cause += "; " + english.Plural(more, "more conversation") + " had none"
		}
		told, handle := "the caller", oldest.FarHandle
		if jobview.IsWorkflowService(oldest.Service) {
			told, handle = "the workflow and the service", oldest.Handle
		}
		list.add(api.HealthFailing, runbookUnanswered, "Conversations of "+q.Name+" have had no reply", cause,
			"if one is due, fix the service, and "+asManager+"tell "+told+" with "+english.Command("dialog end %s --error 127 --description TEXT", handle))
	}
	if at := slices.IndexFunc(found.monitors, func(m model.MonitorReport) bool { return m.Refused != "" }); at >= 0 {
		m := &found.monitors[at]
		remedy := "remove that cause, or " + asDeployer + "run " + english.Command("plugin rollback %s", m.Plugin)
		if m.Digest == "" && m.Stamp != "" { // it may have no earlier version
			remedy = "remove that cause, or " + asDeployer + "run " + english.Command("plugin deploy %s", m.Plugin)
		}
		list.add(api.HealthFailing, runbookNotConsumed, "A host rejects version "+model.ShortDigest(m.Refused)+" of "+m.Plugin, english.Truncate(m.Refusal, maxErrorText), remedy)
	}
	if at := slices.IndexFunc(found.monitors, func(m model.MonitorReport) bool { return m.Waste != "" }); at >= 0 {
		cause, remedy := splitAdvice(found.monitors[at].Waste)
		list.add(api.HealthFailing, runbookWaste, "Plugin "+found.monitors[at].Plugin+" wastes its host's resources", cause, remedy)
	}
	if found.err != nil {
		list.add(api.HealthFailing, runbookRedisDown, q.Name+" could not be examined", sharedText(found.err), "run parley doctor on a host")
	} else if found.isIncomplete { // the same for all queues, so that a list of incidents has it once
		list.add(api.HealthUnknown, runbookUnknown, "The diagnosis is incomplete", "It ran out of time before it had examined the conversations, jobs or attempts of every queue",
			"run parley queue show for those that parley queue list --unhealthy lists as unknown")
	}
	return list
}

// failingAttempts explains the backoffs of a queue if they are the rule. A message that fails once and then succeeds is not enough for that.
func failingAttempts(q *api.Queue, found *evidence, lastError string) (list incidentList) {
	total := found.plugin.Total
	failed := total.Failed + total.Postponed
	if failed < severalFailures || 3*failed < 2*total.Messages {
		return nil
	}
	for _, d := range found.plugin.Destinations {
		if d.Failed >= severalFailures && 2*d.Failed > d.Calls {
			list.add(api.HealthFailing, runbookCallsFail, "Calls of "+q.Name+" fail", fmt.Sprintf("%d of %s to %s failed in %s%s",
				d.Failed, english.Plural(d.Calls, "call"), d.Destination, english.Duration(inflowSpan), lastError), "repair that service before the messages are dead-lettered")
			return list
		}
	}
	if total.Failed < severalFailures { // a handler may postpone on purpose
		return nil
	}
	section := runbookRetrying
	if q.Info.Jobs.On() {
		section = runbookJobsFail
	}
	errorsAreIn := english.Command("peek %s -o json", q.Name)
	if len(found.monitors) > 0 {
		errorsAreIn = english.Command("plugin show %s", found.monitors[0].Plugin)
	} else if q.Info.Jobs.On() {
		errorsAreIn = english.Command("job list %s --status retrying", q.Name)
	}
	list.add(api.HealthFailing, section, "Attempts of "+q.Name+" fail", fmt.Sprintf("%d of %s failed in %s%s", failed, english.Plural(total.Messages, "message"),
		english.Duration(inflowSpan), lastError), "fix the cause; "+errorsAreIn+" has the errors")
	return list
}

// stalls returns the work that neither ends nor fails.
func stalls(q *api.Queue, found *evidence) (list incidentList) {
	const ifNormal = "; if so long is normal, " + asManager + "set or raise the queue's expected_duration"
	isExplained := q.HeldBack != nil && (q.HeldBack.Limit == bottleneck.Circuit || q.HeldBack.Limit == bottleneck.PinnedVersion)
	if p := found.postponed; p != nil && !isExplained {
		m := &p.Message
		kind, name, details := "Message", fmt.Sprint(m.SequenceNumber), english.Command("message show %s %s", q.Name, m.SequenceNumber)
		if q.Info.Jobs.On() {
			kind, name, details = "Job", m.MessageID, english.Command("job show %s %s", q.Name, m.MessageID)
		}
		remedy := "remove that cause, such as by rolling its workers back"
		if strings.HasPrefix(m.LastError, "UnknownMessageType:") {
			remedy = "start a worker with a handler for the type " + m.Type + ", or another one if those are busy"
		} else if strings.HasPrefix(m.LastError, model.ReasonRemoteUnavailable) {
			remedy = "repair the service that its handler waits for" + ifNormal
		}
		list.add(api.HealthFailing, runbookStalled, kind+"s of "+q.Name+" are postponed", fmt.Sprintf("%s %s has been postponed %s in %s: %s", kind, name,
			english.Plural(model.Postponements(m), "time"), english.Duration(q.Info.At.Sub(p.Since)), english.Truncate(m.LastError, maxErrorText)), remedy+"; see "+details)
	}
	if a := found.longAttempt; a != nil {
		holder := "Worker "
		if a.Host {
			holder = "Host "
		}
		cause, remedy := holder+a.Name+" has held a message for "+english.Duration(q.Info.At.Sub(a.Since)), "find what its handler waits for, or restart it"
		if a.Job.Cancelling {
			cause += ", and job " + a.Job.ID + " still runs although it was cancelled"
		} else if a.Job.ID != "" {
			cause += ", and job " + a.Job.ID + " has reported no recent progress"
		}
		if !a.Job.Cancelling {
			remedy += ifNormal
		}
		list.add(api.HealthFailing, runbookStalled, "An attempt of "+q.Name+" runs for long", cause, remedy)
	}
	return list
}

// fetchFailure returns the incident of a queue from which none of its hosts can fetch.
func fetchFailure(q *api.Queue, monitors []model.MonitorReport) (list incidentList) {
	canFetch := func(m model.MonitorReport) bool { return m.FetchError == "" }
	if len(monitors) > 0 && q.Counts.Ready > 0 && !slices.ContainsFunc(monitors, canFetch) {
		list.add(api.HealthBlocked, runbookNotConsumed, q.Name+" is not consumed", "Its hosts cannot fetch messages: "+english.Truncate(monitors[0].FetchError, maxErrorText),
			"run parley doctor with a host's Redis URL")
	}
	return list
}
