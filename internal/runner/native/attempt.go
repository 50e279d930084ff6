package native

import (
	"context"
	"fmt"
	"sync"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/internal/workflow"
)

// attempt is the transaction of one unit. The handler may outlive it, so it touches the host's Invocation only under mu and before finish.
type attempt struct {
	ctx       context.Context
	cancel    context.CancelFunc
	opts      *Options
	namespace string
	messages  []Message
	sql       model.SQL // nil without a database
	workflow  *workflow.Call

	mu          sync.Mutex       // guards the fields below
	inv         *host.Invocation // nil after finish
	traceparent string
	effects     []model.Effect
	effectBytes int
	written     map[string]int // state key -> index of its last effect
	step        *stepLimit     // of a workflow's step with a timeout
	failure     error          // why the attempt cannot commit, whatever the handler returns
}

func newAttempt(ctx context.Context, opts *Options, inv *host.Invocation) *attempt {
	if carrier, ok := inv.Trace.(host.ContextCarrier); ok {
		ctx = carrier.Context(ctx)
	}
	a := &attempt{ctx: ctx, opts: opts, namespace: inv.Namespace, sql: inv.SQL, workflow: inv.Workflow, inv: inv, traceparent: inv.Traceparent(), messages: make([]Message, len(inv.Unit.Messages))}
	for i := range a.messages {
		a.messages[i] = Message{Message: inv.Unit.Messages[i], Queue: inv.Queue, Attempt: inv.Attempt, attempt: a, index: i}
	}
	return a
}

// finish ends staging. After it, effects and failure no longer change.
func (a *attempt) finish() {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.inv = nil
}

// slowReply is how long the broker must have kept a handler waiting for a timeout to be the broker's fault.
const slowReply = 100 * time.Millisecond

// stage keeps e for the commit, unless the broker can already tell that it would reject it.
func (a *attempt) stage(e *model.Effect) error {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.inv == nil:
		return ErrAttemptDone
	case a.failure != nil:
		return a.failure
	case a.ctx.Err() != nil:
		a.failure = a.ctx.Err()
		return a.failure
	}
	if err := a.workflow.CheckEffect("a send or another effect"); err != nil {
		return err
	}
	size := e.Message.Size() + len(e.Key) + len(e.Value) + len(e.Text) + len(e.Cron) + len(e.Reason)
	if len(a.effects) >= a.opts.Effects || a.effectBytes+size > a.opts.EffectBytes {
		a.failure = fmt.Errorf("%w: the limit is %d effects of %d bytes in total", ErrEffectLimit, a.opts.Effects, a.opts.EffectBytes)
		return a.failure
	}
	if err := a.check(e); err != nil {
		return err
	}
	if e.Key != "" {
		if a.written == nil {
			a.written = map[string]int{}
		}
		a.written[e.Key] = len(a.effects)
	}
	a.effects, a.effectBytes = append(a.effects, *e), a.effectBytes+size
	return nil
}

// check asks the broker about e. The caller holds mu.
func (a *attempt) check(e *model.Effect) error {
	if a.inv.Effects == nil {
		return nil
	}
	asked := time.Now()
	var err error
	if e.Kind == model.EffectBegin {
		e.Conversation, err = a.inv.Effects.NewHandle(a.inv.Queue)
	}
	if err == nil {
		err = a.inv.Effects.CheckEffect(a.ctx, a.inv.Unit, e)
	}
	switch {
	case !model.Unanswered(err):
		return err
	case a.ctx.Err() != nil && time.Since(asked) < slowReply:
		a.failure = a.ctx.Err()
	default:
		a.failure = fmt.Errorf("%w: %w", model.ErrNoAnswer, err)
	}
	return a.failure
}
