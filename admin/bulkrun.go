package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/system/sleep"
	"parley/internal/text/english"
)

const (
	maxBulkErrors = 20
	maxBulkSample = 25
	bulkSaveEvery = 250 * time.Millisecond // a save also renews the lease, and learns of a cancellation
	bulkSaveWait  = 5 * time.Second
)

var errBulkCancelled = errors.New("the bulk action was cancelled or taken over")

// bulkRun is a bulk action in the process that works on it.
type bulkRun struct {
	*Admin
	req    api.BulkRequest
	paths  []string
	runner string
	owed   int // resubmits that the rate has not yet waited for

	relatives map[api.JobRef]bool // the parents and children of the jobs that it has forgotten

	mu     sync.Mutex // orders changes of record with the saves; a save changes only its time
	record bulkRecord
}

// claim stores the action as running here, and returns the function that runs it.
func (r *bulkRun) claim(ctx context.Context, resume bool) (api.BulkAction, func(context.Context) api.BulkAction, error) {
	now, err := r.broker.BulkState().Now(ctx)
	if err != nil {
		return api.BulkAction{}, nil, err
	}
	scopedToken := ""
	if p := principal(ctx); !p.Unscoped() {
		scopedToken = p.Actor()
	}
	r.runner = r.broker.BulkState().NewRunner(scopedToken)
	if r.record.Status, r.record.Updated = api.BulkRunning, api.Time(now); !resume {
		r.record.Began = r.record.Updated
	}
	claimed, err := r.broker.BulkState().Claim(ctx, r.record.ID, r.runner, r.encode(), resume)
	if err != nil {
		return api.BulkAction{}, nil, err
	}
	if !claimed {
		existing, err := r.BulkAction(ctx, r.record.ID)
		return existing, func(context.Context) api.BulkAction { return existing }, err
	}
	p, actor := principal(ctx), broker.Actor(ctx)
	return r.record.BulkAction, func(ctx context.Context) api.BulkAction { return r.run(broker.WithActor(WithPrincipal(ctx, p), actor)) }, nil
}

func (r *bulkRun) encode() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	data, _ := json.Marshal(r.record) // it has only strings, integers and valid JSON
	return string(data)
}

func (r *bulkRun) update(change func(*bulkRecord)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	change(&r.record)
	r.record.Total = max(r.record.Total, r.record.tried())
}

func (r *bulkRecord) tried() int64 { return r.Done + r.Gone + r.Rejected }

// save reports whether the run must stop. If Redis does not answer, the next save makes up for it, or the lease ends.
func (r *bulkRun) save(ctx context.Context, status string) (stop bool) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), bulkSaveWait)
	defer cancel()
	stop, _ = r.broker.BulkState().Save(ctx, r.record.ID, r.runner, status, r.encode())
	if now, err := r.broker.BulkState().Now(ctx); err == nil {
		r.update(func(b *bulkRecord) { b.Updated = api.Time(now) })
	}
	return stop
}

func (r *bulkRun) run(ctx context.Context) api.BulkAction {
	ctx, stop := context.WithCancelCause(ctx)
	var saver sync.WaitGroup
	saver.Go(func() {
		for sleep.For(ctx, bulkSaveEvery) {
			if r.save(ctx, api.BulkRunning) {
				stop(errBulkCancelled)
			}
		}
	})
	status := r.work(ctx)
	if r.record.Action == api.JobsForget {
		r.endForget(ctx, status)
	}
	stop(nil)
	saver.Wait()
	r.record.Status = status
	r.save(ctx, status)
	return r.record.BulkAction
}

// work returns the final status. An error on one path does not stop the others, unless Redis is unreachable.
func (r *bulkRun) work(ctx context.Context) string {
	for _, path := range r.paths {
		if path < r.record.Path {
			continue
		}
		if path != r.record.Path {
			r.update(func(b *bulkRecord) {
				b.Path, b.After, b.Job, b.Earlier, b.EarlierPartial = path, 0, r.req.Job, b.Done, b.Partial.Count
			})
		}
		err := r.step(ctx, path)
		switch {
		case err == nil:
			continue
		case context.Cause(ctx) == errBulkCancelled:
			return api.BulkCancelled
		case ctx.Err() != nil:
			return api.BulkInterrupted
		}
		r.update(func(b *bulkRecord) { b.addError(broker.ParsePath(path).Entity, err) })
		if kind := broker.KindOf(err); kind == broker.ErrorUnavailable || kind == broker.ErrorOutcomeUnknown {
			return api.BulkInterrupted
		}
	}
	r.update(func(b *bulkRecord) { b.Job = "" })
	return api.BulkFinished
}

func (r *bulkRun) step(ctx context.Context, path string) error {
	numbers := slices.Compact(slices.Sorted(slices.Values(r.req.SequenceNumbers[path])))
	numbers = slices.DeleteFunc(numbers, func(seq int64) bool { return seq <= r.record.After })
	ctx = broker.WithMessageIDs(ctx, r.req.MessageIDs[path])
	switch byNumber := r.req.SequenceNumbers != nil; {
	case r.req.Jobs != nil:
		return r.actOnJobs(ctx, path)
	case byNumber && r.req.Purge:
		return r.deleteNumbers(ctx, path, numbers)
	case byNumber:
		return r.resubmitNumbers(ctx, path, numbers)
	case r.req.Purge:
		return r.purgeMatches(ctx, path)
	}
	return r.resubmitMatches(ctx, path)
}

func (r *bulkRun) deleteNumbers(ctx context.Context, path string, numbers []int64) error {
	if err := r.checkSameQueue(ctx, path); err != nil {
		return err
	}
	for _, seq := range numbers {
		_, err := r.DeleteMessage(ctx, path, seq)
		if err != nil && (ctx.Err() != nil || model.Unanswered(err)) {
			return err
		}
		r.count(path, api.Resubmitted{DeadLetter: seq, Err: err})
	}
	return nil
}

// resubmitNumbers paces itself in quarters of a second, as a resubmit job does.
func (r *bulkRun) resubmitNumbers(ctx context.Context, path string, numbers []int64) error {
	batch := max(1, len(numbers))
	if r.req.Rate > 0 {
		batch = max(1, int(r.req.Rate/4))
	}
	for chunk := range slices.Chunk(numbers, batch) {
		if err := r.pace(ctx); err != nil {
			return err
		}
		if err := r.checkSameQueue(ctx, path); err != nil {
			return err
		}
		results, err := r.Resubmit(ctx, api.ResubmitRequest{Path: path, SequenceNumbers: chunk})
		for _, result := range results {
			r.count(path, result)
		}
		if err != nil {
			return err
		}
		r.owed = len(chunk)
	}
	return nil
}

// pace waits for the time that the last batch is worth, so that the rate holds from one queue to the next too.
func (r *bulkRun) pace(ctx context.Context) error {
	if r.req.Rate == 0 {
		return ctx.Err()
	}
	pause := time.Duration(float64(r.owed) / r.req.Rate * float64(time.Second))
	r.owed = 0
	sleep.For(ctx, pause)
	return ctx.Err()
}

func (r *bulkRun) purgeMatches(ctx context.Context, path string) error {
	plan, err := r.PlanPurge(ctx, api.PurgeRequest{Path: path, Filter: r.req.Filter})
	if err != nil {
		return err
	}
	r.update(func(b *bulkRecord) {
		b.Total, b.Partial.Count = max(b.Total, b.tried()+plan.Messages), b.EarlierPartial+plan.Partial.Count
	})
	purged, err := r.Purge(ctx, plan)
	r.update(func(b *bulkRecord) { b.Done += purged.Purged })
	return err
}

func (r *bulkRun) resubmitMatches(ctx context.Context, path string) error {
	job, err := r.job(ctx, path)
	if err != nil || job.Letters == 0 {
		return err
	}
	if err := r.pace(ctx); err != nil {
		return err
	}
	r.update(func(b *bulkRecord) {
		if r.req.Job == "" { // the job's own count is exact, also after a crash
			b.Done = max(b.Done, b.Earlier+job.Moved)
		}
		b.Job, b.Total = job.Name, max(b.Total, b.tried()+job.Letters-job.Moved-job.Refused)
	})
	_, err = r.RunResubmit(ctx, &job, api.ResubmitOptions{Rate: r.req.Rate, Each: func(result api.Resubmitted) { r.count(path, result) }})
	r.owed = min(int(job.Letters), max(1, int(r.req.Rate/4))) // a job does not wait after its last batch
	return err
}

// job returns the resubmit job that the action had begun on path, or else plans one.
func (r *bulkRun) job(ctx context.Context, path string) (api.ResubmitJob, error) {
	if r.record.Job != "" {
		stored, err := r.ResubmitJobs(ctx, path)
		if i := slices.IndexFunc(stored, func(j api.ResubmitJob) bool { return j.Name == r.record.Job }); i >= 0 {
			return stored[i], nil
		}
		if err == nil && r.req.Job != "" {
			err = broker.ErrJobElsewhere.With("the resubmit %s has already finished", r.req.Job)
		}
		if err != nil {
			return api.ResubmitJob{}, err
		}
	}
	planned, err := r.PlanResubmit(ctx, path, r.req.Filter)
	r.update(func(b *bulkRecord) { b.Partial.Count = b.EarlierPartial + planned.Partial.Count })
	return planned, err
}

func (r *bulkRun) count(path string, result api.Resubmitted) {
	where := broker.ParsePath(path)
	r.update(func(b *bulkRecord) {
		switch b.After = result.DeadLetter; {
		case errors.Is(result.Err, broker.ErrResubmitted), errors.Is(result.Err, broker.ErrUnknownMessage):
			b.Gone++
		case result.Err != nil:
			b.Rejected++
			b.addError(fmt.Sprintf("%s, message %d", where.Entity, result.DeadLetter), result.Err)
		default:
			b.Done++
			if result.SequenceNumber > 0 && where.Sub == broker.SubDeadLetter && len(b.Sample) < maxBulkSample {
				b.Sample = append(b.Sample, api.BulkResubmitted{Queue: where.Entity, MessageID: result.MessageID, DeadLetter: result.DeadLetter, SequenceNumber: result.SequenceNumber})
			}
		}
	})
}

func (r *bulkRecord) addError(where string, err error) {
	if len(r.Errors) < maxBulkErrors {
		r.Errors = append(r.Errors, english.Truncate(where+": "+sharedText(err), 600))
	}
}

// sharedText describes err for a record that scoped principals read too. Hints can name other entities, and failures of Redis name its address.
func sharedText(err error) string {
	known, _ := errors.AsType[*broker.Error](err)
	for _, general := range []*broker.Error{broker.ErrUnreachable, broker.ErrRights} {
		if known != nil && known.Is(general) {
			return strings.Replace(err.Error(), known.Error(), general.Text, 1)
		}
	}
	detail, _ := broker.Explain(err)
	return detail
}
