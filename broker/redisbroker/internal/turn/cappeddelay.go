package turn

import "parley/broker"

// warnOfCappedDelay logs, once for each queue, that a settlement gets a shorter delay than it asks for. Rejecting it would redeliver even sooner.
func (rs *Readers) warnOfCappedDelay(path string, s *broker.Settlement) {
	isDelayed := s.Verdict == broker.VerdictRollback || s.Verdict == broker.VerdictPostpone
	if !isDelayed || s.Pause <= broker.MaxAskedPause {
		return
	}
	e, _ := rs.dir.Now().Queue(broker.ParsePath(path).Entity)
	granted := broker.AskedPause(s.Pause, e.Settings.Retry)
	if granted == s.Pause {
		return
	}
	if _, warned := rs.cappedDelay.LoadOrStore(path, true); !warned {
		rs.conn.Log("a requested delay was capped; raise the queue's retry.max, or send a delayed message", "queue", path, "requested", s.Pause.String(), "granted", granted.String())
	}
}
