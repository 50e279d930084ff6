package host

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/joboutput"
	"parley/internal/workflow"
)

// AppendOutput appends to the output of the job that the attempt runs. It is not part of the transaction, and never waits for the broker.
// It fails with broker.ErrNotJobQueue, and in a workflow outside its steps.
func (inv *Invocation) AppendOutput(chunk []byte) error {
	if !inv.Unit.Messages[0].IsJob() {
		return broker.ErrNotJobQueue.With("only a job has output, and this message of %q is none; give the queue the setting jobs: {}", inv.Queue)
	}
	if err := inv.Workflow.CheckEffect(workflow.Output); err != nil {
		return err
	}
	if inv.Output != nil && len(chunk) > 0 {
		inv.Output(chunk)
	}
	return nil
}

// attemptOutput exists from an attempt's first chunk on.
type attemptOutput struct {
	*joboutput.Writer
	stop context.CancelFunc
}

func (r *runningJobs) openOutput(job *jobAttempt, step string) *attemptOutput {
	ctx, stop := context.WithCancel(context.Background())
	attempt := rand.Text()
	store := func(ctx context.Context, next broker.JobAppend) error {
		next.Attempt, next.Step = attempt, step
		answers, err := r.broker.ReportJobs(ctx, r.queue, []model.JobReport{{Reader: job.reader(), ID: job.id, Output: &next}})
		if err != nil {
			return err
		}
		return answers[0]
	}
	return &attemptOutput{joboutput.NewWriter(ctx, store), stop}
}

// finish stores the rest. If it cannot, the attempt does not commit, because readers take the output of an ended job as complete.
func (o *attemptOutput) finish(res *Result) {
	defer o.stop()
	ctx, cancel := context.WithTimeout(context.Background(), settleLimit)
	defer cancel()
	commits := res.Settlement.Verdict == model.VerdictCommit
	err := o.Close(ctx, broker.JobAppend{Commits: commits, Failed: !commits})
	if err == nil || !commits {
		return
	}
	res.Settlement = model.Settlement{Unit: res.Settlement.Unit, Verdict: model.VerdictRelease}
	if !errors.Is(err, broker.ErrLockLost) {
		res.Fault = fmt.Errorf("%w: %w", model.ErrNoAnswer, err)
	}
}
