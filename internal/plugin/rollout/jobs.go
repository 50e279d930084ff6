package rollout

import (
	"time"

	"parley/host"
	"parley/internal/model"
)

func isJob(u *model.Unit) bool { return u.Messages[0].IsJob() }

// JobTrial returns the counter of jobs, which the host calls.
func (c *Canary) JobTrial() *host.JobTrial { return &c.jobs }

// Trial returns what this host has counted of both versions, with their requests, and the canary's waiting workflows and recent replies.
func (c *Canary) Trial() model.Trial {
	c.mu.Lock()
	defer c.mu.Unlock()
	jobs := &c.jobCounts
	waiting := jobs.Waiting + c.replies.count(time.Now())
	return model.Trial{
		Canary: c.canary.get().Plus(jobs.Canary), Current: c.current.get().Plus(jobs.Current), Waiting: waiting,
		CanaryRequests: c.canaryRequests.get(), CurrentRequests: c.currentRequests.get(), StoppedService: jobs.StoppedService,
	}
}

func (c *Canary) countJob(digest string, change model.Tally, waiting int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	jobs := &c.jobCounts
	if !c.Tries(digest) {
		jobs.Current = jobs.Current.Plus(change)
		return
	}
	jobs.Canary = jobs.Canary.Plus(change)
	jobs.Waiting += waiting
	if change.Failed > 0 {
		c.raiseAlarm()
	}
}

func (c *Canary) noteStoppedService(service string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.jobCounts.StoppedService = service
	c.raiseAlarm()
}
