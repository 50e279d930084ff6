package guest

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/outbound"
	"parley/internal/system/sleep"
	"parley/internal/workflow"
)

// Plugin is one loaded module with its instances. It implements host.Runner.
type Plugin struct {
	opts    Options
	info    Info
	program *program
	pool    pool
	memory  memories
	logs    *logSink
	argv    []string
	key     pluginKey

	httpRules      outbound.Rules
	footprint      footprint
	secondChances  secondChances
	secondOpinions secondChances
	failureStreaks failureStreaks
	startCost      startCost
	snapshots      snapshots
	crowdings      recurrence  // attempts that reached limits.memory on a worn instance
	floods         recurrence  // attempts that exceeded limits.output
	writesStray    atomic.Bool // see isolateFiles

	dropWarnings dropWarnings

	sparesMade, sparesTaken atomic.Int64
	memoryBytes             atomic.Int64 // of all instances
	paidUntil               atomic.Int64 // mono: when its allowance will have covered its runs; see allowance.go
	lostAt                  atomic.Int64 // mono: when an attempt last destroyed an instance; 0: never

	slots    chan struct{} // nil, or as many tokens as instances may run
	idled    chan struct{} // capacity 1: wakes one attempt that waits to start an instance
	running  atomic.Int64  // Runs in flight
	closing  atomic.Bool
	stopped  atomic.Bool   // Close timed out: attempts end at their next check
	stop     chan struct{} // closed together with stopped
	finished chan struct{} // closed by the last Run of a closing plugin
}

var (
	_ host.Runner     = (*Plugin)(nil)
	_ host.IdleCloser = (*Plugin)(nil)
	_ host.WarmPool   = (*Plugin)(nil)
	_ host.Bounded    = (*Plugin)(nil)
)

// Digest is the sha256 of the module as it was given to Load, in hexadecimal.
func (p *Plugin) Digest() string { return p.info.Digest }

// Info describes the module and the limits it runs under.
func (p *Plugin) Info() Info { return p.info }

// Run makes one attempt at inv.Unit. See host.Runner.
func (p *Plugin) Run(ctx context.Context, inv *host.Invocation) (res host.Result) {
	p.running.Add(1)
	defer p.leave()
	if p.closing.Load() || ctx.Err() != nil {
		return released(inv.Unit)
	}
	if p.slots != nil {
		select {
		case p.slots <- struct{}{}:
			defer func() { <-p.slots }()
		case <-ctx.Done():
			return released(inv.Unit)
		case <-p.stop:
			return released(inv.Unit)
		}
	}
	defer p.opts.Budget.signal()
	return p.runOnInstance(ctx, inv)
}

func (p *Plugin) runOnInstance(ctx context.Context, inv *host.Invocation) (res host.Result) {
	in, started := p.awaitInstance(ctx, inv.Workflow.Home())
	switch {
	case in == nil && started == nil:
		return released(inv.Unit)
	case p.info.Command:
		defer started()
		return p.runCommand(ctx, inv)
	case in == nil:
		var err error
		in, err = p.fresh(ctx, inv)
		if started(); err != nil {
			return in.giveUp(inv, err)
		}
	}
	if in.hasFailed && p.needsUnfailedInstance(ctx, inv) || in.uncommitted.hasAnyOf(inv.Unit) {
		var err error
		if in, err = p.exchange(ctx, inv, in); err != nil {
			return in.giveUp(inv, err)
		} else if in == nil {
			return p.runOnInstance(ctx, inv)
		}
	}
	if in.isWorn() && p.secondChances.has(inv) {
		in.close()
		return p.runOnInstance(ctx, inv)
	}
	if in.spare {
		in.spare = false
		p.sparesTaken.Add(1)
	}
	res.InstanceLost = p.putBack(in, in.run(ctx, inv, &res))
	return res
}

// putBack keeps an instance for the next attempt or closes it, and reports whether a spare should replace it.
func (p *Plugin) putBack(in *instance, reusable bool) (lost bool) {
	switch {
	case !reusable || !p.keeps(in) || p.closing.Load():
		p.lostAt.Store(mono())
		p.startCost.replaced.Add(1)
		in.close()
		return true
	case p.opts.Budget.sheds(p, in.memory.counted):
		in.close()
	case p.pool.passToWaiter(in):
	default:
		p.pool.put(in)
		sleep.Wake(p.idled)
	}
	return false
}

// take returns an idle instance, nil when there is none. It prefers the one that has the workflows of home. It closes instances with outdated
// secrets.
func (p *Plugin) take(home *workflow.Functions) *instance {
	for {
		in := p.pool.takeHome(home)
		if in == nil {
			in = p.pool.take()
		}
		if in == nil || in.secrets == p.opts.Secrets.current() {
			return in
		}
		in.close()
	}
}

// fresh creates an instance for an attempt. Per-attempt instances do not queue for a start, since that would be the plugin's only
// bottleneck.
func (p *Plugin) fresh(ctx context.Context, inv *host.Invocation) (*instance, error) {
	if p.opts.Instances != PerAttempt {
		return p.replace(ctx, inv, p.opts.startTime())
	}
	if in := p.restored(ctx, inv); in != nil {
		return in, nil
	}
	return p.instantiate(ctx, inv, p.deadline(), nil)
}

// deadline returns the deadline for an instance that starts now. Startup does not count as the handler's time.
func (p *Plugin) deadline() int64 { return mono() + int64(p.opts.startTime()) }

func (p *Plugin) keeps(in *instance) bool {
	return p.opts.Instances != PerAttempt && !p.writesStray.Load() && (p.opts.MaxInvocations == 0 || in.runs < p.opts.MaxInvocations)
}

// leave ends a Run. The last one of a closing plugin tells Close.
func (p *Plugin) leave() {
	if p.running.Add(-1) == 0 && p.closing.Load() {
		sleep.Wake(p.finished)
	}
}

// CloseIdle closes idle instances until at most keep are left. See host.IdleCloser.
func (p *Plugin) CloseIdle(keep int) {
	for _, in := range p.pool.takeIdle(keep) {
		in.close()
	}
	if p.memory.free(keep); keep == 0 {
		p.snapshots.drop()
	}
}

// Reseed closes the idle instances of a Deterministic plugin, and gives the next ones that seed. Nothing may run meanwhile.
func (p *Plugin) Reseed(seed uint64) {
	p.CloseIdle(0)
	p.opts.Seed = seed
}

// CloseUnused closes the instances that have been idle for that long. See host.WarmPool.
func (p *Plugin) CloseUnused(idle time.Duration) {
	for _, in := range p.pool.takeUnusedSince(mono() - int64(idle)) {
		in.close()
	}
	p.memory.free(p.pool.size() + int(p.running.Load()))
}

// Compilation describes how the module was compiled, nil before that.
func (p *Plugin) Compilation() *model.Compilation { return p.program.took.Load() }

// Idle is the number of instances that wait in the pool.
func (p *Plugin) Idle() int { return p.pool.size() }

// Close frees compiled code and idle instances. It waits for Runs in flight; when ctx ends first, it stops them, and
// their units are released uncounted. A second Close does nothing.
func (p *Plugin) Close(ctx context.Context) error {
	if !p.closing.CompareAndSwap(false, true) {
		return nil
	}
	for p.running.Load() > 0 {
		select {
		case <-p.finished:
		case <-ctx.Done():
			if p.stopped.CompareAndSwap(false, true) {
				close(p.stop)
			}
			<-p.finished
		}
	}
	p.CloseIdle(0)
	p.opts.Budget.join(p, false)
	if err := p.program.release(); err != nil {
		return fmt.Errorf("close plugin %s: %w", p.opts.Name, err)
	}
	return nil
}

// released returns the result of an attempt whose unit is released uncounted.
func released(u *model.Unit) host.Result {
	return host.Result{Settlement: model.Settlement{Unit: u, Verdict: model.VerdictRelease}}
}
