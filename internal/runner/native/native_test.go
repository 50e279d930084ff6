package native_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"reflect"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/runner/native"
	"parley/internal/testkit/redistest"
)

func TestMain(m *testing.M) { redistest.Main(m) }

var quiet = slog.New(slog.DiscardHandler)

func runner(t *testing.T, o native.Options, f native.HandlerFunc) *native.Runner {
	t.Helper()
	o.Log = quiet
	r, err := native.New(f, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close(context.Background()) }) // synctest fails a test that leaks a goroutine
	return r
}

func invocation(body string) *host.Invocation {
	return &host.Invocation{Queue: "q", Attempt: 1, Unit: &model.Unit{Messages: []broker.Message{{Body: []byte(body)}}}}
}

type nilError struct{ text string }

func (e *nilError) Error() string { return e.text }

type silentBroker struct{ host.EffectChecker }

func (silentBroker) CheckEffect(context.Context, *model.Unit, *model.Effect) error {
	return broker.ErrUnreachable
}

func TestOutcomes(t *testing.T) {
	failed := errors.New("no stock")
	returns := func(err error) native.HandlerFunc {
		return func(context.Context, *native.Message) error { return err }
	}
	rollback := func(reason, text string, pause time.Duration) model.Settlement {
		return model.Settlement{Verdict: model.VerdictRollback, FailReason: reason, FailText: text, Pause: pause}
	}
	for name, tc := range map[string]struct {
		handler native.HandlerFunc
		want    model.Settlement
	}{
		"nil":         {returns(nil), model.Settlement{Effects: []model.Effect{{Kind: model.EffectSendTo, Queue: "out"}}}},
		"error":       {returns(failed), rollback(model.ReasonHandlerError, "no stock", -1)},
		"retry after": {returns(native.RetryAfter(failed, time.Minute)), rollback(model.ReasonHandlerError, "no stock", time.Minute)},
		"wrapped dead letter": {
			returns(fmt.Errorf("order: %w", native.DeadLetter("Bad", "why"))),
			model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Bad", Description: "why"},
		},
		"postpone": {
			returns(native.Postpone(time.Hour)),
			model.Settlement{Verdict: model.VerdictPostpone, FailReason: model.ReasonRemoteUnavailable, FailText: "the handler asked to be postponed", Pause: time.Hour, IsSnooze: true},
		},
		"panic":  {func(context.Context, *native.Message) error { panic("boom") }, rollback(model.ReasonHandlerError, "panic: boom", -1)},
		"Goexit": {func(context.Context, *native.Message) error { runtime.Goexit(); return nil }, rollback(model.ReasonHandlerError, "the handler called runtime.Goexit", -1)},
		"typed nil error": {
			returns((*nilError)(nil)),
			rollback(model.ReasonHandlerError, "panic: runtime error: invalid memory address or nil pointer dereference", -1),
		},
		"timeout": {
			func(ctx context.Context, _ *native.Message) error { <-ctx.Done(); return ctx.Err() },
			rollback(model.ReasonDeadlineExceeded, "timed out after 30s: context deadline exceeded", -1),
		},
		"ignored error of a late send": {
			func(ctx context.Context, m *native.Message) error {
				<-ctx.Done()
				_ = m.Send("out", native.Outgoing{})
				return nil
			},
			rollback(model.ReasonDeadlineExceeded, "timed out after 30s", -1),
		},
		"ignored effect limit": {
			func(_ context.Context, m *native.Message) error {
				for m.Send("out", native.Outgoing{}) == nil {
				}
				return nil
			},
			rollback(model.ReasonEffectLimit, "too many staged effects: the limit is 1000 effects of 4194304 bytes in total", -1),
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				res := runner(t, native.Options{}, func(ctx context.Context, m *native.Message) error {
					if err := m.Send("out", native.Outgoing{}); err != nil {
						return err
					}
					return tc.handler(ctx, m)
				}).Run(t.Context(), invocation(""))
				if res.Settlement.Unit = nil; !reflect.DeepEqual(res.Settlement, tc.want) || res.Fault != nil {
					t.Errorf("got %+v (fault %v)\nwant %+v", res.Settlement, res.Fault, tc.want)
				}
			})
		})
	}
}

// TestOutagesAndShutdownsDoNotCount checks G9 for native handlers.
func TestOutagesAndShutdownsDoNotCount(t *testing.T) {
	inv := invocation("")
	inv.Effects = silentBroker{}
	res := runner(t, native.Options{}, func(_ context.Context, m *native.Message) error {
		_ = m.Send("out", native.Outgoing{})
		return nil
	}).Run(t.Context(), inv)
	if res.Settlement.Verdict != model.VerdictRelease || !errors.Is(res.Fault, model.ErrNoAnswer) {
		t.Errorf("broker down: %+v", res)
	}
	ctx, shutDown := context.WithCancel(t.Context())
	res = runner(t, native.Options{}, func(ctx context.Context, _ *native.Message) error {
		shutDown()
		return ctx.Err()
	}).Run(ctx, invocation(""))
	if res.Settlement.Verdict != model.VerdictRelease || res.Fault != nil {
		t.Errorf("shutdown: %+v", res)
	}
}

func TestStuckHandlersAreAbandonedUpToABound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		unstick := make(chan struct{})
		var rejected atomic.Int64
		r := runner(t, native.Options{Timeout: time.Second}, func(_ context.Context, m *native.Message) error {
			<-unstick
			if errors.Is(m.Send("out", native.Outgoing{}), native.ErrAttemptDone) {
				rejected.Add(1)
			}
			return nil
		})
		for range 100 {
			if s := r.Run(t.Context(), invocation("")).Settlement; s.FailReason != model.ReasonDeadlineExceeded {
				t.Fatalf("got %+v", s)
			}
		}
		if res := r.Run(t.Context(), invocation("")); res.Settlement.Verdict != model.VerdictRelease || !errors.Is(res.Fault, model.ErrNotStarted) {
			t.Errorf("at the bound: %+v", res)
		}
		close(unstick)
		synctest.Wait()
		if s := r.Run(t.Context(), invocation("")).Settlement; s.Verdict != model.VerdictCommit || rejected.Load() != 100 {
			t.Errorf("afterwards: %+v, and %d late sends were rejected", s, rejected.Load())
		}
	})
}

func TestJSONMatchesUnmarshal(t *testing.T) {
	type order struct {
		ID    int
		Lines []struct{ SKU string }
	}
	for _, body := range []string{`{"id": 7, "x": {"id": 8}, "lines": [{"sku": "a", "n": 1}]}`, `{"id": "7"}`, `{"id": 7, "x": [}`, ``, `null`} {
		runner(t, native.Options{}, func(_ context.Context, m *native.Message) error {
			var got, want order
			if err, wantErr := m.JSON(&got), json.Unmarshal(m.Body, &want); fmt.Sprint(err) != fmt.Sprint(wantErr) || !reflect.DeepEqual(got, want) {
				t.Errorf("%s: got %+v, %v; want %+v, %v", body, got, err, want, wantErr)
			}
			return nil
		}).Run(t.Context(), invocation(body))
	}
}

// serve runs handlers on a real server. Queues "front" and "back" have services of their names, and "plain" dead-letters at the second failure.
func serve(t *testing.T, handlers map[string]native.HandlerFunc) *redisbroker.Broker {
	t.Helper()
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	plain := broker.DefaultQueue("plain", false)
	plain.OnDeadLetter, plain.MaxDelivery, plain.Retry = "continue", 2, broker.Retry{Multiplier: plain.Retry.Multiplier}
	contracts := []string{broker.ContractDefault}
	if _, err := b.Apply(t.Context(), broker.Definitions{
		Queues:   []broker.QueueSettings{plain, broker.DefaultQueue("out", false), broker.DefaultQueue("front", true), broker.DefaultQueue("back", true)},
		Services: []broker.Service{{Name: "front", Queue: "front", Contracts: contracts}, {Name: "back", Queue: "back", Contracts: contracts}},
	}, false); err != nil {
		t.Fatal(err)
	}
	cfg := host.Config{Readers: b, Waker: b, Maintainer: b, Log: quiet}
	for queue, f := range handlers {
		cfg.Plugins = append(cfg.Plugins, host.PluginConfig{Name: queue, Queue: queue, Runner: runner(t, native.Options{}, f)})
	}
	h, err := host.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- h.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := errors.Join(<-ended, b.Close()); err != nil {
			t.Error(err)
		}
	})
	return b
}

func awaitBodies(t *testing.T, b *redisbroker.Broker, path string, n int) (bodies []string) {
	t.Helper()
	redistest.Eventually(t, "messages on "+path, func() bool {
		found, _ := b.Peek(t.Context(), path, 0, 100)
		bodies = nil
		for _, m := range found {
			bodies = append(bodies, string(m.Body))
		}
		return len(found) >= n
	})
	return bodies
}

// TestAPanicRollsBackSendsAndState checks G1 for native handlers.
func TestAPanicRollsBackSendsAndState(t *testing.T) {
	b := serve(t, map[string]native.HandlerFunc{"plain": func(_ context.Context, m *native.Message) error {
		seen, _, err := m.Get("seen")
		if err != nil {
			return err
		}
		_ = m.Put("seen", append(seen, m.Body...))
		seen, _, _ = m.Get("seen")
		_ = m.Send("out", native.Outgoing{Body: seen})
		clear(seen)
		if string(m.Body) == "!" {
			panic("boom")
		}
		return nil
	}})
	for _, body := range []string{"a", "!", "b"} {
		if _, err := b.Send(t.Context(), "plain", broker.Outgoing{SessionID: "s", Body: []byte(body)}); err != nil {
			t.Fatal(err)
		}
	}
	if got := strings.Join(awaitBodies(t, b, "out", 2), " "); got != "a ab" {
		t.Errorf("out has %q", got)
	}
	dead, err := b.List(t.Context(), "plain", 0, 10)
	if err != nil || len(dead) != 1 || dead[0].Dead.LastError != "HandlerError: panic: boom" || dead[0].Dead.Reason != model.ReasonMaxDeliveryCount {
		t.Errorf("dead letters: %+v, %v", dead, err)
	}
}

func TestDialogWithTimerAndError(t *testing.T) {
	b := serve(t, map[string]native.HandlerFunc{
		"front": func(_ context.Context, m *native.Message) error {
			switch {
			case m.Conversation().Handle() == "":
				if err := m.Reply(native.Outgoing{}); !errors.Is(err, broker.ErrUnknownConversation) {
					t.Errorf("reply to a plain message: %v", err)
				}
				if err := m.Send("missing", native.Outgoing{}); !errors.Is(err, broker.ErrUnknownEntity) {
					t.Errorf("send to a missing queue: %v", err)
				}
				c, err := m.Begin(native.Dialog{From: "front", To: "back"})
				return errors.Join(err, c.Send(native.Outgoing{Body: []byte("ping")}))
			case m.Kind == broker.KindError:
				code, text, err := m.Failure()
				return errors.Join(err, m.Send("out", native.Outgoing{Body: fmt.Appendf(nil, "%d %s", code, text)}), m.Conversation().End())
			}
			return errors.Join(m.Send("out", native.Outgoing{Body: m.Body}), m.Reply(native.Outgoing{Body: []byte("wait")}))
		},
		"back": func(_ context.Context, m *native.Message) error {
			switch {
			case m.Kind == broker.KindDialogTimer:
				return m.Conversation().EndWithError(42, "too late")
			case string(m.Body) == "wait":
				return m.Conversation().Timer(time.Millisecond)
			}
			return m.Reply(native.Outgoing{Body: []byte("pong")})
		},
	})
	if _, err := b.Send(t.Context(), "front", broker.Outgoing{}); err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(awaitBodies(t, b, "out", 2), ", "); got != "pong, 42 too late" {
		t.Errorf("out has %q", got)
	}
}

func TestFivePanicsTurnAServiceQueueOff(t *testing.T) {
	b := serve(t, map[string]native.HandlerFunc{"back": func(context.Context, *native.Message) error { panic("boom") }})
	e, err := b.Begin(t.Context(), broker.Dialog{From: "front", To: "back"})
	if err == nil {
		_, err = b.SendOn(t.Context(), e.Handle, broker.Outgoing{})
	}
	if err != nil {
		t.Fatal(err)
	}
	redistest.Eventually(t, "the queue to go off", func() bool {
		q, _ := b.Queue(t.Context(), "back")
		return q.Status == broker.QueueOff
	})
}

func TestAReplyToAClientThatHasLeftIsADeadLetter(t *testing.T) {
	ended := make(chan struct{})
	b := serve(t, map[string]native.HandlerFunc{"back": func(_ context.Context, m *native.Message) error {
		<-ended
		if string(m.Body) != "request" {
			return nil
		}
		return m.Reply(native.Outgoing{})
	}})
	e, err := b.Begin(t.Context(), broker.Dialog{From: "front", To: "back"})
	for _, body := range []string{"hold", "request"} {
		if err == nil {
			_, err = b.SendOn(t.Context(), e.Handle, broker.Outgoing{Body: []byte(body)})
		}
	}
	if err == nil {
		err = b.End(t.Context(), e.Handle, model.Ending{}, 0)
	}
	close(ended)
	if err != nil {
		t.Fatal(err)
	}
	var q broker.QueueInfo
	redistest.Eventually(t, "a dead letter, or the queue to go off", func() bool {
		q, _ = b.Queue(t.Context(), "back")
		return q.Counts.DeadLetter == 1 || q.Status == broker.QueueOff
	})
	if q.Status != broker.QueueActive {
		t.Errorf("the queue is %s", q.Status)
	}
}
