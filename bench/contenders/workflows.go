package contenders

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"parley/bench/measure"
	"parley/broker"
	"parley/host"
	"parley/internal/runner/native"
	"parley/sdk/flow"
)

// The workloads of the workflow rows.
const (
	ParleyWorkflowNative = "parley-workflow-native"
	ParleyWorkflowGo     = "parley-workflow-go"
	ParleyWorkflowTS     = "parley-workflow-ts"
	DBOSWorkflow         = "dbos-workflow"
	ParleyWorkflowNode   = "parley-workflow-node"
	DBOSWorkflowNode     = "dbos-workflow-node"

	ParleyWorkflowAlways        = "parley-workflow-always"
	ParleyWorkflowLatency       = "parley-workflow-latency"
	ParleyWorkflowLatencyAlways = "parley-workflow-latency-always"
	DBOSWorkflowLatency         = "dbos-workflow-latency"
)

const (
	workflowSteps   = 10
	workflowClients = 32
	workflowShare   = 0.1
	// workflowPause lets workers go idle before each workflow whose latency is measured.
	workflowPause = 10 * time.Millisecond
)

// opener is the type of measure.Workload.Open.
type opener = func(ctx context.Context, addr string) (measure.Side, error)

// Workflows returns the workloads of short workflows: their steps for the CPU time of client, worker and server together, and their latency.
func Workflows(messages int, guests *Guests, node *Node, redisServer string) []measure.Workload {
	work := func(name, does string, open opener) measure.Workload {
		return measure.Workload{
			Name: name, Kind: measure.Efficiency, Count: max(share(messages, workflowShare)/workflowSteps, 1) * workflowSteps, Open: open,
			Does: fmt.Sprintf("%d clients each start and await one workflow of %d empty steps after another; %s", workflowClients, workflowSteps, does),
		}
	}
	latency := func(name, does string, open opener) measure.Workload {
		return measure.Workload{
			Name: name, Kind: measure.Latency, Count: share(messages, latencyShare) / workflowSteps * workflowSteps, Open: open,
			Does: fmt.Sprintf("one workflow of %d empty steps from start to result, after a pause of %s; %s", workflowSteps, workflowPause, does),
		}
	}
	busy, idle := workflowLoad{}, workflowLoad{oneAtATime: true}
	const alwaysSynced = "native Go, on a Redis with appendfsync always"
	const onRedis = ", as durable as this run's Redis"
	return []measure.Workload{
		work(ParleyWorkflowNative, "native Go"+onRedis, openParleyWorkflows(guests, "", busy)),
		work(ParleyWorkflowGo, "a Go plugin"+onRedis, openParleyWorkflows(guests, "workflow", busy)),
		work(ParleyWorkflowTS, "a TypeScript plugin"+onRedis, openParleyWorkflows(guests, "workflow-ts", busy)),
		work(DBOSWorkflow, "DBOS for Go in the clients' process, on PostgreSQL with an fsync at each commit", openDBOS(busy)),
		work(ParleyWorkflowNode, "one Node process, and the HTTP API in this one"+onRedis, openParleyNodeWorkflows(node)),
		work(DBOSWorkflowNode, "DBOS for TypeScript "+dbosNodeVersion+", on the same PostgreSQL", openDBOSNode(node)),
		work(ParleyWorkflowAlways, alwaysSynced, openSyncedWorkflows(redisServer, busy)),
		latency(ParleyWorkflowLatency, "native Go"+onRedis, openParleyWorkflows(guests, "", idle)),
		latency(ParleyWorkflowLatencyAlways, alwaysSynced, openSyncedWorkflows(redisServer, idle)),
		latency(DBOSWorkflowLatency, "DBOS for Go", openDBOS(idle)),
	}
}

// workflowLoad runs workflows from all clients at once, or one at a time to measure their latency.
type workflowLoad struct {
	oneAtATime bool
	steps      int // of all workflows together
	samples    []time.Duration
}

func (l *workflowLoad) runAll(ctx context.Context, run func(context.Context) (int, error)) error {
	if !l.oneAtATime {
		return runWorkflows(ctx, l.steps, run)
	}
	for range l.steps / workflowSteps {
		time.Sleep(workflowPause)
		start := time.Now()
		if err := runWorkflows(ctx, workflowSteps, run); err != nil {
			return err
		}
		l.samples = append(l.samples, time.Since(start))
	}
	return nil
}

// Samples implements measure.Sampler.
func (l *workflowLoad) Samples() []time.Duration { return l.samples }

// runWorkflows has the clients run workflows for that many steps in all. run returns a workflow's result, which counts its steps.
func runWorkflows(ctx context.Context, steps int, run func(context.Context) (int, error)) error {
	clients, ctx := errgroup.WithContext(ctx)
	clients.SetLimit(workflowClients)
	for range steps / workflowSteps {
		clients.Go(func() error {
			done, err := run(ctx)
			if err == nil && done != workflowSteps {
				err = fmt.Errorf("a workflow ran %d of %d steps", done, workflowSteps)
			}
			return err
		})
	}
	return clients.Wait()
}

type parleyWorkflows struct {
	*parley
	workflowLoad
}

func countSteps(w *flow.Workflow, steps int) (done int, err error) {
	for done < steps && err == nil {
		done, err = flow.Step(w, "count", func(*flow.Context) (int, error) { return done + 1, nil })
	}
	return done, err
}

// openParleyWorkflows runs that plugin, or without one a native handler.
func openParleyWorkflows(guests *Guests, plugin string, load workflowLoad) opener {
	return func(ctx context.Context, addr string) (measure.Side, error) {
		var runner host.Runner
		var err error
		if plugin == "" {
			runner, err = native.New(native.Workflow(countSteps), native.Options{})
		} else {
			runner, err = guests.load(ctx, plugin)
		}
		if err != nil {
			return nil, err
		}
		p, err := openParley(ctx, addr)
		if err != nil {
			return nil, err
		}
		p.activate(parleySource, runner, host.DefaultMaxReaders)
		return &parleyWorkflows{p, load}, nil
	}
}

// Prepare implements measure.Side.
func (p *parleyWorkflows) Prepare(ctx context.Context, steps int) error {
	p.steps = steps
	if err := fillJobs(ctx, p.parley, 0); err != nil {
		return err
	}
	return p.start()
}

// Run implements measure.Side.
func (p *parleyWorkflows) Run(ctx context.Context) error {
	return p.runAll(ctx, func(ctx context.Context) (done int, err error) {
		sent, err := p.broker.Send(ctx, parleySource, broker.Outgoing{Body: strconv.AppendInt(nil, workflowSteps, 10)})
		if err != nil {
			return 0, err
		}
		err = p.broker.WatchJob(ctx, parleySource, sent[0].MessageID, "", func(job broker.Job) bool {
			done, _ = strconv.Atoi(string(job.Result)) // 0 without one
			return true
		})
		return done, err
	})
}

// Verify implements measure.Side. Run has checked each result.
func (p *parleyWorkflows) Verify(ctx context.Context) error {
	info, err := p.broker.Queue(ctx, parleySource)
	if err == nil && info.Counts.Total != 0 {
		err = fmt.Errorf("%d messages are left", info.Counts.Total)
	}
	return err
}

// syncedWorkflows has a Redis of its own, which syncs every write before it replies.
type syncedWorkflows struct {
	*parleyWorkflows
	*measure.Server
}

func openSyncedWorkflows(redisServer string, load workflowLoad) opener {
	return func(ctx context.Context, _ string) (measure.Side, error) {
		server, err := measure.StartServer(ctx, redisServer, measure.AOF("always")...)
		if err != nil {
			return nil, err
		}
		addr, err := measure.Distant(ctx, server.Addr)
		if err != nil {
			return nil, errors.Join(err, server.Stop())
		}
		side, err := openParleyWorkflows(nil, "", load)(ctx, addr)
		if err != nil {
			return nil, errors.Join(err, server.Stop())
		}
		return syncedWorkflows{side.(*parleyWorkflows), server}, nil
	}
}

// Prepare runs a few workflows, which load the scripts and functions that the shared server already has.
func (s syncedWorkflows) Prepare(ctx context.Context, steps int) error {
	if err := s.parleyWorkflows.Prepare(ctx, 20*workflowSteps); err != nil {
		return err
	}
	err := s.Run(ctx)
	s.steps, s.samples = steps, nil
	return err
}

// RedisServers implements measure.RedisOwner.
func (s syncedWorkflows) RedisServers() []*measure.Server { return []*measure.Server{s.Server} }

// Close implements measure.Side.
func (s syncedWorkflows) Close() error { return errors.Join(s.parleyWorkflows.Close(), s.Stop()) }
