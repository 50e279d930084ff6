package admin

import (
	"strings"
	"testing"

	"parley/broker"
)

func TestAWorkflowIsToldOfItsDeadLetter(t *testing.T) {
	got := afterDeadLetter(&broker.QueueInfo{}, &broker.Message{Conversation: "c", FarService: "parley/workflow/shop"})
	if !strings.Contains(got, "receives Error 127") {
		t.Errorf("got %q", got)
	}
}

func TestDoctorFindsAFailedReload(t *testing.T) {
	if got := differenceFindings(map[string]string{"one": `{"reload_failed": true}`, "two": "{}"}); len(got) != 1 || got[0].Value != "failed on one" {
		t.Errorf("got %v", got)
	}
}
