package define

import (
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/model"
)

// Several named files may list one definition. A file may change it only if it has last stated the settings in force: otherwise it would undo
// another file's change, which it has never seen. A file that is known by its path may be the same one, moved, so it is never held back.

// othersThatState returns the other named files that own a definition and have its present settings.
func (p *plan) othersThatState(m catalog.Mark) []string {
	if !p.origin.IsNamed {
		return nil
	}
	return slices.DeleteFunc(p.others(m), func(source string) bool { return !slices.Contains(m.StatedBy, source) })
}

// keepsOthers reports whether a change is left out, or the whole plan rejected, because it would undo another file's settings. A host whose
// file has been an owner still starts, or one team's change would keep another's hosts down.
func (p *plan) keepsOthers(c *model.Change, m catalog.Mark) bool {
	others := p.othersThatState(m)
	if len(others) == 0 || slices.Contains(m.StatedBy, p.origin.Source) {
		return false
	}
	r := broker.Ref{Kind: broker.EntityKind(c.Kind), Name: c.Name}
	remedy := "Remove it here"
	if r.Kind == broker.KindQueue {
		remedy = "List only its name here"
	}
	remedy += ", or first apply this file with the settings that it has"
	if isOwner := slices.Contains(m.Sources, p.origin.Source); p.isApply && (!p.origin.Yield || !isOwner) {
		const text = "%s has its settings from the file named %s, and this file would change them: %s. %s"
		p.errs = append(p.errs, broker.ErrInUse.With(text, r, others[0], c.Detail, remedy))
	}
	c.Action, c.Detail = model.ActionKeep, "as the file named "+others[0]+" set it; this file wants "+c.Detail+". "+remedy
	p.keptNewer = append(p.keptNewer, r)
	return true
}

// withAgreement records which named files have the settings that the plan leaves.
func (p *plan) withAgreement(r broker.Ref, action string, m catalog.Mark) catalog.Mark {
	if action != model.ActionNone {
		m.StatedBy = nil
	}
	isStated := p.origin.IsNamed && (r.Kind != broker.KindQueue || !p.nameOnly[r.Name])
	if isStated && !slices.Contains(m.StatedBy, p.origin.Source) {
		m.StatedBy = append(slices.Clone(m.StatedBy), p.origin.Source)
	}
	return m
}
