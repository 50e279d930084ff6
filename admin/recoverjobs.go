package admin

import (
	"context"

	"parley/api"
	"parley/broker"
	"parley/internal/diagnose/stranded"
	"parley/internal/model"
)

// withdrawnVersions returns the digests of the withdrawn versions that workflows of a queue are pinned to.
func (a *Admin) withdrawnVersions(ctx context.Context, queue string) (map[string]bool, error) {
	held, err := a.broker.HeldVersions(ctx)
	withdrawn := map[string]bool{}
	for _, v := range held {
		if v.Queue != queue {
			continue
		}
		d, err := a.broker.Deployment(ctx, v.Plugin)
		if err != nil {
			return nil, err
		}
		withdrawn[v.Digest] = stranded.IsWithdrawn(&d, v.Digest)
	}
	return withdrawn, err
}

// needsRetry reports whether a recovered job would otherwise stay parked or in backoff. A step whose result could not be stored has run, and
// must not run again.
func needsRetry(job *broker.Job) bool {
	return job.Status == broker.JobRetrying || job.DeadLettered && job.Reason != model.ReasonInvalidResult
}

// move carries out the plan of a member, and returns its outcome.
func (u *treeUpgrade) move(ctx context.Context, m *treeMember) (outcome string, err error) {
	b, isMoved := u.admin.broker, false
	switch {
	case m.dropRequest != "":
		err = b.DropJobCalls(ctx, m.Queue, m.UID, m.dropRequest)
	case m.position != "": // a child without a journal follows its parent
		isMoved, err = b.PinJob(ctx, m.Queue, m.UID, m.position, m.To)
	}
	if err == nil && u.req.Recover {
		err = u.retryIfStuck(ctx, m)
	}
	if isMoved {
		return api.UpgradeMoved, err
	}
	return api.UpgradePending, err
}

// retryIfStuck reads the job again, because it may have failed since its replay.
func (u *treeUpgrade) retryIfStuck(ctx context.Context, m *treeMember) error {
	job, err := u.admin.broker.Job(ctx, m.Queue, m.ID, m.UID)
	if err == nil && needsRetry(&job) {
		_, err = u.admin.broker.RetryJob(ctx, m.Queue, m.ID, m.UID)
	}
	if isJobGone(err) { // it has gone on by itself
		return nil
	}
	return err
}
