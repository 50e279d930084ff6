package admin

import (
	"fmt"

	"parley/api"
	"parley/internal/text/english"
)

const runbookScheduleBlocked = "A schedule skips its runs"

// rareStops returns the incidents of work that is too rare to show in a rate or a backlog.
func rareStops(q *api.Queue, found *evidence) (list incidentList) {
	if s := found.blockedSchedule; s != nil {
		show, end := english.Command("message show %s %s", q.Name, s.SequenceNumber), english.Command("message dead-letter %s %s", q.Name, s.SequenceNumber)
		if q.Info.Jobs.On() {
			show, end = english.Command("job show %s %s", q.Name, s.RunID), english.Command("job cancel %s %s", q.Name, s.RunID)
		}
		list.add(api.HealthFailing, runbookScheduleBlocked, "Schedule "+s.Name+" skips its runs",
			fmt.Sprintf("It has skipped %d in a row, because its run %s on %s is unfinished after %s", s.Skipped, s.RunID, q.Name, english.Duration(q.Info.At.Sub(s.Last))),
			"see what that waits for with "+show+", or end it with "+end+"; if so long is normal, "+asManager+"set or raise the queue's expected_duration")
	}
	if job := found.loneFailure; job != nil && !job.DeadLettered { // a dead letter has its own incident
		list.add(api.HealthFailing, runbookJobsFail, "The latest workflow of "+q.Name+" has failed",
			fmt.Sprintf("Job %s failed %s ago, and none has completed since: %s", job.ID, english.Duration(q.Info.At.Sub(job.FinishedAt)), english.Truncate(job.Error, maxErrorText)),
			"fix the cause, and run "+english.Command("job rerun %s %s", q.Name, job.ID))
	}
	return list
}
