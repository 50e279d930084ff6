package jobview

import (
	"time"

	"parley/api"
)

// minWorkerWait leaves out the usual time between two entries.
const minWorkerWait = time.Second

// WorkerWaits returns since when a workflow had been ready to go on, by the index of each entry that began much later. At index 0 that is the
// creation of the job.
func WorkerWaits(job *api.Job) map[int]time.Time {
	waits, readySince := map[int]time.Time{}, job.CreatedTime.Time()
	for i := range job.Steps {
		step := &job.Steps[i]
		began, ended := step.StartedTime.Time(), step.FinishedTime.Time()
		comesFromOutside := step.Kind == "cancel" || step.Kind == "rerun" || step.Status == "unread"
		if !comesFromOutside && !readySince.IsZero() && began.Sub(readySince) >= minWorkerWait {
			waits[i] = readySince
		}
		if ended.IsZero() { // the workflow may have been waiting for this one ever since
			break
		}
		for _, at := range []time.Time{began, ended} {
			if at.After(readySince) {
				readySince = at
			}
		}
	}
	return waits
}
