package rollout

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// fake is a Runner that does what handle says.
type fake struct {
	digest string
	handle func(*host.Invocation) model.Settlement
	fault  error
	spares int
}

func (f *fake) Run(_ context.Context, inv *host.Invocation) host.Result {
	if f.fault != nil {
		return host.Result{Fault: f.fault, Settlement: model.Settlement{Unit: inv.Unit, Verdict: model.VerdictRelease}}
	}
	s := f.handle(inv)
	s.Unit = inv.Unit
	return host.Result{Settlement: s}
}
func (f *fake) Digest() string              { return f.digest }
func (f *fake) Close(context.Context) error { return nil }
func (f *fake) MakeSpare(context.Context)   { f.spares++ }
func (f *fake) Inspect() host.Inspection    { return host.Inspection{SparesMade: int64(f.spares)} }
func (f *fake) CloseIdle(int)               { f.spares = 0 }

// senses is a handler that puts all that it learns from outside into an effect, and total beside it.
func senses(total int) func(*host.Invocation) model.Settlement {
	return func(inv *host.Invocation) model.Settlement {
		random := make([]byte, 8)
		_, _ = inv.Random.Read(random)
		handle, _ := inv.Effects.NewHandle(inv.Queue)
		refused := inv.Effects.CheckEffect(context.Background(), inv.Unit, &model.Effect{Kind: model.EffectEnd, Conversation: "gone"})
		body := fmt.Sprintf(`{"random": "%x", "handle": %q, "refused": %q, "first": %d, "second": %d, "state": %q, "total": %d}`,
			random, handle, refused, inv.Clock().UnixNano(), inv.Clock().UnixNano(), inv.Unit.State["n"], total)
		return model.Settlement{Effects: []model.Effect{{Kind: model.EffectSendTo, Queue: "out", Message: broker.Outgoing{Body: []byte(body)}}}}
	}
}

// changing answers otherwise each time.
type changing struct{ n int }

func (c *changing) NewHandle(string) (string, error) {
	c.n++
	return fmt.Sprint("handle ", c.n), nil
}

func (c *changing) CheckEffect(context.Context, *model.Unit, *model.Effect) error {
	c.n++
	return fmt.Errorf("refusal %d", c.n)
}

func live() *host.Invocation {
	u := plain(7)
	u.Group, u.State = "s:a", map[string][]byte{"n": []byte("1")}
	var ticks atomic.Int64
	return &host.Invocation{Queue: "q", Attempt: 1, Unit: u, Effects: &changing{}, Now: func() time.Time { return time.Unix(0, ticks.Add(1)) }}
}

func TestAShadowIsComparedUnderTheSameConditions(t *testing.T) {
	for _, tc := range []struct {
		total int
		want  string
	}{{12, "map[]"}, {13, "map[effects[0].body.total:{1 q 7}]"}} {
		synctest.Test(t, func(t *testing.T) {
			s := NewShadow(&fake{digest: "old", handle: senses(12)}, &fake{digest: "new", handle: senses(tc.total)})
			ctx, stop := context.WithCancel(t.Context())
			go s.Rehearse(ctx)
			inv := live()
			if res := s.Run(ctx, inv); res.Settlement.Unit == nil || inv.Random != nil {
				t.Error("the attempt has no unit, or its invocation was changed")
			}
			synctest.Wait()
			if got := s.Take(); got.Compared != 1 || fmt.Sprint(got.Differences) != tc.want {
				t.Errorf("counted %+v, want one comparison and %s", got, tc.want)
			}
			stop()
		})
	}
}

// TestAShadowHoldsUpNothing has the shadow hang: attempts go on, and what is too much for it is left out and counted.
func TestAShadowHoldsUpNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		free := make(chan struct{})
		s := NewShadow(&fake{handle: senses(1)}, &fake{handle: func(inv *host.Invocation) model.Settlement {
			<-free
			return senses(1)(inv)
		}})
		ctx, stop := context.WithCancel(t.Context())
		go s.Rehearse(ctx)
		began := time.Now()
		for range 100 {
			inv := live()
			inv.Clock, inv.Random = inv.Now, noRandom{}
			s.Run(ctx, inv)
			synctest.Wait()
		}
		if took := time.Since(began); took > time.Millisecond {
			t.Errorf("100 attempts took %v beside a shadow that hangs", took)
		}
		close(free)
		synctest.Wait()
		if got := s.Take(); got.Compared != waitingRehearsals+1 || got.Compared+got.LeftOut != 100 || got.Different != 0 {
			t.Errorf("counted %+v, want %d comparisons, and the others left out", got, waitingRehearsals+1)
		}
		stop()
	})
}

type noRandom struct{}

func (noRandom) Read(p []byte) (int, error) { return len(p), nil }

// TestManyDifferencesStayFew: a version that invents members has no more than 100 fields of its own.
func TestManyDifferencesStayFew(t *testing.T) {
	s := NewShadow(&fake{}, &fake{})
	for i := range 150 {
		r := record(live())
		r.did = model.Settlement{Effects: []model.Effect{{Kind: model.EffectPutState, Value: []byte("{}")}}}
		body := fmt.Appendf(nil, `{"m%d": 1}`, i)
		s.compare(r, &host.Result{Settlement: model.Settlement{Effects: []model.Effect{{Kind: model.EffectPutState, Value: body}}}})
	}
	got := s.Take()
	if n := got.Differences[model.OtherDifferences].Count; len(got.Differences) != model.MaxDifferences+1 || n != 50 || got.Different != 150 {
		t.Errorf("%d fields, and %d others", len(got.Differences), n)
	}
}

// secretive is a Runner with a secret.
type secretive struct{ fake }

func (*secretive) Hide(text string) string { return strings.ReplaceAll(text, "hunter2-rabbit", "***") }

func TestNamesOfFieldsAreShortAndHoldNoSecret(t *testing.T) {
	send := func(m broker.Outgoing) model.Settlement {
		return model.Settlement{Effects: []model.Effect{{Kind: model.EffectSendTo, Message: m}}}
	}
	s, r := NewShadow(&fake{}, &secretive{}), record(live())
	r.did = send(broker.Outgoing{Body: []byte("{}")})
	long := strings.Repeat("hunter2-rabbit", 100)
	s.compare(r, &host.Result{Settlement: send(broker.Outgoing{
		Properties: map[string]string{"hunter2-rabbit": "1"}, Body: fmt.Appendf(nil, `{"%s1": 1, "%[1]s2": 1}`, long),
	})})
	got, cut := s.Take().Differences, ("effects[0].body." + strings.Repeat("*", 200))[:200]+"…"
	if len(got) != 2 || got["effects[0].properties.***"].Count != 1 || got[cut].Count != 1 {
		t.Errorf("got %v", got)
	}
}
