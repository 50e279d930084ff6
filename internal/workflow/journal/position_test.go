package journal

import (
	"reflect"
	"testing"
)

func TestAPositionKeepsItsStoredForm(t *testing.T) {
	trace := Trace{Parent: "00-ab-cd-01", Spans: 7}
	for text, want := range map[string]StoredPosition{
		"z.0.0.0.1.": {Position: Position{Stamp: 35, Behind: true}},
		"z.1.a.b.0.L3.E2.A1x4x900.I0.C5.S2.R3.X5.X6.D2.M800.": {
			Position:     Position{Stamp: 35, Sent: 1, HoldUntil: 10, RepeatAt: 11},
			AttemptLimit: 3, stepsCountAlone: true,
			retries: Retries{aside: [retrySlots]pausedStep{1: {4, 900}}, Interruptible: true, current: 5, Stored: 2, resumed: 3},
			worker:  WorkerState{Running: []int{5, 6}, DeliveryCount: 2, MismatchSince: 800},
		},
	} {
		if got := want.text(); got != text {
			t.Errorf("stored as %q, want %q", got, text)
		}
		traced := trace.Into(text + "Q9.") // Q stands for a part of a later release
		if got := ParsePosition(traced); !reflect.DeepEqual(got, want) || TraceIn(traced) != trace {
			t.Errorf("%q is read as %+v with %+v", traced, got, TraceIn(traced))
		}
	}
}

func TestAPositionThatOnlyClaimsToBeBehindIsNot(t *testing.T) {
	if got := ParsePosition("z.1.0.0.1.N.L3."); got.Behind || got.AttemptLimit != 3 {
		t.Errorf("got %+v", got)
	}
}
