package turn

import (
	"slices"

	"parley/internal/model"
)

// runsPause is for how many turns a reader asks for no runs after it has released one because of a message that cannot be decoded. By then that
// message has been delivered on its own.
const runsPause = 64

// askForRuns has the script take TOP as the length of a run (lazy/runs.lua), if req allows runs.
func (h *holdings) askForRuns(q *Request, req *model.TurnRequest) {
	switch {
	case h.runsPaused > 0:
		h.runsPaused--
	case req.Run > 1 && req.Top <= 1:
		q.Top, q.Runs = req.Run, true
	}
}

// splitRuns makes a unit of each message of a run. The script sends a run as two units of the same group: the followers, then the head.
func splitRuns(sent []*held) []*held {
	all := make([]*held, 0, len(sent))
	for i := 0; i < len(sent); i++ {
		rest := sent[i].unit
		if rest.Group == "" || i+1 == len(sent) || sent[i+1].unit.Group != rest.Group {
			all = append(all, sent[i])
			continue
		}
		i++
		head := sent[i]
		all = append(all, head)
		followers := make([]struct {
			held
			unit model.Unit
		}, len(rest.Messages))
		head.unit.Following = make([]*model.Unit, len(followers))
		for k := range followers {
			f := &followers[k]
			f.unit = model.Unit{Slot: rest.Slot, Group: rest.Group, Messages: rest.Messages[k : k+1 : k+1]}
			f.held = held{unit: &f.unit, follows: true, size: rest.Messages[k].Size()}
			head.unit.Following[k], all = &f.unit, append(all, &f.held)
		}
	}
	return all
}

// releaseBrokenRuns takes the runs with a message that cannot be decoded out of units, and has the next call release them.
func (h *holdings) releaseBrokenRuns(units []*model.Unit, broken map[string]bool) []*model.Unit {
	isBroken := func(u *model.Unit) bool { return broken[u.Messages[0].Ref] }
	return slices.DeleteFunc(units, func(u *model.Unit) bool {
		if len(u.Following) == 0 || !isBroken(u) && !slices.ContainsFunc(u.Following, isBroken) {
			return false
		}
		h.returns, h.runsPaused = append(h.returns, u), runsPause
		return true
	})
}

// sameRun reports whether settle[i] follows the settlement before it in a run.
func sameRun(settle []model.Settlement, i int) bool {
	return i > 0 && settle[i].Unit != nil && settle[i-1].Unit != nil && settle[i].Unit.Group != "" && settle[i].Unit.Group == settle[i-1].Unit.Group
}

// joinsPrevious reports whether the script gets settle[i] as part of the unit before it: nothing can reject one such commit and not the other.
func joinsPrevious(settle []model.Settlement, i int) bool {
	bare := func(s *model.Settlement) bool { return s.Verdict == model.VerdictCommit && len(s.Effects) == 0 }
	return sameRun(settle, i) && bare(&settle[i]) && bare(&settle[i-1])
}
