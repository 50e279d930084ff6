package workflow

import (
	"context"
	"fmt"
	"slices"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/model/sbxml"
	"parley/internal/workflow/journal"
)

// A wrong reply fails in its caller, so a service's trial learns of it only from how the conversation ends.

// The codes of the broker's Errors that no reply has caused.
const (
	codeDeadLettered     = 127
	codeServiceDropped   = -8470
	codeLifetimeExceeded = -8489
)

// HasOnlyErrors reports whether all messages of u are Errors. To handle those is no success in a trial.
func HasOnlyErrors(u *model.Unit) bool {
	return !slices.ContainsFunc(u.Messages, func(m broker.Message) bool { return m.Kind != broker.KindError })
}

// FarFailure finds the first Error of u that says that the far side has failed. handle is "" without one.
func FarFailure(u *model.Unit) (handle, text string) {
	for i := range u.Messages {
		m := &u.Messages[i]
		if m.Kind != broker.KindError || m.Dead != nil {
			continue
		}
		code, description, err := sbxml.Parse(m.Body)
		isOfOwnDeadLetter := code == codeDeadLettered && m.MessageSeq < 0 // its request has counted already
		if err == nil && !isOfOwnDeadLetter && !slices.Contains([]int{journal.CodeJobCancelled, codeServiceDropped, codeLifetimeExceeded}, code) {
			return m.Conversation, fmt.Sprintf("the conversation with %s ended with error %d: %s", m.FarService, code, description)
		}
	}
	return "", ""
}

// CountFarFailure counts a failure of the far side against the version that has handled its Error. A conversation stays on one version, so
// that one has served it, unless it began before the trial. s is of a first attempt, and is not yet settled.
func (e *Engine) CountFarFailure(ctx context.Context, t *Trial, digest string, s *model.Settlement) {
	handle, _ := FarFailure(s.Unit)
	hasFailedItself := s.Verdict != model.VerdictCommit || model.Buries(s) || model.DialogError(s) != nil
	if handle == "" || hasFailedItself {
		return
	}
	endpoint, err := e.Store.Endpoint(ctx, handle)
	hasServed := !endpoint.Initiator || endpoint.NextReceive > 0 // either version may have begun it
	if err == nil && hasServed && !endpoint.CreatedAt.Before(t.Began) {
		t.Move(digest, Undecided, Failed)
	}
}
