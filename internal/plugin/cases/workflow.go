package cases

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/config"
	"parley/internal/model"
)

// Signal is what a step of a case sends to its workflow.
type Signal struct {
	Name string `yaml:"name"`
	Body string `yaml:"body,omitempty"` // JSON
}

// Mock gives a step or a child of a workflow its outcome without running it. Mocks of one name answer in order, and the last one repeats.
type Mock struct {
	Step    string        `yaml:"step,omitempty"` // or undo step
	Child   string        `yaml:"child,omitempty"`
	Result  string        `yaml:"result,omitempty"`  // JSON
	Error   string        `yaml:"error,omitempty"`   // in place of a result
	Cause   string        `yaml:"cause,omitempty"`   // of the error, as JSON
	Pending config.Switch `yaml:"pending,omitempty"` // the child runs until it is cancelled
}

func (m *Mock) check() error {
	switch {
	case (m.Step == "") == (m.Child == ""):
		return errors.New("a mock names either a step or a child")
	case m.Result != "" && m.Error != "" || bool(m.Pending) && m.Result+m.Error != "":
		return errors.New("a mock has one of result, error and pending")
	case m.Cause != "" && (m.Error == "" || model.BoundCause(m.Cause) == ""):
		return errors.New(`a cause goes with an error, and is JSON in a string, such as '{"name": "CardError", "code": "declined"}'`)
	case bool(m.Pending) && m.Child == "":
		return errors.New("only a child can be pending")
	}
	return checkJSON("result", m.Result)
}

func checkJSON(key, text string) error {
	if text != "" && !json.Valid([]byte(text)) {
		return fmt.Errorf(`%s must be JSON in a string, such as '{"id": 1}' or '"text"', got %.60q`, key, text)
	}
	return nil
}

// forWorkflow reports whether only a workflow can make anything of s.
func (s *Step) forWorkflow() bool {
	return s.Signal != nil || s.Reply != nil || bool(s.Cancel) || len(s.Messages) == 0 && s.Timer == ""
}

// checkEvent rejects a step that does several things, or nothing. Time can pass only once a workflow has begun.
func (s *Step) checkEvent(first bool) error {
	events := 0
	for _, stated := range []bool{len(s.Messages) > 0, s.Timer != "", s.Signal != nil, s.Reply != nil, bool(s.Cancel)} {
		if stated {
			events++
		}
	}
	switch {
	case events > 1 || events == 0 && (first || s.After == 0):
		return errors.New("a step has either messages or the timer of a conversation; for a workflow also a signal, reply, cancel or only after")
	case s.Reply != nil:
		return s.Reply.check()
	case s.Signal == nil:
		return nil
	case s.Signal.Name == "":
		return errors.New("the signal has no name")
	}
	return checkJSON("body", s.Signal.Body)
}

func isWorkflow(module guest.Info) bool {
	for _, imported := range module.Imports {
		if imported.Name == "workflow_next" {
			return true
		}
	}
	return false
}

// workflow compares what only a workflow has. One that fails passes only a step that expects that.
func (c *comparison) workflow(want, got *Want) {
	if status := cmp.Or(want.Status, got.Status); status != got.Status || want.Status == "" && got.Status == string(broker.JobFailed) && got.Outcome == Committed {
		c.differ("status", cmp.Or(want.Status, "no failure"), cmp.Or(got.Status, nothing)+" "+got.LastError+got.WaitsFor, "status")
		return
	}
	if want.WaitsFor != "" && !matches(want.WaitsFor, got.WaitsFor) {
		c.differ("waits_for", strconv.Quote(want.WaitsFor), strconv.Quote(got.WaitsFor), "waits_for")
	}
	if want.Result != "" {
		c.body("result", []byte(want.Result), []byte(got.Result), "result")
	}
	if want.ResultBase64 != nil && string(want.ResultBase64) != got.Result {
		a, b := apart(string(want.ResultBase64), got.Result)
		c.differ("result_base64", a, b, "result_base64")
	}
	c.lines("timeline", want.Timeline, got.Timeline)
}
