package rollout

import (
	"context"
	crand "crypto/rand"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"parley/host"
	"parley/internal/model"
)

// rehearsal records one attempt with all of its handler's outside inputs, so that another version can repeat it.
type rehearsal struct {
	inv     host.Invocation // of the real attempt
	unit    model.Unit      // as it was delivered
	effects host.EffectChecker
	did     model.Settlement
	seed    [32]byte // of the random bytes
	times   []time.Time
	handles []string // that NewHandle made
	checks  []checked
	calls   recording
}

// checked is an effect with the answer that its handler got.
type checked struct {
	effect model.Effect
	err    error
}

// record returns a rehearsal whose invocation is to be run in place of inv.
func record(inv *host.Invocation) *rehearsal {
	r := &rehearsal{inv: *inv, unit: *inv.Unit, effects: inv.Effects}
	r.unit.Messages = slices.Clone(inv.Unit.Messages)
	_, _ = crand.Read(r.seed[:]) // never fails
	r.inv.Random = rand.NewChaCha8(r.seed)
	r.inv.Clock = r.clock
	r.inv.Effects = recorder{r}
	r.calls.next, r.inv.HTTP = inv.HTTP, r.calls.record
	if inv.SQL != nil {
		r.inv.SQL = sqlRecorder{&r.calls, inv.SQL}
	}
	if inv.Trace != nil {
		r.inv.Trace = host.Traceparent(inv.Traceparent()) // it outlives the attempt
	}
	return r
}

func (r *rehearsal) clock() time.Time {
	now := r.inv.Now()
	if len(r.times) < pastReadings {
		r.times = append(r.times, now)
	}
	return now
}

// keep records the attempt's settlement. It copies the effects, since the host goes on to modify them.
func (r *rehearsal) keep(s *model.Settlement) {
	r.did = *s
	r.did.Effects = slices.Clone(s.Effects)
	for i := range r.did.Effects {
		m := &r.did.Effects[i].Message
		m.Properties = maps.Clone(m.Properties)
	}
}

// again returns the invocation for the shadow version.
func (r *rehearsal) again() *host.Invocation {
	inv := r.inv
	inv.Unit, inv.Progress, inv.Output = &r.unit, nil, nil
	inv.Random = rand.NewChaCha8(r.seed)
	inv.Clock = (&clockOf{now: inv.Now, times: r.times}).read
	inv.Effects = &player{r: r, handles: r.handles}
	inv.HTTP = r.calls.replay
	if inv.SQL != nil {
		inv.SQL = sqlPlayer{&r.calls}
	}
	return &inv
}

// recorder forwards calls to the broker and records the answers.
type recorder struct{ r *rehearsal }

// NewHandle implements host.EffectChecker.
func (rec recorder) NewHandle(queue string) (string, error) {
	handle, err := rec.r.effects.NewHandle(queue)
	if err == nil {
		rec.r.handles = append(rec.r.handles, handle)
	}
	return handle, err
}

// CheckEffect implements host.EffectChecker.
func (rec recorder) CheckEffect(ctx context.Context, unit *model.Unit, eff *model.Effect) error {
	err := rec.r.effects.CheckEffect(ctx, unit, eff)
	if err != nil {
		rec.r.checks = append(rec.r.checks, checked{*eff, err})
	}
	return err
}

// player replays the recorded answers. Any effect that the broker did not reject is accepted without asking again, since the unit may
// have ended.
type player struct {
	r       *rehearsal
	handles []string
}

// NewHandle implements host.EffectChecker.
func (p *player) NewHandle(queue string) (string, error) {
	if len(p.handles) == 0 {
		return p.r.effects.NewHandle(queue)
	}
	handle := p.handles[0]
	p.handles = p.handles[1:]
	return handle, nil
}

// CheckEffect implements host.EffectChecker.
func (p *player) CheckEffect(_ context.Context, _ *model.Unit, eff *model.Effect) error {
	for i := range p.r.checks {
		var d differences
		if d.effect("", &p.r.checks[i].effect, eff); len(d.fields) == 0 {
			return p.r.checks[i].err
		}
	}
	return nil
}
