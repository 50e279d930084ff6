package turn

import (
	"slices"
	"time"

	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// holdings are the units that a reader holds, including those that its next turn settles automatically.
type holdings struct {
	held    map[uint64]*held
	nextID  uint64
	autoEnd bool
	streaks map[string]*streak // of the groups that a turn settles; kept between turns only for its memory
	// returns are units that Redis delivered but that the reader withheld from the host, because a lookup for them failed.
	returns []*model.Unit
	aside   []model.Settlement // units that no handler may see: undecodable ones, and suspects that must wait

	runsPaused int // turns left; see runsPause
	gathering
}

// describe adds to q the settlements and the record of the units that stay held. It returns the slots that a held unit occupies
// exclusively.
func (h *holdings) describe(q *Request, now time.Time) (closed map[int]bool) {
	eachUnit(q.settle, func(n, i int) {
		s, has := &q.settle[i], h.held[q.settle[i].Unit.ID]
		if has == nil {
			has = &held{}
		}
		q.Followers = q.Followers || has.follows
		switch {
		case s.Verdict != model.VerdictCommit:
			q.other(s, has.aside)
		case joinsPrevious(q.settle, i):
			q.join(s.Unit, has)
		default:
			q.commit(s.Unit, has, has.streak.endIfDue(now))
			q.noteVersion(n, s)
		}
	})
	q.Held, closed = h.kept(q.settle)
	if h.hasGathered {
		q.Held = record.BatchesLine + q.Held
	}
	return closed
}

// kept returns the record of the units that stay held after settle, and the slots that one of them occupies exclusively.
func (h *holdings) kept(settle []model.Settlement) (string, map[int]bool) {
	left := len(h.held)
	for i := range settle {
		if h.held[settle[i].Unit.ID] != nil {
			left--
		}
	}
	if left == 0 {
		return "", nil
	}
	settling := make(map[uint64]bool, len(settle))
	for i := range settle {
		settling[settle[i].Unit.ID] = true
	}
	var line []byte
	closed, ranges := map[int]bool{}, map[*record.Range]bool{}
	noteRange := func(from *record.Range) {
		if from != nil && !ranges[from] {
			ranges[from], line = true, record.AppendEarlier(line, *from)
		}
	}
	for id, has := range h.held {
		if !settling[id] && !has.follows {
			for _, follower := range slices.Backward(has.unit.Following) { // see emit_run in lazy/runs.lua
				line = record.AppendUnit(line, follower)
			}
			line = record.AppendUnit(line, has.unit)
			noteRange(has.from)
			for _, from := range has.alsoFrom {
				noteRange(from)
			}
			if has.alone {
				closed[has.unit.Slot] = true
			}
		}
	}
	return string(line), closed
}

// exchange removes the settled units and adds the delivered ones. It returns those that handlers may see.
func (h *holdings) exchange(settle []model.Settlement, t *turnReply, now time.Time) []*model.Unit {
	h.continueStreaks(settle, t.units, now)
	for i := range settle {
		delete(h.held, settle[i].Unit.ID)
	}
	units := make([]*model.Unit, 0, len(t.units))
	for _, has := range t.units {
		h.nextID++
		has.unit.ID, has.unit.AutoEnd = h.nextID, h.autoEnd
		h.held[h.nextID] = has
		if !has.follows {
			units = append(units, has.unit)
		}
	}
	if len(t.broken) > 0 {
		units = h.setAside(h.releaseBrokenRuns(units, t.broken), t.broken)
	}
	return units
}

// sortOut splits pending, the settlements of a call with a lost reply, by what resume found. Those that the call settled go into
// final, by codes; those still held must be settled again.
func (h *holdings) sortOut(pending []model.Settlement, still map[uint64]bool, codes map[int]string, final map[uint64]model.SettleResult) (open []model.Settlement) {
	code := make([]string, len(pending))
	eachUnit(pending, func(n, i int) { code[i] = codes[n] })
	for i, s := range pending {
		if still[s.Unit.ID] {
			open = append(open, s)
		} else {
			delete(h.held, s.Unit.ID)
			final[s.Unit.ID] = settleResult(&pending[i], code[i])
		}
	}
	return open
}

// allPlain reports whether all of settle are commits without effects, of plain messages on their first delivery.
func (h *holdings) allPlain(settle []model.Settlement) bool {
	for i := range settle {
		s := &settle[i]
		if s.Verdict != model.VerdictCommit || s.Unit.Group != "" || len(s.Effects) > 0 {
			return false
		}
		if has := h.held[s.Unit.ID]; has == nil || has.atts {
			return false
		}
		for k := range s.Unit.Messages {
			if !record.InUsualLane(s.Unit.Messages[k].Ref) {
				return false
			}
		}
	}
	return true
}
