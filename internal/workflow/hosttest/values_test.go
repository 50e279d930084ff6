package hosttest

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/sdk/flow"
)

// ends waits for the end of a job, whose description must contain want.
func (x *rig) ends(id, want string) (job broker.Job) {
	x.Helper()
	x.eventually(id, func() bool {
		job = x.await(id, "")
		return job.Status.Done()
	})
	if got := fmt.Sprintf("%s: %s%s", job.Status, job.Result, job.Error); !strings.Contains(got, want) {
		x.Errorf("%s:\n got %s\nwant %s", id, got, want)
	}
	return job
}

func (x *rig) startText(id, text string) {
	x.Helper()
	m := broker.Outgoing{MessageID: id, Body: []byte(text)}
	m.ContentType = "text/plain; charset=utf-8"
	_, err := x.Send(x.ctx, "in", m)
	x.check(err)
}

type cardError struct {
	Code    string
	Left    int `json:"left"`
	Large   string
	Headers map[string]string
	Err     error
}

func (e *cardError) Error() string { return "no funds" }
func (e *cardError) Unwrap() error { return e.Err }

var errBelowZero = errors.New("below zero |&=%")

func decline(*flow.Context) (any, error) {
	return nil, fmt.Errorf("charging: %w", &cardError{"declined", 2, strings.Repeat("x", 5000), map[string]string{"a": "b"}, errBelowZero})
}

func TestErrorsKeepTheirCause(t *testing.T) {
	t.Parallel()
	onBothTopologies(t, func(x *rig) {
		child := parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
			x.undo(w, "refund")
			if strings.HasPrefix(w.ID(), "parked") {
				return flow.Step(w, "charge", decline)
			}
			return flow.Step(w, "charge", decline, flow.Attempts(1))
		})
		handlers := []parley.Handler{parley.Workflow(func(w *flow.Workflow, _ any) (_ string, err error) {
			if w.ID() == "step" {
				_, err = flow.Step(w, "charge", decline, flow.Attempts(12))
			} else {
				_, err = flow.Child[any](w, "charge", "kids", nil).Wait()
			}
			awaitSignal(w, "replayed")
			failure, _ := errors.AsType[*flow.Error](err)
			card, found := errors.AsType[*cardError](err)
			if !found || !errors.Is(card, errBelowZero) || errors.Is(err, context.Canceled) {
				return "", fmt.Errorf("the cause is %#v", failure.Cause)
			}
			return fmt.Sprintln(failure.Code, failure.Cause.Name, card.Left, len(card.Large), len(card.Headers), failure.Message), nil
		}), parley.HandlerFunc(func(ctx context.Context, m *parley.Message) error {
			if !strings.HasPrefix(m.MessageID, "plain") {
				return child.Handle(ctx, m)
			}
			_, err := decline(nil)
			return err
		})}
		prefixes := map[string]string{"step": "", "plain": "HandlerError: ", "thrown": `step \"charge\" failed: `, "parked": `HandlerError: step \"charge\": `}
		stop := x.host(handlers...)
		for id := range prefixes {
			x.start(id, "")
		}
		for id := range prefixes {
			x.await(id, `signal "replayed"`)
		}
		stop()
		x.host(handlers...)
		for id, prefix := range prefixes {
			x.signal(id, "replayed", "")
			x.ends(id, "declined cardError 2 0 0 "+prefix+`charging: no funds\n`)
		}
	})
}

func TestTextStaysText(t *testing.T) {
	t.Parallel()
	onBothTopologies(t, func(x *rig) {
		x.host(parley.Workflow(func(w *flow.Workflow, input any) (string, error) {
			text, _ := flow.Child[any](w, "label", "kids", nil).Wait()
			number, err := flow.Child[int](w, "label", "kids", nil).Wait()
			return fmt.Sprintf("%T %T %v %d", input, text, text, number), err
		}))
		x.startText("a", "1.10")
		for range 2 {
			received, err := x.client.Receive(x.ctx, api.ReceiveRequest{Path: "kids", Max: 1, Wait: time.Minute})
			x.check(err)
			done := api.Settlement{Action: api.ActionComplete, Result: []byte("12345"), ResultType: "text/plain"}
			_, err = x.client.Settle(x.ctx, api.SettleRequest{Path: "kids", LockToken: received[0].LockToken, Settlement: done})
			x.check(err)
		}
		x.ends("a", `"string string 12345 12345"`)
		x.equal("timeline", x.timeline("a"), `child label completed "12345"; child label completed "12345"`)
	})
}

func TestValuesThatJSONWouldLose(t *testing.T) {
	type hidden struct{ id int }
	cases := map[string]struct {
		value any
		want  string
	}{
		"hidden":   {map[string][]*hidden{"a": {nil, {1}}}, `InvalidResult: step "value": its result is not JSON: value["a"][1] is a hosttest.hidden`},
		"error":    {struct{ Err error }{errBelowZero}, "value.Err is a errors.errorString"},
		"by value": {*big.NewInt(1), "value is a big.Int"},
		"NaN":      {math.NaN(), "InvalidResult"},
		"limited":  {hidden{1}, `failed: step "value" failed: its result is not JSON`},
		"harmless": {[]any{struct{}{}, hidden{}, big.NewInt(1), time.Unix(1, 0).UTC()}, "[map[] map[] 1 1970-01-01T00:00:01Z]"},
		"integers": {map[string]any{"a": []any{math.MaxInt64, 1e20}, "b": 1e6}, "map[a:[9223372036854775807 1e+20] b:1e+06]"},
	}
	x := newRig(t)
	x.host(parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		body := func(*flow.Context) (any, error) {
			x.note("ran")
			return cases[w.ID()].value, nil
		}
		if w.ID() == "limited" {
			_, err := flow.Step(w, "value", body, flow.Attempts(5))
			return "", err
		}
		value, err := flow.Step(w, "value", body)
		return fmt.Sprint(value), err
	}))
	for id, c := range cases {
		x.start(id, "")
		x.ends(id, c.want)
	}
	x.equal("attempts", strings.Count(x.noted(), "ran"), len(cases))
}
