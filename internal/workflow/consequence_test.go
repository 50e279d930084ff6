package workflow

import (
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/workflow/journal"
)

func TestWhatAFailureLeadsTo(t *testing.T) {
	plain, limited, undo := &journal.Entry{Kind: journal.KindStep}, &journal.Entry{Kind: journal.KindStep, Number: 2}, &journal.Entry{Kind: journal.KindUndo}
	retried, retriedAlone, thrown := consequence{}, consequence{hasOwnLimit: true}, consequence{throws: true, hasOwnLimit: true}
	parked := func(reason string) consequence { return consequence{parkReason: reason} }
	for name, c := range map[string]struct {
		attempt failedAttempt
		want    consequence
	}{
		"an error":                        {failedAttempt{step: plain, count: 2, queueLimit: 3}, retried},
		"the queue's last":                {failedAttempt{step: plain, count: 3, queueLimit: 3}, parked(model.ReasonMaxDeliveryCount)},
		"where the broker counts":         {failedAttempt{step: plain, count: 99}, retried},
		"below its own limit":             {failedAttempt{step: limited, count: 1, queueLimit: 1}, retriedAlone},
		"its own last":                    {failedAttempt{step: limited, count: 2}, thrown},
		"a fatal error":                   {failedAttempt{step: plain, class: fatalError, count: 1}, thrown},
		"a fatal error of an undo step":   {failedAttempt{step: undo, class: fatalError, count: 1}, parked(model.ReasonFatalError)},
		"an invalid result":               {failedAttempt{step: plain, class: invalidResult, count: 1}, parked(model.ReasonInvalidResult)},
		"an invalid result, with a limit": {failedAttempt{step: limited, class: invalidResult, count: 1}, thrown},
		"a lost step":                     {failedAttempt{step: plain, isLost: true, count: 3, queueLimit: 3}, retriedAlone},
		"a lost step's last":              {failedAttempt{step: plain, isLost: true, count: broker.DefaultMaxDelivery}, thrown},
		"no grant, with a limit":          {failedAttempt{step: limited, class: missingGrant, count: 1}, parked(model.ReasonCapabilityDenied)},
		"no grant, without one":           {failedAttempt{step: plain, class: missingGrant, count: 1, queueLimit: 3}, retried},
	} {
		if got := c.attempt.consequence(); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
