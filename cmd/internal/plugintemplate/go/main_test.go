package main

import (
	"slices"
	"testing"

	"parley/sdk"
)

func TestGreeting(t *testing.T) {
	fake := sdk.Fake{Messages: []sdk.FakeMessage{{Body: []byte("Ada")}}}
	out := fake.Run(handle)
	if out.Err != nil || !slices.Equal(out.Logs, []string{"Hello, Ada!"}) {
		t.Errorf("got %v and logs %q, want one greeting", out.Err, out.Logs)
	}
}

func TestWithoutName(t *testing.T) {
	fake := sdk.Fake{Messages: []sdk.FakeMessage{{}}}
	if out := fake.Run(handle); out.Reason != "NoName" {
		t.Errorf("got %+v, want a dead letter with reason NoName", out)
	}
}
