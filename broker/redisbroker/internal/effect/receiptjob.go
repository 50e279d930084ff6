package effect

import (
	"bytes"
	"cmp"
	"slices"
	"strings"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// A receipt describes its job in a job-result effect (J) whose uid begins with descriptionMark. No job has such a uid.
// The job's uid and origin follow the mark, and the result is the rest of a workflow's first header.
const descriptionMark = "*"

// describeJob adds the description of the unit's job, unless the commit leaves a plain job's dead letter: only a delivery can restore that.
func (c *List) describeJob(unit *model.Unit, effects []model.Effect) {
	if unit == nil || len(unit.Messages) == 0 || !unit.Messages[0].IsJob() {
		return
	}
	m := &unit.Messages[0]
	isWorkflow := slices.ContainsFunc(effects, func(e model.Effect) bool { return e.Kind == model.EffectJournal })
	if !isWorkflow && slices.ContainsFunc(effects, func(e model.Effect) bool { return e.SettlesMessage() }) {
		return
	}
	var rest string
	if isFirstCommit := m.Journal == nil || m.Journal.Digest == ""; isWorkflow && isFirstCommit {
		first := broker.Outgoing{Type: m.Type, Properties: m.Properties, PropertyTypes: m.PropertyTypes, StandardProperties: m.StandardProperties}
		rest = record.RestOf(&first, m.MessageID)
	}
	c.add(1, "J", descriptionMark+m.JobUID+"|"+m.JobOrigin, rest)
}

func describesJob(stored []any) bool {
	return string(stored[0].([]byte)) == "J" && bytes.HasPrefix(stored[1].([]byte), []byte(descriptionMark))
}

// JobOfReceipt returns the arguments of job_for_receipt in job/jobrestore.lua, or none if r is not a job's. Release 0.4 wrote no job description.
func JobOfReceipt(r *model.DatabaseReceipt) []any {
	effects, _ := decodeEffects(r.Effects)
	var kind, uid, origin, rest string
	for _, stored := range effects {
		text := func(i int) string { return string(stored[i].([]byte)) }
		switch {
		case describesJob(stored):
			uid, origin, _ = strings.Cut(strings.TrimPrefix(text(1), descriptionMark), "|")
			kind, rest = "completes", text(2)
		case text(0) == "J" && !strings.HasPrefix(text(1), typeMark):
			kind, uid = cmp.Or(kind, "other"), text(1)
		case text(0) == "W":
			var isFirst bool
			uid, isFirst = record.JobOfJournalArgs(text(1), text(2), text(3))
			if kind = "continues"; isFirst {
				kind = "begins"
			}
		}
	}
	if uid == "" {
		return nil
	}
	return []any{kind, uid, origin, rest}
}
