package main

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/workflow/journal"
)

// checkLeftovers empties the sinks and lets the retention end. Before and after that, the audit must be clean and Redis must load its own snapshot.
func (w *world) checkLeftovers() []string {
	if problems := slices.Concat(w.reportedFaults(), w.checkJournals(), w.eventually(w.checkPoisonEvents), w.eventually(w.checkJobHistory), w.eventually(w.audit), w.loadSnapshots()); len(problems) > 0 {
		return problems
	}
	retained, found := w.retainedDialogs(), w.mustCollect()
	for _, side := range w.dialogs {
		w.insist("end a dialog", func() error {
			if err := w.broker.End(w.ctx, side.Handle, model.Ending{}, time.Second); !errors.Is(err, broker.ErrUnknownConversation) {
				return err
			}
			return nil
		})
	}
	for _, q := range w.all(sink | ledgerQueue) {
		w.mustPurge(q.name)
	}
	if w.has["outage"] { // a later loss may have brought its message back
		w.mustPurge(bystander)
	}
	w.purgeEarlySignals()
	if w.has["forget"] {
		w.forgetJobs()
	}
	w.configMu.Lock()
	for _, q := range w.all(anyJobQueue | orderQueue) {
		q.settings["jobs.retention"] = "1s"
	}
	w.configMu.Unlock()
	w.insist("shorten the retention", w.apply)
	ofArchives := w.eventually(func() ([]string, error) { return w.checkArchives(retained, found) })
	if w.has["forget"] && w.has["archive"] && len(ofArchives) == 0 {
		ofArchives = w.forgetAuditedDialogs()
	}
	return slices.Concat(ofArchives, w.eventually(w.leftovers), w.eventually(w.incidents), w.eventually(w.audit), w.loadSnapshots())
}

func (w *world) mustPurge(queue string) {
	w.insist("purge "+queue, func() error {
		_, err := w.broker.Purge(w.ctx, queue)
		return err
	})
}

// checkJournals reads the journal of each workflow, as job show does. A host that has one in memory would not notice that it is damaged.
func (w *world) checkJournals() (problems []string) {
	for _, q := range w.all(workflowQueue | orderQueue) {
		page, err := w.broker.ListJobs(w.ctx, q.name, broker.JobCompleted, "", model.MaxJobPage)
		w.must(err)
		for _, j := range page.Jobs {
			if _, err := journal.Read(w.ctx, w.broker, q.name, j.ID, j.UID); err != nil && !errors.Is(err, broker.ErrUnknownJob) {
				problems = append(problems, fmt.Sprintf("rule 2: the journal of the job %q of %q: %v", j.ID, q.name, err))
			}
		}
	}
	return problems
}

// eventually returns the problems that find still has after the patience.
func (w *world) eventually(find func() ([]string, error)) []string {
	for begin := time.Now(); ; {
		problems, err := find()
		if err != nil {
			problems = []string{"rule 5: " + err.Error()}
		}
		if len(problems) == 0 || time.Since(begin) > w.patience || !w.sleep(300*time.Millisecond+time.Since(begin)/10) {
			return problems
		}
	}
}

func (w *world) audit() (problems []string, err error) {
	report, err := w.broker.Audit(w.ctx)
	for _, d := range report.Differences {
		problems = append(problems, fmt.Sprintf("rule 5: the audit finds %+v", d))
	}
	for _, queue := range report.Unsettled {
		problems = append(problems, fmt.Sprintf("rule 5: %q does not hold still for the audit", queue))
	}
	return problems, err
}

// incidents returns those of the queues, which are empty by now. Only failures of the last minutes may still be shown.
func (w *world) incidents() (problems []string, err error) {
	queues, err := w.admin().Queues(w.ctx)
	recent := []string{"Messages are dead-lettered", "A workflow is parked", "Jobs or workflow steps fail", "Messages expire"}
	for i := range queues {
		for _, incident := range queues[i].Incidents {
			if !slices.Contains(recent, incident.Runbook) {
				problems = append(problems, fmt.Sprintf("rule 5: an incident remains: %s. %s", incident.Title, incident.Cause))
			}
		}
	}
	return problems, err
}

// lastingKeys are those that an empty queue may have, by docs/internals/redis.md: its streams and readers, its history, and what it remembers for
// minutes or hours to recognize a repeat.
var lastingKeys = regexp.MustCompile(`^\{[^}]*\}:(s/[^:]*:)?(d:|t:)?(` +
	`meta|migration|s:\w+|rd|win|lr|sl|wt|svc|pr|tx:.*|txe|hw|skip|cursors|` +
	`events|reasons|rl|resumed|claimed|unattempted(:lease)?|archive(:\w+)?|st:s:.*|` +
	`pc|rs|dd|ad|ap:\w+|ep|ed|cl|jobs:dialogs|jobs:dialogchecks)$`)

func (w *world) leftovers() (problems []string, err error) {
	for _, e := range w.entities {
		info, err := w.broker.Queue(w.ctx, e.name)
		if err != nil {
			return nil, err
		}
		if info.Status == broker.QueueOff {
			_ = w.setStatus(e, broker.QueueActive) // the next round tries again
		}
		if info.Counts != (broker.Counts{}) || info.Bytes != 0 || info.QuotaBytes != 0 || info.Open != 0 || info.Parked != 0 {
			problems = append(problems, fmt.Sprintf("rule 5: %q counts %+v, %d bytes, %d towards its quota, %d conversations and %d parked groups",
				e.name, info.Counts, info.Bytes, info.QuotaBytes, info.Open, info.Parked))
		}
	}
	for _, node := range w.nodes {
		c := node.Client(w.t)
		keys, err := c.Keys(w.ctx, "{*/*}:*").Result()
		for _, key := range keys {
			if !lastingKeys.MatchString(key) && c.PTTL(w.ctx, key).Val() == -1 && !w.isDuePayload(key) {
				problems = append(problems, fmt.Sprintf("rule 5: the key %q is left", key))
			}
		}
		if err := errors.Join(err, c.Close()); err != nil {
			return nil, err
		}
	}
	return problems, nil
}

var payloadKey = regexp.MustCompile(`^\{(.*)/=(\w+)\}:payload$`)

// isDuePayload reports whether key is a payload that is listed for collection, as that of an interrupted upload is for an hour.
// tenantLeftovers allows none in a run without faults.
func (w *world) isDuePayload(key string) bool {
	parts := payloadKey.FindStringSubmatch(key)
	return parts != nil && slices.ContainsFunc(w.nodes, func(node *redistest.Server) bool {
		c := node.Client(w.t)
		defer func() { _ = c.Close() }()
		return c.ZScore(w.ctx, "{"+parts[1]+"}:due_payloads", parts[2]).Err() == nil
	})
}
