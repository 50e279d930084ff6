package contenders

import (
	"context"
	"errors"
	"fmt"
	"time"

	"parley/bench/measure"
	"parley/broker"
	"parley/host"
	"parley/internal/runner/native"
)

// The workloads of the row jobs.
const (
	ParleyJobs = "parley-jobs"
	BullMQJobs = "bullmq-jobs"
)

const (
	jobResult      = `{"ok":true,"rows":42}`
	keptForWaiters = 2 * time.Second // a job that has ended more recently is not evicted
)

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
		{
			Name: ParleyJobs, Kind: measure.Rate, Count: share(messages, bullmqShare), Open: openParleyJobs,
			Does: "a job queue that has its max_finished already and so evicts, native handler that sets a result",
		},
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
	p.activate(parleySource, runner, host.DefaultMaxReaders)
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

// Prepare first finishes as many jobs as the queue keeps, and waits until they may be evicted.
func (p parleyJobs) Prepare(ctx context.Context, n int) error {
	if err := p.parleyDrain.Prepare(ctx, broker.DefaultMaxFinishedJobs); err != nil {
		return err
	}
	if err := errors.Join(p.Run(ctx), p.halt()); err != nil {
		return err
	}
	time.Sleep(keptForWaiters)
	return p.parleyDrain.Prepare(ctx, n)
}

// Verify also fails unless the jobs are kept with their result.
func (p parleyJobs) Verify(ctx context.Context) error {
	page, err := p.broker.ListJobs(ctx, parleySource, broker.JobCompleted, "", 1)
	if kept := page.Counts[broker.JobCompleted]; err != nil || kept != broker.DefaultMaxFinishedJobs {
		return errors.Join(err, fmt.Errorf("%d of %d completed jobs are kept", kept, broker.DefaultMaxFinishedJobs))
	}
	job, err := p.broker.Job(ctx, parleySource, page.Jobs[0].ID, "")
	if err != nil || string(job.Result) != jobResult {
		return errors.Join(err, fmt.Errorf("a job has the result %q", job.Result))
	}
	return p.parleyDrain.Verify(ctx)
}
