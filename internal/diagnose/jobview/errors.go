package jobview

import (
	"regexp"
	"slices"
	"strings"

	"parley/api"
	"parley/internal/model"
)

// reasonCodes are the reasons that Parley puts in front of an error's text. A reason that a handler chose is part of the user's own error.
var reasonCodes = []string{
	model.ReasonHandlerError, model.ReasonFatalError, model.ReasonWorkflowFailed, model.ReasonMaxDeliveryCount, model.ReasonRemoteUnavailable,
	model.ReasonTrap, model.ReasonStackOverflow, model.ReasonDeadlineExceeded, model.ReasonFuelExhausted, model.ReasonMemoryLimit,
	model.ReasonOutputLimit, model.ReasonEffectLimit, model.ReasonHostCallLimit, model.ReasonCapabilityDenied, model.ReasonEffectsRefused,
	model.ReasonHostCrash, model.ReasonLeaseLost, model.ReasonInvalidResult, model.ReasonInvalidWorkflow, model.ReasonJournalMismatch,
	model.ReasonJournalLimit, model.ReasonOutsideStep, model.ReasonReceiptLost,
}

// leadingCode matches a code at the start of an error, or after the names of the steps and children that it came through.
var leadingCode = regexp.MustCompile(`^((?:(?:\w*Error: )?(?:step|undo|child) "(?:[^"\\]|\\.)*"(?: failed)?: )*)(` + strings.Join(reasonCodes, "|") + `): `)

// Error is the text of an error, taken apart.
type Error struct {
	Message string
	Reason  string // Parley's codes, outermost first; "" if it has none
}

// SplitError takes Parley's reason codes out of an error's text.
func SplitError(text string) Error {
	var codes []string
	for {
		found := leadingCode.FindStringSubmatch(text)
		if found == nil || len(found[0]) == len(text) {
			return Error{Message: text, Reason: strings.Join(codes, ", ")}
		}
		if text = found[1] + text[len(found[0]):]; !slices.Contains(codes, found[2]) {
			codes = append(codes, found[2])
		}
	}
}

// String returns the message, and then the codes.
func (e Error) String() string {
	if e.Reason == "" {
		return e.Message
	}
	return e.Message + " (" + e.Reason + ")"
}

// UnreadInputPrefix begins the warning of a job whose input may be in a history that cannot be read.
const UnreadInputPrefix = "the history may have the input, but cannot be read: "

// SplitWarnings separates the warning that stands in for a job's input, or "", from its others.
func SplitWarnings(job *api.Job) (unreadInput string, others []string) {
	for _, warning := range job.Warnings {
		if strings.HasPrefix(warning, UnreadInputPrefix) {
			unreadInput = warning
		} else {
			others = append(others, warning)
		}
	}
	return unreadInput, others
}
