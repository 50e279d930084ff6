package flow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"

	"parley/sdk/abi"
)

// oneStep is a host that starts a function and has it run its first step.
type oneStep struct {
	instructions []abi.Instruction
	commands     map[uint32]string
}

func (h *oneStep) Next() (next abi.Instruction, _ error) {
	if len(h.instructions) > 0 {
		next, h.instructions = h.instructions[0], h.instructions[1:]
	}
	return next, nil
}

func (h *oneStep) Do(c abi.Command) (uint32, error) {
	h.commands[c.Kind] = string(c.Data)
	return 1, nil
}

// rejectionOf returns why a step cannot return the value, or "".
func rejectionOf[T any](t *testing.T, value T) string {
	h := &oneStep{[]abi.Instruction{{Kind: abi.NextStart}, {Kind: abi.NextRun, Command: 1}}, map[uint32]string{}}
	err := NewRunner(func(w *Workflow, _ any) (T, error) {
		return Step(w, "s", func(*Context) (T, error) { return value, nil })
	}).Run(context.Background(), "job", h)
	if _, hasResult := h.commands[abi.DoStepResult]; hasResult != (err == nil) {
		t.Errorf("%#v: the step has a result: %v, and the error %v", value, hasResult, err)
	}
	return h.commands[abi.DoInvalidValue]
}

// price has a default that replaces a zero.
type price struct{ Cents int }

func (p *price) UnmarshalJSON([]byte) error {
	p.Cents = 100
	return nil
}

func TestAStepResultIsCheckedBeforeItCommits(t *testing.T) {
	t.Parallel()
	type customer struct{ ID int }
	type order struct {
		customer
		ID      int
		At      time.Time
		Items   []string `json:",omitempty"`
		Note    *string
		Extra   map[string]any
		Skipped int `json:"-"`
		cached  int `json:"-"`
		Total   json.Number
	}
	stated := order{ID: 1, At: time.Now(), Items: []string{}, Note: new(string), Extra: map[string]any{"n": 1, "c": customer{2}}, Skipped: 3, cached: 4}
	if got := rejectionOf(t, stated) + rejectionOf[any](t, stated) + rejectionOf(t, []byte{0xff}); got != "" {
		t.Errorf("a conversion that the manual states is rejected: %s", got)
	}
	for want, got := range map[string]string{
		"value[0].customer.ID would read back": rejectionOf(t, []*order{{customer: customer{7}, ID: 1}}),
		`value.Extra["k"] is not UTF-8`:        rejectionOf(t, order{Extra: map[string]any{"k": "\xff"}}),
		`value["\xff"] is not UTF-8`:           rejectionOf(t, map[string]int{"\xff": 1}),
		"value.Cents would read back":          rejectionOf(t, price{}),
		"cannot be read back":                  rejectionOf[fmt.Stringer](t, time.Second),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestATimeThatLosesItsZoneIsWarnedOfOnce(t *testing.T) {
	var logged strings.Builder
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	warnedTypes.Clear()
	type booking struct{ At []time.Time }
	zone, _ := time.LoadLocation("Australia/Lord_Howe")
	for _, in := range []*time.Location{time.UTC, time.Local, time.FixedZone("", 3600), zone, zone} {
		rejectionOf(t, booking{[]time.Time{{}, time.Now().In(in)}})
	}
	if got := logged.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "value.At[1]") || !strings.Contains(got, "Lord_Howe") {
		t.Errorf("logged %q", got)
	}
}

func TestBytesThatAreNotUTF8AreKeptOrRejected(t *testing.T) {
	t.Parallel()
	if _, err := encodeValue(nil, []string{"\uFFFD", "\xe9"}, nil, "the result"); err == nil || !strings.Contains(err.Error(), "value[1] is not UTF-8") {
		t.Errorf("a result: %v", err)
	}
	latin1 := []byte("{\"ID\": 1, \"Name\": \"\xe9\"}")
	if decode(latin1, new(struct{ Name string })) == nil {
		t.Error("a name arrives with U+FFFD")
	}
	if err := errors.Join(decode(latin1, new(struct{ ID int })), decode(latin1, new(json.RawMessage))); err != nil {
		t.Errorf("nothing is changed, but: %v", err)
	}
}

type quotaError struct{ Left int }

func (quotaError) Error() string { return "quota" }

func TestJoinedErrorsAreAllKept(t *testing.T) {
	t.Parallel()
	recorded := func(err error) error {
		return decodeFailure("s", &abi.Instruction{Text: abi.RejectStep + "\n" + EncodeCause(err)})
	}
	first := recorded(fmt.Errorf("both: %w", errors.Join(io.EOF, quotaError{2})))
	passedOn := recorded(errors.Join(first, io.ErrClosedPipe))
	quota, _ := errors.AsType[quotaError](passedOn)
	if quota.Left != 2 || !errors.Is(passedOn, io.EOF) || !errors.Is(passedOn, io.ErrClosedPipe) || errors.Is(first, io.ErrClosedPipe) {
		t.Errorf("got %s", EncodeCause(passedOn))
	}
}
