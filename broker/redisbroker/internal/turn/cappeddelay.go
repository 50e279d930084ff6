package turn

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// warnOfCappedDelay logs, once for each queue, that a settlement gets a shorter delay than it asks for. Rejecting it would redeliver even sooner.
func (rs *Readers) warnOfCappedDelay(path string, s *model.Settlement) {
	var asked time.Duration
	if s.Verdict == model.VerdictRollback || s.Verdict == model.VerdictPostpone {
		asked = s.Pause
	}
	for i := range s.Effects {
		if s.Effects[i].Kind == model.EffectRetry {
			asked = max(asked, s.Effects[i].After)
		}
	}
	if asked <= model.MaxAskedPause {
		return
	}
	e, _ := rs.dir.Now().Queue(broker.ParsePath(path).Entity)
	granted := model.AskedPause(asked, e.Settings.Retry)
	if granted == asked {
		return
	}
	if _, warned := rs.cappedDelay.LoadOrStore(path, true); !warned {
		rs.conn.Log("a requested delay was capped; raise the queue's retry.max, or send a delayed message", "queue", path, "requested", asked.String(), "granted", granted.String())
	}
}
