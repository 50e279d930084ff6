package databasecmd

import (
	"testing"

	"parley/api"
)

func TestAnOldReportDoesNotLookHealthy(t *testing.T) {
	for age, want := range map[float64]string{9: "", 90.5: "these figures are 1m30s old: check that a host is running"} {
		if got := problemOf(&api.Database{AgeSeconds: age}); got != want {
			t.Errorf("after %v s: got %q, want %q", age, got, want)
		}
	}
}
