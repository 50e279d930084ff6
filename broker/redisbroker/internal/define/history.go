package define

import (
	"fmt"
	"slices"

	"parley/broker"
	"parley/broker/redisbroker/internal/catalog"
	"parley/internal/model"
)

// rememberedFiles is how many versions of config files the directory remembers.
const rememberedFiles = 100

// newerFiles returns, for a starting host whose definitions were applied before, the later ones that an apply or a live host stands behind.
func newerFiles(known *catalog.Known, origin *broker.Origin) []catalog.AppliedFile {
	history := known.History()
	at := slices.IndexFunc(history, func(f catalog.AppliedFile) bool { return f.Digest == origin.Digest })
	if !origin.IsStart || at < 0 {
		return nil
	}
	return slices.DeleteFunc(history[at+1:], func(f catalog.AppliedFile) bool { return !f.ByApply && !slices.Contains(origin.Running, f.Digest) })
}

// keepsNewer reports whether a change is left out because it would undo one of the newer files.
func (p *plan) keepsNewer(c *model.Change, m catalog.Mark) bool {
	r := broker.Ref{Kind: broker.EntityKind(c.Kind), Name: c.Name}
	at := slices.IndexFunc(p.newer, func(f catalog.AppliedFile) bool {
		// The Sources of a queue include those that only name it.
		return f.Source == p.origin.Source || f.Source == m.SetBy || r.Kind != broker.KindQueue && slices.Contains(m.Sources, f.Source)
	})
	if at < 0 {
		return false
	}
	if m.Removed != 0 {
		c.Detail = "to define it again"
	}
	const text = "as newer definitions of %s set it; this file has earlier ones, and wants %s. To go back to them, run parley apply with it"
	c.Action, c.Detail = model.ActionKeep, fmt.Sprintf(text, p.newer[at].Source, c.Detail)
	p.keptNewer = append(p.keptNewer, r)
	return true
}

// remember plans the file's place in the history. A start never moves a known file up, or the host that restarts first after an outage could
// put its earlier copy ahead of the one that the other hosts have.
func (p *plan) remember() {
	this := catalog.AppliedFile{Digest: p.origin.Digest, Source: p.origin.Source, ByApply: !p.origin.Yield}
	if this.Digest == "" || len(p.changes) == 0 {
		return
	}
	history := p.was.History()
	if at := slices.IndexFunc(history, func(f catalog.AppliedFile) bool { return f.Digest == this.Digest }); at >= 0 {
		isChange := func(c model.Change) bool { return c.Action != model.ActionNone && c.Action != model.ActionKeep }
		isOwn := func(f catalog.AppliedFile) bool { return f.Source == this.Source }
		isCurrent := !slices.ContainsFunc(p.changes, isChange) && !slices.ContainsFunc(history[at+1:], isOwn)
		if p.origin.IsStart || isCurrent && (history[at].ByApply || !this.ByApply) {
			return
		}
		history = slices.Delete(history, at, at+1)
	}
	history = append(history, this)
	p.set = append(p.set, entityWrite{catalog.HistoryField, history[max(len(history)-rememberedFiles, 0):]})
}
