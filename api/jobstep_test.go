package api

import "testing"

func TestAStepsResultIsShownWithoutTheMarksOfItsDates(t *testing.T) {
	var step JobStep
	step.SetResult([]byte("{\"at\":\r\r\"2020-01-02T03:04:05.006Z\"}"))
	if want := `{"at":"2020-01-02T03:04:05.006Z"}`; string(step.Result) != want {
		t.Errorf("got %q, want %q", step.Result, want)
	}
}
