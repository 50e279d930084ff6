package api

import (
	"strings"
	"testing"
)

func TestADiagnosisBlamesRedisOnlyForItsOwnErrors(t *testing.T) {
	for check, want := range map[string]bool{"database shop": false, "disk": true} {
		err := Diagnosis{URL: "redis://cache", Findings: []Finding{{Check: check, Level: LevelError, Value: "unusable"}}}.Err()
		if got := strings.Contains(err.Error(), "redis://cache"); got != want {
			t.Errorf("with an error of %s: %v", check, err)
		}
	}
}
