package convert

import (
	"testing"

	"parley/api"
)

func TestAStepsResultIsShownWithoutTheMarksOfItsDates(t *testing.T) {
	var step api.JobStep
	SetStepResult(&step, []byte("{\"at\":\r\r\"2020-01-02T03:04:05.006Z\"}"))
	if want := `{"at":"2020-01-02T03:04:05.006Z"}`; string(step.Result) != want {
		t.Errorf("got %q, want %q", step.Result, want)
	}
}
