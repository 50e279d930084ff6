package workflow

import (
	"reflect"
	"testing"
)

func TestAPositionKeepsItsStoredForm(t *testing.T) {
	trace := Trace{Parent: "00-ab-cd-01", Spans: 7}
	for text, want := range map[string]storedPosition{
		"z.0.0.0.1.": {position: position{stamp: 35, behind: true}},
		"z.1.a.b.1.N.L3.E2.A1x4x900.I0.C5.S2.R3.X5.X6.D2.M800.": {
			position:     position{stamp: 35, sent: 1, holdUntil: 10, repeatAt: 11},
			claimsBehind: true, attemptLimit: 3, stepsCountAlone: true,
			retries: retries{aside: [retrySlots]pausedStep{1: {4, 900}}, interruptible: true, current: 5, stored: 2, resumed: 3},
			worker:  workerState{running: []int{5, 6}, deliveryCount: 2, mismatchSince: 800},
		},
	} {
		if got := want.text(); got != text {
			t.Errorf("stored as %q, want %q", got, text)
		}
		traced := trace.Into(text + "Q9.") // Q stands for a part of a later release
		if got := parsePosition(traced); !reflect.DeepEqual(got, want) || TraceIn(traced) != trace {
			t.Errorf("%q is read as %+v with %+v", traced, got, TraceIn(traced))
		}
	}
}
