package host

import (
	"context"
	"fmt"

	"parley/internal/model"
	"parley/internal/workflow"
)

// PinnedVersions keeps the versions of a plugin that workflows are pinned to. Package deploy implements it.
type PinnedVersions interface {
	// Hold makes sure that every host can load a version that runs here.
	Hold(ctx context.Context, digest string) error
	// Load returns a version that is no longer deployed. The caller uses it for one attempt, and does not close it.
	Load(ctx context.Context, digest string) (Runner, error)
	// Withdrawn reports whether a rollback or an aborted canary has ended a version.
	Withdrawn(digest string) bool
}

// jobCode runs the handler for one delivery of a job. It implements workflow.Code.
type jobCode struct {
	attempts *attempts // without its pinned versions, all jobs get the current code
	plugin   *plugin
	inv      *Invocation
	ran      Result // of the last run
}

// runJob makes the attempt at a job, which may turn out to be a workflow.
func (a *attempts) runJob(ctx context.Context, p *plugin, inv *Invocation) Result {
	code := &jobCode{attempts: a, plugin: p, inv: inv}
	settlement, report, err := a.workflows.Deliver(ctx, workflow.Delivery{
		Namespace: inv.Namespace, Queue: inv.Queue, Unit: inv.Unit, Code: code, Now: inv.Now, Trial: p.trial,
		Check: func(ctx context.Context, e *model.Effect) error { return inv.Effects.CheckEffect(ctx, inv.Unit, e) },
	})
	res := code.ran
	res.Workflow = report
	if settlement.Verdict != res.Settlement.Verdict { // the rest of the handler's result belongs to the overruled verdict
		res.Fault, res.Outage, res.CircuitOpen = nil, nil, false
	}
	if res.Settlement = settlement; model.Unanswered(err) && ctx.Err() == nil {
		res.Fault = fmt.Errorf("%w: %w", model.ErrNoAnswer, err)
	}
	return res
}

// Run implements workflow.Code. While a version cannot be loaded, its jobs are postponed.
func (c *jobCode) Run(ctx context.Context, digest string, call *workflow.Call) (model.Settlement, string) {
	runner, inv := c.plugin.runner, c.inv
	switch {
	case digest == "":
	case c.attempts.pinned == nil:
		inv.Digest = c.plugin.digest
	case c.plugin.runs(digest):
		inv.Digest = digest
	default:
		var err error
		if runner, err = c.attempts.pinned.Load(ctx, digest); err != nil {
			c.ran = Result{Settlement: c.unloadable(ctx, inv.Unit, digest, err, false)}
			return c.ran.Settlement, digest
		}
		inv.Digest = digest
	}
	inv.Workflow = call
	c.ran = runner.Run(ctx, inv)
	inv.Workflow = nil
	if c.ran.Fault != nil && runner != c.plugin.runner { // an old version must not open the breaker of the current one
		c.ran = Result{Settlement: c.unloadable(ctx, inv.Unit, digest, c.ran.Fault, true), Logs: c.ran.Logs}
	}
	return c.ran.Settlement, inv.Digest
}

// Replay implements workflow.Replayer. The other job gets neither the attempt's transaction nor its output.
func (c *jobCode) Replay(ctx context.Context, unit *model.Unit, call *workflow.Call) model.Settlement {
	own := c.inv
	c.ran = c.plugin.runner.Run(ctx, &Invocation{
		Namespace: own.Namespace, Queue: own.Queue, Unit: unit, Attempt: 1, Digest: c.plugin.digest, Now: own.Now, Clock: own.Clock, Workflow: call,
	})
	return c.ran.Settlement
}

// runs reports whether a version is the stable one or the canary.
func (p *plugin) runs(digest string) bool {
	canary, _ := p.runner.(interface{ Tries(digest string) bool })
	return digest == p.digest || canary != nil && canary.Tries(digest)
}

// preloadPinned waits for the version that a workflow is pinned to. A database would end a transaction that stayed idle through its compilation.
func (a *attempts) preloadPinned(ctx context.Context, p *plugin, digest string) {
	if digest != "" && !p.runs(digest) {
		_, _ = a.pinned.Load(ctx, digest) // the attempt reports a failure
	}
}

func (c *jobCode) unloadable(ctx context.Context, unit *model.Unit, digest string, err error, hasLoaded bool) model.Settlement {
	if ctx.Err() != nil {
		return model.Settlement{Unit: unit, Verdict: model.VerdictRelease}
	}
	a := c.attempts
	a.unloadable.add(digest, func(ctx context.Context) bool { return a.isRepaired(ctx, digest, hasLoaded) })
	text := fmt.Sprintf("the workflow is pinned to version %s, which this host cannot run: %v; fix that, or upgrade the job", model.ShortDigest(digest), err)
	return model.Settlement{Unit: unit, Verdict: model.VerdictPostpone, FailReason: model.ReasonRemoteUnavailable, FailText: text}
}

// Current implements workflow.Code.
func (c *jobCode) Current(pinned string) (digest string, withdrawn bool) {
	if c.attempts.pinned == nil {
		return pinned, false
	}
	return c.plugin.digest, pinned != c.plugin.digest && c.attempts.pinned.Withdrawn(pinned)
}

// Hold implements workflow.Code.
func (c *jobCode) Hold(ctx context.Context, digest string) error {
	if c.attempts.pinned == nil {
		return nil
	}
	return c.attempts.pinned.Hold(ctx, digest)
}
