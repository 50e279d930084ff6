package define

import (
	"fmt"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/model"
)

func revisionInForce(m catalog.Mark) int64 {
	if m.RolledBackTo != nil {
		return *m.RolledBackTo
	}
	return m.Revision
}

// replaces reports whether the plan's file may replace the revision in force, whatever its own is.
func (p *plan) replaces(m catalog.Mark) bool {
	sameFile := m.By == p.origin.Source || m.By != "" && m.By == p.origin.Was
	return sameFile && p.origin.Replaces > 0 && p.origin.Replaces >= revisionInForce(m)
}

// stampRevision records the plan's revision. A rollback does not lower Revision, or hosts that still run it would restore it as lost.
func (p *plan) stampRevision(r broker.Ref, m *catalog.Mark) {
	switch revision := p.origin.Revision; {
	case revision > m.Revision, revision == m.Revision && p.replaces(*m):
		m.Revision, m.By, m.RolledBackTo = revision, p.origin.Source, nil
	case p.replaces(*m):
		m.RolledBackTo = &revision
	}
	if m.By == p.origin.Source {
		m.ByNamer = m.By != "" && r.Kind == broker.KindQueue && p.nameOnly[r.Name]
	}
}

// yields reports whether a change is left out, or the whole plan rejected, because its file is outdated.
func (p *plan) yields(c *model.Change, m catalog.Mark) bool {
	if p.origin.Revision > m.Revision || p.origin.Revision == revisionInForce(m) || p.replaces(m) {
		return false
	}
	setter := fmt.Sprintf("revision %d of %s", m.Revision, m.By)
	if m.RolledBackTo != nil {
		setter = "a rollback from " + setter
	}
	mine := "which states no revision"
	if p.origin.Revision > 0 {
		mine = fmt.Sprintf("which is revision %d", p.origin.Revision)
	}
	what := c.Detail
	switch {
	case m.Removed != 0:
		what = "to define it again"
	case c.Action == model.ActionRemove:
		what = "to remove it"
	}
	if !p.origin.Yield {
		r := broker.Ref{Kind: broker.EntityKind(c.Kind), Name: c.Name}
		const text = "%s was set by %s; this file, %s, wants %s: raise its revision if it is the newer one, " +
			"or go back to an earlier revision of the same file with parley apply --allow-rollback"
		p.errs = append(p.errs, broker.ErrRevision.With(text, r, setter, mine, what))
	}
	c.Action, c.Detail = model.ActionKeep, fmt.Sprintf("as %s set it; this file, %s, wants %s", setter, mine, what)
	return true
}
