package turn

import (
	"cmp"
	"context"

	"parley/broker"
	"parley/internal/model"
)

// setAside removes units with undecodable messages from a turn's deliveries, for this reader's next call to settle. Those messages
// are dead-lettered as they are, without counting an attempt, and the rest of their units are released.
func (h *holdings) setAside(units []*model.Unit, broken map[string]bool) []*model.Unit {
	left := units[:0]
	for _, u := range units {
		good, bad := *u, *u
		good.Messages, bad.Messages = nil, nil
		for i := range u.Messages {
			part := &good
			if broken[u.Messages[i].Ref] {
				part = &bad
			}
			part.Messages = append(part.Messages, u.Messages[i])
		}
		if len(bad.Messages) == 0 {
			left = append(left, u)
			continue
		}
		if cause := corruptBodies(bad.Messages); cause != "" {
			h.aside = append(h.aside, rejectCorrupt(u, cause))
			continue
		}
		h.held[u.ID].unit, h.held[u.ID].aside = &bad, true
		h.aside = append(h.aside, model.Settlement{Unit: &bad, Verdict: model.VerdictDeadLetter})
		if len(good.Messages) > 0 {
			h.nextID++
			good.ID = h.nextID
			h.held[good.ID] = &held{unit: &good}
			h.aside = append(h.aside, model.Settlement{Unit: &good, Verdict: model.VerdictRelease})
		}
	}
	return left
}

// unattempted is the FailReason of a dead letter that no handler has seen. The script notes it for a span, and does not store the mark.
const unattempted = "parley.unattempted"

// corruptBodies returns why the bodies of msgs cannot be decompressed, or "" if one of them is broken in another way.
func corruptBodies(msgs []broker.Message) (cause string) {
	for i := range msgs {
		if cause = msgs[i].Properties[model.PropertyCorruptBody]; cause == "" {
			break
		}
	}
	return cause
}

// rejectCorrupt dead-letters a message with a corrupt body like any other, so that on_dead_letter applies and it can be edited.
// A unit of several is first rolled back without counting towards a limit: its messages then come one at a time.
func rejectCorrupt(u *model.Unit, cause string) model.Settlement {
	if len(u.Messages) > 1 {
		return model.Settlement{Unit: u, Verdict: model.VerdictRollback, Trial: true, FailReason: model.ReasonCorruptBody, FailText: cause}
	}
	return model.Settlement{Unit: u, Verdict: model.VerdictDeadLetter, FailReason: unattempted, Reason: model.ReasonCorruptBody, Description: cause}
}

// settleAside dead-letters the undecodable units of a receive, which no receiver may see, and delays its waiting suspects.
func (rc *Receiver) settleAside(ctx context.Context, prefix string, tokens []string, aside []model.Settlement) error {
	var all []model.TokenSettlement
	for _, s := range aside {
		if s.Reason == suspectWaits {
			all = append(all, model.TokenSettlement{Token: tokens[s.Unit.Slot], Settlement: s})
		}
		if s.Verdict == model.VerdictDeadLetter && s.Unit.Slot < len(tokens) {
			all = append(all, model.TokenSettlement{Token: tokens[s.Unit.Slot], Settlement: model.Settlement{
				Verdict: model.VerdictDeadLetter, FailReason: unattempted,
				Reason: cmp.Or(s.Reason, model.ReasonMalformedEnvelope), Description: cmp.Or(s.Description, "the message cannot be decoded"),
			}})
		}
	}
	_, err := rc.settleTokens(ctx, anyServer, prefix, "", all)
	return err
}
