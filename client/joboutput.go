package client

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/convert"
	"parley/internal/model/joboutput"
	"parley/internal/system/sleep"
)

// JobOutput returns one page of a job's output.
func (c *Client) JobOutput(ctx context.Context, req api.JobOutputRequest) (api.JobOutputPage, error) {
	page, err := c.broker.JobOutput(ctx, model.JobOutputRead{
		Queue: req.Queue, ID: req.ID, UID: req.UID, Owner: req.Owner, After: req.After, Wait: req.Wait,
	})
	return convert.JobOutputPage(page), err
}

// FollowJobOutput yields the events of a job's output after a position, or all for "", up to [broker.OutputEnd]. Once it has found the job,
// it outlasts an outage of Redis. Any other error, such as that of ctx, is yielded last.
func (c *Client) FollowJobOutput(ctx context.Context, ref api.JobRef, after string) iter.Seq2[api.JobOutput, error] {
	return func(yield func(api.JobOutput, error) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(c.closed, cancel)()
		req := api.JobOutputRequest{JobRef: ref, After: after}
		for found := false; ; found = true {
			page, err := c.JobOutput(ctx, req)
			if found && errors.Is(err, broker.ErrUnreachable) && sleep.For(ctx, jobHeartbeat) {
				continue
			}
			if err != nil {
				yield(api.JobOutput{}, cmp.Or(ctx.Err(), err))
				return
			}
			for _, event := range page.Events {
				if !yield(event, nil) || event.Type == broker.OutputEnd {
					return
				}
			}
			req.After, req.Wait = page.Position, time.Minute
		}
	}
}

// AppendJobOutput appends a chunk to the output of a received job, and reports whether it was dropped because the output is truncated.
// Number the chunks of a lock token from 1, and append one at a time. A repeat appends nothing.
func (c *Client) AppendJobOutput(ctx context.Context, queue, lockToken string, next broker.JobAppend) (truncated bool, err error) {
	report := model.JobReport{Token: lockToken, Output: &broker.JobAppend{Sequence: next.Sequence, Chunk: next.Chunk, Step: next.Step}}
	answers, err := c.broker.ReportJobs(ctx, queue, []model.JobReport{report})
	if err != nil {
		return false, err
	}
	if errors.Is(answers[0], broker.ErrJobDataSize) {
		return true, nil
	}
	return false, answers[0]
}

// Output appends to the output of d's job. It never blocks, and all is stored before d is settled. Its errors are those of Progress.
func (d *Delivery) Output(chunk []byte) error {
	l := d.lock
	if l == nil || !l.isJob {
		return broker.ErrNotJobQueue.With("message %d of %q is not a job that Messages has locked, so it has no output", d.SequenceNumber, d.Queue)
	}
	l.writing.Lock()
	defer l.writing.Unlock()
	if l.settling.Load() {
		return broker.ErrLockLost
	}
	if cause := context.Cause(l.work); endsWork(cause) {
		return cause
	}
	if l.output == nil {
		l.output = joboutput.NewWriter(l.client.closed, func(ctx context.Context, next broker.JobAppend) error {
			if len(next.Chunk) == 0 && next.Sequence == 1 {
				return nil
			}
			_, err := l.client.AppendJobOutput(ctx, l.path, l.token, broker.JobAppend{Sequence: next.Sequence, Chunk: next.Chunk})
			l.interruptFor(err)
			return err
		})
	}
	l.output.Append(chunk)
	return nil
}

func (l *lock) closeOutput(ctx context.Context) error {
	l.writing.Lock()
	output := l.output
	l.writing.Unlock()
	if output == nil {
		return nil
	}
	return output.Close(ctx, broker.JobAppend{})
}
