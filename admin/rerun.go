package admin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"parley/api"
	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/workflow/journal"
)

// rerunSource is all that a rerun and its plan are computed from.
type rerunSource struct {
	job       broker.Job       // with its input
	history   *journal.Journal // nil if it has none that can be read
	lastRerun *broker.Job      // nil if there was none, or it is gone
	later     *broker.Job      // the latest job with its id, or nil if that is the job itself

	archived    *redisbroker.ArchivedJob // nil if Redis has the job and its input
	unreadInput error                    // why the history, which may have the input, cannot be read
}

// loadRerunSource is the only function that reads for a rerun. Only a rerun from a step needs the journal to be intact.
func (a *Admin) loadRerunSource(ctx context.Context, ref api.JobRef, needsHistory bool) (s rerunSource, err error) {
	var journals journal.Store = a.broker
	if s.job, err = a.broker.JobWithInput(ctx, ref.Queue, ref.ID, ref.UID); err != nil {
		if s.archived, err = a.archivedJob(ctx, ref, "", err); err != nil {
			return s, err
		}
		s.job, journals = s.archived.Job, s.archived
	} else if s.archived, s.unreadInput = a.copyWithInput(ctx, ref.Queue, &s.job); s.archived != nil {
		s.job.Input = s.archived.Job.Input
	}
	if journal.Exists(&s.job) && s.job.Status.Done() && !s.job.DeadLettered {
		s.history, err = journal.Read(ctx, journals, ref.Queue, s.job.ID, s.job.UID)
		isUnreadable := errors.Is(err, broker.ErrCorrupt) || errors.Is(err, broker.ErrUnknownJob)
		if err != nil && (needsHistory || !isUnreadable) {
			return s, err
		}
	}
	other := func(uid string) (*broker.Job, error) {
		job, err := a.broker.Job(ctx, ref.Queue, s.job.ID, uid)
		if err != nil {
			var archived *redisbroker.ArchivedJob
			if archived, err = a.archivedJob(ctx, api.JobRef{Queue: ref.Queue, ID: s.job.ID, UID: uid}, "", err); err == nil {
				job = archived.Job
			}
		}
		if errors.Is(err, broker.ErrUnknownJob) || job.UID == s.job.UID {
			return nil, nil
		}
		return &job, err
	}
	if s.later, err = other(""); err == nil && s.job.RerunAs != "" {
		s.lastRerun, err = other(s.job.RerunAs)
	}
	return s, err
}

// PlanRerun says what RerunJob would keep and repeat, and what to confirm first. It changes nothing, and fails as RerunJob would on this job.
func (a *Admin) PlanRerun(ctx context.Context, ref api.JobRef, opt api.RerunOptions) (api.RerunPlan, error) {
	if err := mayRead(ctx, ref.Queue); err != nil {
		return api.RerunPlan{}, err
	}
	source, err := a.loadRerunSource(ctx, ref, opt.From != "")
	if err != nil {
		return api.RerunPlan{}, err
	}
	rerun, err := journal.NewRerun(&source.job, source.history, opt)
	if err = cmp.Or(err, source.obstacle(opt)); err != nil {
		return api.RerunPlan{}, err
	}
	plan := api.RerunPlan{
		JobRef: api.JobRef{Queue: ref.Queue, ID: source.job.ID, UID: source.job.UID},
		From:   opt.From, StartingPoints: []string{},
	}
	plan.Kept, plan.Repeated = rerun.Steps()
	tree := a.readRerunTree(ctx, plan.Repeated)
	plan.ChildSteps, plan.Warnings = tree.steps, source.warnings(rerun, tree)
	if source.history != nil && source.later == nil {
		plan.StartingPoints = source.history.StartingPoints()
	}
	if source.lastRerun != nil {
		source.lastRerun.Result = nil // as in a list
		plan.LastRerun = new(convert.Job(ref.Queue, source.lastRerun))
	}
	return plan, nil
}

// RerunJob is [client.Client.RerunJob], and gives the new job the warnings of its plan. It needs the role operate, or manage to correct the input.
func (a *Admin) RerunJob(ctx context.Context, ref api.JobRef, opt api.RerunOptions) (api.Job, error) {
	authorize := mayOperate
	if opt.Input != nil {
		authorize = mayManage
	}
	if err := cmp.Or(authorize(ctx, ref.Queue), journal.CheckRerunKey(ref, opt.Key)); err != nil {
		return api.Job{}, err
	}
	source, err := a.loadRerunSource(ctx, ref, opt.From != "")
	if err != nil {
		return api.Job{}, err
	}
	rerun, err := journal.NewRerun(&source.job, source.history, opt)
	if err != nil {
		return api.Job{}, err
	}
	_, repeated := rerun.Steps()
	tree := a.readRerunTree(ctx, repeated) // before the start, so that a slow read cannot outlast the caller and hide the new job
	started, err := a.startRerun(ctx, ref.Queue, &source, opt, rerun.Request)
	if err != nil {
		return api.Job{}, err
	}
	job := convert.Job(ref.Queue, &started)
	if isRepeat := started.UID == source.job.RerunAs; !isRepeat {
		job.Warnings = source.warnings(rerun, tree)
	}
	return job, nil
}

func (a *Admin) startRerun(ctx context.Context, queue string, s *rerunSource, opt api.RerunOptions, rerun model.JobRerun) (broker.Job, error) {
	if s.unreadInput != nil && opt.Input == nil {
		return broker.Job{}, s.unreadInput
	}
	if s.archived == nil {
		return a.broker.RerunJob(ctx, queue, s.job.ID, s.job.UID, rerun)
	}
	if s.archived.IsLastRerun(opt.Key) {
		last, err := a.findJob(ctx, api.JobRef{Queue: queue, ID: s.job.ID, UID: s.job.RerunAs}, false)
		if err != nil {
			return broker.Job{}, err
		}
		if opt.Input != nil && *last.InputKept && !bytes.Equal(last.Stored.Input.Body, *opt.Input) {
			return broker.Job{}, broker.ErrIdempotencyKeyReused.With("job %q was already rerun with this key and another input, as uid %s", last.ID, last.UID)
		}
		return *last.Stored, nil
	}
	if err := s.obstacle(opt); err != nil { // Redis cannot check the later jobs that have left it too
		return broker.Job{}, err
	}
	return a.broker.JobHistory().RerunArchived(ctx, queue, s.archived, rerun)
}

// obstacle foresees the rejections of the broker, which checks them again atomically.
func (s *rerunSource) obstacle(opt api.RerunOptions) error {
	isIDInUse := s.later != nil && (!s.later.Status.Done() || s.later.DeadLettered)
	switch {
	case isIDInUse, s.later != nil && opt.From != "":
		return broker.ErrJobStatus.With("job %q has been started again since, with the uid %s; rerun that one when it has ended", s.job.ID, s.later.UID)
	case s.unreadInput != nil && opt.Input == nil:
		return s.unreadInput
	case s.job.Input == nil, s.job.Input.Body == nil && opt.Input == nil:
		return broker.ErrInvalid.With("no input was kept for job %q: jobs.keep_input is off, newer inputs took its room, "+
			"or an older release ran it; start it again with its body", s.job.ID)
	}
	return nil
}

func (s *rerunSource) warnings(rerun *journal.Rerun, tree *rerunTree) (warnings []string) {
	warn := func(format string, args ...any) { warnings = append(warnings, fmt.Sprintf(format, args...)) }
	switch {
	case s.lastRerun != nil:
		warn("the job was rerun before, and that rerun (uid %s) %s", s.lastRerun.UID, outcomeText(s.lastRerun))
	case s.job.RerunAs != "":
		warn("the job was rerun before, and that rerun (uid %s) is no longer stored", s.job.RerunAs)
	}
	if s.later != nil && s.later.UID != s.job.RerunAs {
		warn("a later job with this id (uid %s) %s", s.later.UID, outcomeText(s.later))
	}
	switch {
	case s.job.Status != broker.JobCompleted:
	case s.job.RerunOf != "":
		warn("the job is itself a rerun and has completed, so another one repeats its effects")
	default:
		warn("the job has completed, so a rerun repeats its effects")
	}
	if s.history == nil && journal.Exists(&s.job) {
		warn("the job's journal cannot be read, so the plan cannot list the steps and children that the rerun repeats")
	}
	return slices.Concat(warnings, rerun.Warnings(), tree.warnings())
}

func outcomeText(job *broker.Job) string {
	switch job.Status {
	case broker.JobCompleted:
		return "has completed; another run repeats its effects"
	case broker.JobFailed:
		return "has failed"
	case broker.JobCancelled:
		return "was cancelled"
	}
	return "is " + string(job.Status)
}
