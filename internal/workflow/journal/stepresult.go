package journal

import (
	"cmp"
	"strings"

	"parley/api"
	"parley/internal/model"
)

// StepResultLoss says what a result for the step of a parked job would leave undone, as the rest of a sentence that begins with "this".
// It is "" if that is nothing. It is not certain if the worker did not report the messages of the failed step.
func StepResultLoss(job *api.Job) (loss string, isCertain bool) {
	isParked := job.Error != nil && job.Error.Code == model.ReasonInvalidResult && job.Retryable && !job.Cancelling
	if !isParked {
		return "", false
	}
	const prefix = "marks the step as done without "
	if _, rest, found := strings.Cut(job.Error.Message, RolledBackNote); found {
		list, _, _ := strings.Cut(rest, OtherCallsNote)
		list = strings.TrimSuffix(strings.TrimPrefix(list, " ("), ")")
		return prefix + "what was rolled back: " + cmp.Or(list, "its SQL and messages"), true
	}
	if strings.Contains(job.Error.Message, UnreportedNote) {
		return prefix + "any messages that it gave to Parley; its worker did not report whether there were any", false
	}
	return "", false
}
