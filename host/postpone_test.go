package host

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// postponer always postpones, and notes its last invocation.
type postponer struct {
	noop
	attempt   atomic.Int64
	namespace atomic.Value
}

func (p *postponer) Run(_ context.Context, inv *Invocation) Result {
	p.attempt.Store(int64(inv.Attempt))
	p.namespace.Store(inv.Namespace)
	return Result{Settlement: model.Settlement{Verdict: model.VerdictPostpone, FailReason: model.ReasonRemoteUnavailable, Pause: time.Millisecond}}
}

func TestPostponementRulesOfAPlugin(t *testing.T) {
	onEachBroker(t, func(t *testing.T, e *env) {
		patient, strict := &postponer{}, &postponer{}
		h := e.start(func(c *Config) {
			c.Plugins = []PluginConfig{{Queue: "q", Runner: patient, MaxPostponement: 300 * time.Millisecond}, {Queue: "other", Runner: strict, FailWhenUnavailable: true}}
		})
		for queue, reason := range map[string]string{"q": model.ReasonRemoteUnavailable, "other": model.ReasonMaxDeliveryCount} {
			e.send(queue, "", 1)
			redistest.Eventually(t, "a dead letter", func() bool { return h.info(queue).Settled[model.DeadLettered] == 1 })
			dead, err := e.Peek(t.Context(), broker.FormatDeadLetterPath(queue), 0, 1)
			if err != nil || dead[0].Dead.Reason != reason {
				t.Fatalf("%s: got %+v, %v", queue, dead, err)
			}
		}
		postponed := h.info("q").Settled[model.Postponed]
		if postponed == 0 || patient.attempt.Load() != postponed+1 || strict.attempt.Load() != 10 || h.info("other").Settled[model.Postponed] != 0 {
			t.Errorf("%d postponements, last attempts %d and %d", postponed, patient.attempt.Load(), strict.attempt.Load())
		}
		if got := patient.namespace.Load(); got == "" || got != e.Namespace() {
			t.Errorf("keys are made for the namespace %q", got)
		}
	})
}
