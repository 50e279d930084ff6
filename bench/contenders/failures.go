package contenders

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hibiken/asynq"

	"parley/bench/measure"
	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
)

// The contenders of Failures. Failing gives the names of their workloads.
const (
	ParleyGoWarm   = "parley-go-warm"
	ParleyGoPooled = "parley-go-pooled"
	ParleyTSWarm   = "parley-ts-warm"
	ParleyTSPooled = "parley-ts-pooled"
)

// FailurePercents are the shares of first attempts that fail.
var FailurePercents = []int{0, 1, 100}

const (
	failingType   = "fail"
	failingWarmUp = 2000
)

// Failing names the workload of a contender in which so many percent of the first attempts fail.
func Failing(contender string, percent int) string {
	return fmt.Sprintf("%s-failing-%d", contender, percent)
}

// typeAt is the type of the message with that index.
func typeAt(index, percent int) string {
	if index%100 < percent {
		return failingType
	}
	return "pass"
}

func failuresAmong(messages, percent int) int {
	return messages/100*percent + min(messages%100, percent)
}

// Failures returns drains whose handlers do no work, but fail some first attempts. Each retry comes without a backoff, and succeeds.
func Failures(messages int, guests *Guests, node *Node) (all []measure.Workload) {
	add := func(contender, does string, shares [3]float64, open func(context.Context, string, int) (measure.Side, error)) {
		for i, percent := range FailurePercents {
			all = append(all, measure.Workload{
				Name: Failing(contender, percent), Kind: measure.Rate, Count: share(messages, shares[i]),
				Does: fmt.Sprintf("%s; %d %% of first attempts fail, and are retried at once", does, percent),
				Open: func(ctx context.Context, addr string) (measure.Side, error) { return open(ctx, addr, percent) },
			})
		}
	}
	plugin := func(contender, does, name string, instances guest.Instances, shares [3]float64) {
		does = fmt.Sprintf("%s, instances: %s", does, instances)
		add(contender, does, shares, func(ctx context.Context, addr string, percent int) (measure.Side, error) {
			runner, err := guests.loadWith(ctx, name, guest.Options{Instances: instances})
			if err != nil {
				return nil, err
			}
			p, err := openParley(ctx, addr)
			if err != nil {
				return nil, errors.Join(err, runner.Close(ctx))
			}
			p.level = slog.LevelError
			p.activate(parleySource, runner, host.DefaultMaxReaders)
			return &parleyFailing{parley: p, percent: percent}, nil
		})
	}
	const goPlugin, tsPlugin = "Go plugin with net/http", "TypeScript plugin with zod, Stripe and S3"
	plugin(ParleyGoWarm, goPlugin, "flaky", guest.Warm, [3]float64{1, 1, 0.05})
	plugin(ParleyGoPooled, goPlugin, "flaky", guest.Pooled, [3]float64{1, 0.4, 0.004})
	plugin(ParleyTSWarm, tsPlugin, "flaky-ts", guest.Warm, [3]float64{0.6, 0.6, 0.01})
	plugin(ParleyTSPooled, tsPlugin, "flaky-ts", guest.Pooled, [3]float64{0.6, 0.3, 0.005})
	add(Asynq, "asynq", [3]float64{asynqShare, asynqShare, asynqShare / 2}, openAsynqFailing)
	add(BullMQDrain, "BullMQ "+bullmqVersion, [3]float64{bullmqShare, bullmqShare, bullmqShare / 2}, func(ctx context.Context, addr string, percent int) (measure.Side, error) {
		side, err := node.open(npmPackage{"bullmq", bullmqVersion, bullmqScript}, bullmqConcurrency)(ctx, addr)
		if err != nil {
			return nil, err
		}
		return side, side.(*nodeDrain).use(bullmqHandlersScript, []string{"flaky", strconv.Itoa(percent)})
	})
	return all
}

type parleyFailing struct {
	*parley
	percent int
}

// Prepare first has the plugin start its instances, which would otherwise hide some of the cost of failures.
func (f *parleyFailing) Prepare(ctx context.Context, n int) error {
	source := broker.DefaultQueue(parleySource, false)
	source.Retry.Initial = 0
	if err := errors.Join(f.defineSource(ctx, source, parleyTarget), f.fill(ctx, failingWarmUp, 0)); err != nil {
		return err
	}
	return errors.Join(f.Run(ctx), f.halt(), f.fill(ctx, n, f.percent))
}

func (f *parleyFailing) fill(ctx context.Context, n, percent int) error {
	messages, body := make([]broker.Outgoing, n), []byte(measure.Body())
	for i := range messages {
		messages[i] = broker.Outgoing{Type: typeAt(i, percent), Body: body}
	}
	f.want = n
	for batch := range slices.Chunk(messages, parleyFill) {
		if _, err := f.broker.Send(ctx, parleySource, batch...); err != nil {
			return err
		}
	}
	return nil
}

// Run implements measure.Side.
func (f *parleyFailing) Run(ctx context.Context) error {
	if err := f.start(); err != nil {
		return err
	}
	return measure.Until(ctx, drainPoll, func() error { return f.hasSettled(model.Committed, f.want) })
}

func (f *parleyFailing) hasSettled(as model.Consequence, want int) error {
	if got := f.host.Monitors()[0].Settled[as]; got != int64(want) {
		return fmt.Errorf("%d attempts ended with consequence %d, want %d", got, as, want)
	}
	return nil
}

// Verify implements measure.Side.
func (f *parleyFailing) Verify(ctx context.Context) error {
	return errors.Join(f.halt(), f.hasSettled(model.RolledBack, failuresAmong(f.want, f.percent)), f.holds(ctx, parleySource, 0, 0), f.audit(ctx))
}

type asynqFailing struct {
	*asynqDrain
	percent int
}

func openAsynqFailing(_ context.Context, addr string, percent int) (measure.Side, error) {
	connect := asynqConnect(addr)
	server := asynq.NewServer(connect, asynq.Config{
		Concurrency: asynqConcurrency, TaskCheckInterval: asynqPoll, DelayedTaskCheckInterval: drainPoll, LogLevel: asynq.FatalLevel,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 0 },
	})
	return &asynqFailing{&asynqDrain{client: asynq.NewClient(connect), inspector: asynq.NewInspector(connect), server: server}, percent}, nil
}

// Prepare implements measure.Side.
func (a *asynqFailing) Prepare(ctx context.Context, n int) error {
	a.want, a.count = n, measure.NewCount(n)
	var sent atomic.Int64
	body := []byte(measure.Body())
	return enqueueMany(ctx, a.client, n, func() *asynq.Task { return asynq.NewTask(typeAt(int(sent.Add(1)-1), a.percent), body) })
}

// Run implements measure.Side.
func (a *asynqFailing) Run(ctx context.Context) error {
	return a.serve(ctx, func(ctx context.Context, task *asynq.Task) error {
		if retries, _ := asynq.GetRetryCount(ctx); task.Type() == failingType && retries == 0 {
			return errors.New("the first attempt fails")
		}
		return a.handle(ctx, task)
	})
}

// Verify implements measure.Side.
func (a *asynqFailing) Verify(ctx context.Context) error {
	settled := measure.Until(ctx, drainPoll, func() error {
		info, err := a.inspector.GetQueueInfo("default")
		if want := failuresAmong(a.want, a.percent); err == nil && (info.Size > 0 || info.FailedTotal != want) {
			return fmt.Errorf("asynq has %d tasks left after %d failures, want none after %d", info.Size, info.FailedTotal, want)
		}
		return err
	})
	return errors.Join(settled, a.count.Check())
}
