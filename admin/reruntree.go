package admin

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model/convert"
	"parley/internal/workflow/journal"
)

// What the plan of a rerun may read of the children that it starts again, and list of their steps.
const (
	maxTreeJobs   = 1000
	maxTreeBytes  = 64 << 20
	maxTreeTime   = 3 * time.Second
	maxChildSteps = 1000
)

// descendant is a child, at any depth, that a rerun starts again.
type descendant struct {
	api.JobRef
	path      []string // the names of the calls that lead to it
	succeeded bool     // as its parent's journal has it
}

// rerunTree is what the descendants of a job have committed.
type rerunTree struct {
	steps        []api.ChildStep
	kept, undone stepGroups // in children whose undo steps have not run, and have run

	unfinished, gone, forbidden, unreadable, unread []descendant
	firstFailure                                    error // of those that are unreadable
}

// treeReader reads descendants until its budget is spent.
type treeReader struct {
	*Admin
	rerunTree
	unsuccessful, successful []descendant // still to be read
	jobs, bytes              int
	silentHistories          map[string]error // by queue, so that their timeouts do not add up
}

// readRerunTree reads the children among the calls that a rerun repeats, and theirs. Those that did not succeed come first,
// since the parent's own journal tells nothing of their work.
func (a *Admin) readRerunTree(ctx context.Context, repeated []api.JobStep) *rerunTree {
	ctx, cancel := context.WithTimeout(ctx, maxTreeTime)
	defer cancel()
	r := treeReader{Admin: a, silentHistories: map[string]error{}}
	r.addChildrenOf(ctx, nil, repeated)
	for r.canRead(ctx) && len(r.unsuccessful)+len(r.successful) > 0 {
		if len(r.unsuccessful) > 0 {
			r.readBatch(ctx, takeBatch(&r.unsuccessful))
		} else {
			r.readBatch(ctx, takeBatch(&r.successful))
		}
	}
	r.unread = slices.Concat(r.unread, r.unsuccessful, r.successful)
	return &r.rerunTree
}

func (r *treeReader) canRead(ctx context.Context) bool {
	return r.jobs < maxTreeJobs && r.bytes < maxTreeBytes && ctx.Err() == nil
}

// takeBatch removes the leading descendants that are on one queue.
func takeBatch(pending *[]descendant) []descendant {
	const most = 100
	all, n := *pending, 1
	for n < min(len(all), most) && all[n].Queue == all[0].Queue {
		n++
	}
	*pending = all[n:]
	return all[:n]
}

func (r *treeReader) addChildrenOf(ctx context.Context, path []string, steps []api.JobStep) {
	for _, step := range steps {
		if step.Child == nil {
			continue
		}
		child := descendant{*step.Child, append(slices.Clip(path), step.Name), step.Status == string(broker.JobCompleted)}
		switch {
		case mayRead(ctx, child.Queue) != nil:
			r.forbidden = append(r.forbidden, child)
		case child.succeeded:
			r.successful = append(r.successful, child)
		default:
			r.unsuccessful = append(r.unsuccessful, child)
		}
	}
}

func (r *treeReader) readBatch(ctx context.Context, batch []descendant) {
	ids := convert.All(batch, func(child *descendant) string { return child.ID })
	jobs, batchErr := r.broker.JobHistory().FindJobs(ctx, batch[0].Queue, ids)
	for i, child := range batch {
		if !r.canRead(ctx) {
			r.unread = append(r.unread, batch[i:]...)
			return
		}
		r.jobs++
		err := batchErr
		if err == nil {
			err = r.readRuns(ctx, child, jobs[i])
		}
		switch {
		case err == nil:
		case ctx.Err() != nil:
			r.unread = append(r.unread, child)
		case errors.Is(err, broker.ErrUnknownJob), errors.Is(err, broker.ErrUnknownEntity), errors.Is(err, broker.ErrNotJobQueue):
			r.gone = append(r.gone, child)
		default:
			r.unreadable = append(r.unreadable, child)
			r.firstFailure = cmp.Or(r.firstFailure, err)
		}
	}
}

// readRuns reads the latest job with a child's id, which is zero if Redis has none. If somebody has rerun the child, it also reads the earlier ones.
func (r *treeReader) readRuns(ctx context.Context, child descendant, job broker.Job) (err error) {
	for uid := ""; ; r.jobs++ {
		if job.UID == "" {
			if job, err = r.fromHistory(ctx, api.JobRef{Queue: child.Queue, ID: child.ID, UID: uid}); err != nil {
				return err
			}
		}
		if err := r.readRun(ctx, child, &job); err != nil || job.RerunOf == "" {
			return err
		}
		if !r.canRead(ctx) {
			r.unread = append(r.unread, child)
			return nil
		}
		uid = job.RerunOf
		if job, err = r.broker.Job(ctx, child.Queue, child.ID, uid); err != nil && !errors.Is(err, broker.ErrUnknownJob) {
			return err
		}
	}
}

// fromHistory tells a job that is gone from one whose history this process cannot read.
func (r *treeReader) fromHistory(ctx context.Context, ref api.JobRef) (broker.Job, error) {
	if err := r.silentHistories[ref.Queue]; err != nil {
		return broker.Job{}, err
	}
	q, err := r.broker.QueueSettings(ctx, ref.Queue)
	if err == nil {
		_, err = r.historyOf(&q)
	}
	if err != nil {
		return broker.Job{}, err
	}
	archived, err := r.archivedJob(ctx, ref, "", broker.ErrUnknownJob)
	if err == nil {
		return archived.Job, nil
	}
	if !errors.Is(err, broker.ErrUnknownJob) {
		r.silentHistories[ref.Queue] = err
	}
	return broker.Job{}, err
}

func (r *treeReader) readRun(ctx context.Context, child descendant, job *broker.Job) error {
	child.UID = job.UID
	if !job.Status.Done() || job.DeadLettered {
		r.unfinished = append(r.unfinished, child)
	}
	if !journal.Exists(job) {
		// A plain job is one step. Its parent has no result for one that completed as it was being cancelled, or in a rerun.
		if job.Status == broker.JobCompleted && (!child.succeeded || len(child.path) > 1) {
			whole := api.JobStep{Kind: "child", Name: child.path[len(child.path)-1], Status: string(job.Status), Child: &child.JobRef, FinishedTime: api.Time(job.FinishedAt)}
			r.addStep(child, whole, false)
		}
		return nil
	}
	steps, size, err := r.readTimeline(ctx, child.Queue, job)
	if r.bytes += size; err != nil {
		return err
	}
	if job.RerunFrom != "" { // what it has kept is the work of the earlier job
		steps = slices.DeleteFunc(steps, func(s api.JobStep) bool {
			return !s.FinishedTime.Time().IsZero() && s.FinishedTime.Time().Before(job.CreatedAt)
		})
	}
	hasCommitted := func(s api.JobStep, kind string) bool {
		return s.Kind == kind && s.Status == string(broker.JobCompleted)
	}
	undoRan := slices.ContainsFunc(steps, func(s api.JobStep) bool { return hasCommitted(s, "undo") })
	for _, step := range steps {
		if hasCommitted(step, "step") || journal.RanWithoutResult(&step) {
			r.addStep(child, step, undoRan)
		}
	}
	r.addChildrenOf(ctx, child.path, steps)
	return nil
}

func (t *rerunTree) addStep(child descendant, step api.JobStep, undoRan bool) {
	if step.Result = nil; len(t.steps) < maxChildSteps {
		t.steps = append(t.steps, api.ChildStep{JobStep: step, Job: child.JobRef, Path: child.path, UndoRan: undoRan})
	}
	if undoRan {
		t.undone.add(child, &step)
	} else {
		t.kept.add(child, &step)
	}
}
