package main

import (
	"cmp"
	"strings"
	"testing"

	"parley/broker"
)

func TestDialogsAreChecked(t *testing.T) {
	t.Parallel()
	timerAt := func(at int) broker.Message {
		return broker.Message{Kind: broker.KindDialogTimer, Type: "timer", MessageSeq: -1, EnqueuedAt: second(at)}
	}
	reply := func(n int64) broker.Message {
		return broker.Message{Kind: broker.KindApp, Type: "reply", MessageSeq: n}
	}
	timer, failure := timerAt(3), broker.Message{Kind: broker.KindError, Type: "error", MessageSeq: 2}
	for _, tc := range []struct {
		name      string
		delivered []broker.Message
		isLost    bool // the call that set the timer
		want      string
	}{
		{"correct", []broker.Message{timer, failure, reply(0), reply(1)}, false, ""},
		{"Error before the timer", []broker.Message{failure, timer}, false, "(error) before -1 (timer)"},
		{"reply before the Error", []broker.Message{timer, reply(0), failure}, false, "(reply) before 2 (error)"},
		{"replies out of sequence", []broker.Message{timer, failure, reply(1), reply(0)}, false, "1 (reply) before 0 (reply)"},
		{"no Error", []broker.Message{timer}, false, "has 0 Errors"},
		{"no timer", []broker.Message{failure}, false, "lacks the message of its timer"},
		{"timer lost with Redis's writes", []broker.Message{failure}, true, ""},
		{"timer twice", []broker.Message{timer, timer, failure}, false, "has 2 timer messages"},
		{"early timer", []broker.Message{timerAt(2), failure}, false, "has a timer that fired at"},
	} {
		e, c := &example{}, &client{name: "booking", timer: 2000}
		if e.event(setTimer, c.name, 1); tc.isLost {
			e.event(lostWrites, "Redis", 1)
		}
		got := cmp.Or(e.history.timerProblem(c, tc.delivered), dialogOrderProblem(tc.delivered, true))
		if !strings.Contains(got, tc.want) || tc.want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", tc.name, got, tc.want)
		}
	}
}
