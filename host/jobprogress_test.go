package host

import (
	"context"
	"testing"
	"testing/synctest"

	"parley/internal/model"
)

// slowHeartbeat holds the report of "old" back until release is closed.
type slowHeartbeat struct {
	model.Jobs
	release chan struct{}
	stored  chan string
}

func (b slowHeartbeat) ReportJobs(_ context.Context, _ string, reports []model.JobReport) ([]error, error) {
	if string(reports[0].Progress) == "old" {
		<-b.release
	}
	b.stored <- string(reports[0].Progress)
	return make([]error, 1), nil
}

func TestAHeartbeatDoesNotOverwriteTheLastProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := slowHeartbeat{release: make(chan struct{}), stored: make(chan string, 2)}
		jobs := &runningJobs{broker: b}
		job := &jobAttempt{reader: func() string { return "r" }, progress: []byte("old"), reported: 1}
		go jobs.report([]*jobAttempt{job})
		synctest.Wait()
		job.progress, job.reported = []byte("last"), 2
		go jobs.ended(job)
		synctest.Wait()
		close(b.release)
		if first, second := <-b.stored, <-b.stored; second != "last" {
			t.Errorf("the broker got %q and then %q", first, second)
		}
	})
}
