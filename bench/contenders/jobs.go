package contenders

import (
	"context"
	"errors"
	"fmt"

	"parley/bench/measure"
	"parley/broker"
	"parley/host/native"
)

// The workloads of the row jobs.
const (
	ParleyJobs = "parley-jobs"
	BullMQJobs = "bullmq-jobs"
)

const jobResult = `{"ok":true,"rows":42}`

// Jobs returns the workloads that drain a queue whose finished jobs are kept with their results.
func Jobs(messages int, node *Node) []measure.Workload {
	openBullMQ := func(ctx context.Context, addr string) (measure.Side, error) {
		side, err := node.open(npmPackage{"bullmq", bullmqVersion, bullmqScript}, bullmqConcurrency)(ctx, addr)
		if err == nil {
			side.(*nodeDrain).args = []string{jobResult}
		}
		return side, err
	}
	return []measure.Workload{
		{Name: ParleyJobs, Kind: measure.Rate, Count: share(messages, bullmqShare), Open: openParleyJobs, Does: "a job queue, native handler that sets a result"},
		{
			Name: BullMQJobs, Kind: measure.Rate, Count: share(messages, bullmqShare), Open: openBullMQ,
			Does: fmt.Sprintf("BullMQ %s on node, 1 worker, concurrency %d, handler that returns the same result; completed jobs are kept", bullmqVersion, bullmqConcurrency),
		},
	}
}

type parleyJobs struct{ *parleyDrain }

func openParleyJobs(ctx context.Context, addr string) (measure.Side, error) {
	runner, err := native.New(native.HandlerFunc(func(_ context.Context, m *native.Message) error { return m.SetResult([]byte(jobResult)) }), native.Options{})
	if err != nil {
		return nil, err
	}
	p, err := openParley(ctx, addr)
	if err != nil {
		return nil, err
	}
	p.activate(parleySource, runner, parleySlots)
	return parleyJobs{&parleyDrain{parley: p, fill: fillJobs}}, nil
}

func fillJobs(ctx context.Context, p *parley, n int) error {
	q := broker.DefaultQueue(parleySource, false)
	q.Jobs, q.OnDeadLetter = broker.DefaultJobs(), "park"
	if err := p.defineSource(ctx, q, parleyTarget); err != nil {
		return err
	}
	return p.send(ctx, n, parleyFill, nil)
}

// Verify also fails unless the jobs are kept with their result.
func (p parleyJobs) Verify(ctx context.Context) error {
	page, err := p.broker.ListJobs(ctx, parleySource, broker.JobCompleted, "", 1)
	if kept := page.Counts[broker.JobCompleted]; err != nil || kept != int64(min(p.want, broker.DefaultMaxFinishedJobs)) {
		return errors.Join(err, fmt.Errorf("%d of %d completed jobs are kept", kept, p.want))
	}
	job, err := p.broker.Job(ctx, parleySource, page.Jobs[0].ID, "")
	if err != nil || string(job.Result) != jobResult {
		return errors.Join(err, fmt.Errorf("a job has the result %q", job.Result))
	}
	return p.parleyDrain.Verify(ctx)
}
