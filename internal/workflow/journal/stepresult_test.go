package journal

import (
	"strings"
	"testing"

	"parley/api"
	"parley/internal/model"
)

func TestStepResultLossReadsTheErrorsOfOlderHosts(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		note, loss string
		isCertain  bool
	}{
		{": its SQL and messages were rolled back, but its other calls have had their effect", "rolled back: its SQL and messages", true},
		{", and has had its effect, except for any messages that it gave to Parley", "whether there were any", false},
		{", and its calls have had their effect", "", false},
	} {
		job := api.Job{Retryable: true, Error: &api.JobError{Code: model.ReasonInvalidResult, Message: `step "a": a Set. The step's body ran` + c.note}}
		loss, isCertain := StepResultLoss(&job)
		if !strings.HasSuffix(loss, c.loss) || (loss == "") != (c.loss == "") || isCertain != c.isCertain {
			t.Errorf("%q gives %q, %v", c.note, loss, isCertain)
		}
	}
}
