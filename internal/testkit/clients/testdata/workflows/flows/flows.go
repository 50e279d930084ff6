// Package flows has the workflows of workflows_test.go. The native host and the Go plugin both run them.
package flows

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"parley/sdk/flow"
)

// Transaction is a step's unit in a plugin, and its message in a native host.
type Transaction interface {
	Signal(queue, id, name string, value []byte) error
	Cancel(queue, id string) error
}

// Flows has a method for each workflow.
type Flows struct {
	Send        func(s *flow.Context, queue string, body []byte) error
	Transaction func(*flow.Context) Transaction
	Attempt     func(*flow.Context) int
}

type CardError struct{ Code string }

func (*CardError) Error() string { return "no funds" }

func (f Flows) note(w *flow.Workflow, text string) func(*flow.Context) error {
	return func(s *flow.Context) error { return f.Send(s, "notes", []byte(w.ID()+" "+text)) }
}

func do(w *flow.Workflow, name string, body func(*flow.Context) error) error {
	_, err := flow.Step(w, name, func(s *flow.Context) (any, error) { return nil, body(s) })
	return err
}

func (Flows) Echo(w *flow.Workflow, input any) (any, error) {
	return flow.Step(w, "echo", func(*flow.Context) (any, error) { return input, nil })
}

// Hex returns the bytes of its input and of a child's result.
func (Flows) Hex(w *flow.Workflow, input string) (string, error) {
	result, err := flow.Child[string](w, "more", "latin1", nil).Wait()
	return fmt.Sprintf("%x", input+result), err
}

func (Flows) Count(w *flow.Workflow, steps int) (sum int, err error) {
	for i := 1; i <= steps && err == nil; i++ {
		var term int
		term, err = flow.Step(w, "add", func(*flow.Context) (int, error) { return i, nil })
		sum += term
	}
	return sum, err
}

func (f Flows) Retry(w *flow.Workflow, attempts flow.Attempts) (string, error) {
	result, err := flow.StepWith(w, "flaky", flow.StepOptions{Attempts: attempts}, func(s *flow.Context) (string, error) {
		err := f.note(w, fmt.Sprint("attempt ", f.Attempt(s)))(s)
		if f.Attempt(s) < 4 {
			err = errors.New("outage")
		}
		return "done", err
	})
	if failure, is := errors.AsType[*flow.Error](err); is {
		return failure.Reason, nil
	}
	return result, err
}

func (f Flows) Order(w *flow.Workflow, isDeclined bool) (any, error) {
	w.Undo("release", f.note(w, "release"))
	if err := do(w, "reserve", f.note(w, "reserve")); err != nil {
		return nil, err
	}
	w.Undo("refund", f.note(w, "refund"))
	err := do(w, "charge", func(s *flow.Context) error {
		if isDeclined {
			return flow.Fatal(&CardError{Code: "declined"})
		}
		return f.note(w, "charge")(s)
	})
	if err == nil {
		w.Sleep("delivery", 24*time.Hour)
	}
	return nil, err
}

func (Flows) Timers(w *flow.Workflow, _ any) (bool, error) {
	const pause = 100 * time.Millisecond
	began := w.Now()
	w.Sleep("nap", pause)
	w.SleepUntil("alarm", w.Now().Add(pause))
	_, err := flow.Signal[any](w, "never", pause)
	return errors.Is(err, flow.ErrTimeout) && w.Now().Sub(began) >= 3*pause, nil
}

func (f Flows) Review(w *flow.Workflow, _ any) (approver string, err error) {
	for approver == "" && err == nil {
		err = w.Select(
			flow.OnSignal("approve", func(by string) error { approver = by; return nil }),
			flow.OnSignal("comment", func(text string) error { return do(w, "forward", f.note(w, text)) }),
		)
	}
	return approver, err
}

func (f Flows) Steer(w *flow.Workflow, queue string) (any, error) {
	return nil, do(w, "steer", func(s *flow.Context) error {
		tx := f.Transaction(s)
		return errors.Join(tx.Signal(queue, w.ID()+"/review", "approve", []byte(`"a step"`)), tx.Cancel(queue, w.ID()+"/order"))
	})
}

type Family struct {
	Queues []string
	Type   string
	Input  any
}

func (Flows) Parent(w *flow.Workflow, family Family) (results []any, _ error) {
	var children []flow.Future[any]
	for _, queue := range family.Queues {
		children = append(children, flow.Child[any](w, "child", queue, flow.Message{Type: family.Type, Input: family.Input}))
	}
	for _, child := range children {
		result, err := child.Wait()
		if failure, is := errors.AsType[*flow.Error](err); is {
			result = failure.Reason + " " + failure.Code
		}
		results = append(results, result)
	}
	return results, nil
}

func (f Flows) Countdown(w *flow.Workflow, left int) (string, error) {
	if err := do(w, "tick", f.note(w, fmt.Sprint(left))); err != nil || left == 0 {
		return w.Type(), err
	}
	return "", w.Restart(left - 1)
}

func (f Flows) Replay(w *flow.Workflow, _ any) (string, error) {
	drawn := fmt.Sprint(w.Now().UnixMilli(), w.Random().Float64(), w.Changed("new"))
	if err := do(w, "before", f.note(w, drawn)); err != nil {
		return "", err
	}
	_, err := flow.Signal[any](w, "go", flow.Forever)
	return drawn, err
}

func (f Flows) Nested(w *flow.Workflow, _ any) (any, error) {
	return nil, do(w, "outer", func(*flow.Context) error { return do(w, "inner", f.note(w, "inner")) })
}

func (f Flows) Nan(w *flow.Workflow, _ any) (float64, error) {
	divide := func(*flow.Context) (float64, error) { return math.NaN(), nil }
	if _, err := flow.Step(w, "divide", divide); err != nil {
		return 0, err
	}
	return flow.Step(w, "again", func(s *flow.Context) (float64, error) { return math.NaN(), f.Send(s, "notes", nil) })
}

// Digest sends what it has drained to a queue, and restarts after a full batch.
func (f Flows) Digest(w *flow.Workflow, queue string) (any, error) {
	var items []string
	for len(items) < 20 {
		item, err := flow.Signal[string](w, "add", 0)
		if err != nil {
			break
		}
		items = append(items, item)
	}
	err := do(w, "send", func(s *flow.Context) error { return f.Send(s, queue, []byte(strings.Join(items, " "))) })
	if err != nil || len(items) < 20 {
		return nil, err
	}
	return nil, w.Restart(queue)
}

// Unread sends a message that fails its dialog, and does not receive.
func (f Flows) Unread(w *flow.Workflow, ending string) (int, error) {
	w.Undo("release", f.note(w, "release"))
	seller := w.Dialog("seller", "Seller", flow.DialogOptions{Contract: "Sale"})
	_ = seller.Send("", w.ID()+" rejected")
	switch ending {
	case "restart":
		return 0, w.Restart("return")
	case "end":
		if failure, failed := errors.AsType[*flow.DialogError](seller.End()); failed {
			return failure.Code, seller.End()
		}
	}
	return 0, nil
}

// Haggle makes each call of a dialog. Its last request asks for an ending.
func (f Flows) Haggle(w *flow.Workflow, last string) ([]string, error) {
	seller := w.Dialog("seller", "Seller", flow.DialogOptions{Contract: "Sale"})
	other := w.Dialog("seller", "Seller", flow.DialogOptions{Contract: "Sale", Lifetime: flow.Forever})
	var price struct{ Cents int }
	offer, _ := seller.Request("a 100% offer", map[string]int{"cents": 7}, flow.Forever) // an error shows in the result
	_ = offer.JSON(&price)
	heard := []string{fmt.Sprint(offer.Type, " ", price.Cents)}
	if _, err := seller.Receive(time.Millisecond); errors.Is(err, flow.ErrTimeout) {
		heard = append(heard, "timeout")
	}
	_ = w.Select(flow.OnReply(seller, nil), flow.OnSleep("wins", time.Millisecond, nil))
	for range 2 {
		_, _ = seller.Request("", "quiet", time.Millisecond)
		if _, err := seller.Request("", "early", flow.Forever); err != nil {
			heard = append(heard, "due")
		}
		_ = seller.Send("", "late")
		_, _ = seller.Receive(flow.Forever)
	}
	bytes, _ := seller.Request("", []byte{255, 10}, flow.Forever)
	_ = seller.Send("", "a")
	b, _ := other.Request("", "b", flow.Forever)
	_ = w.Select(flow.OnReply(seller, func(a flow.Reply, err error) error {
		heard = append(heard, fmt.Sprintf("%s %x", bytes.Type, bytes.Body), fmt.Sprintf("%s %s", a.Body, b.Body))
		return err
	}))
	if other.End(); last == "wait" {
		_ = do(w, "note", f.note(w, "waits"))
		_, _ = seller.Receive(flow.Forever)
	}
	_, err := seller.Request("", last, flow.Forever)
	for _, err := range []error{err, seller.Send("", nil)} {
		if failure, failed := errors.AsType[*flow.DialogError](err); failed {
			heard = append(heard, fmt.Sprint(failure.Code, len(failure.Description)))
		} else if errors.Is(err, flow.ErrDialogEnded) {
			heard = append(heard, "0 0")
		}
	}
	return heard, nil
}
