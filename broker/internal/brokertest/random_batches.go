package brokertest

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"parley/internal/model"
)

// huntBatches mixes the steps of Hunt with readers that take batches and retry single messages. It is a test of its own, since
// more draws in Hunt would change the runs of the seeds that find planted faults.
func huntBatches(t testing.TB, open New, steps int) {
	t.Helper()
	defer hunting(t)()
	made, seen := 0, map[string]int{}
	enough := func() bool { return made >= steps && seen["retry in a batch"] > 0 || made >= steps+randomSteps }
	for !enough() {
		rapid.Check(t, func(r *rapid.T) {
			if enough() {
				return
			}
			d := newDriver(runScope{t, r}, r, open, false)
			defer d.stop()
			d.prefer("")
			r.Repeat(map[string]func(*rapid.T){"": func(*rapid.T) { d.compare() }, "step": d.step, "batches": d.hosts.workInBatches})
			d.rest.finish()
			made += d.steps
			for what, n := range d.m.seen {
				seen[what] += n
			}
		})
	}
	t.Logf("%d steps: %v", made, seen)
	if seen["retry in a batch"] == 0 {
		t.Errorf("in %d steps no message of a batch was retried", made)
	}
}

// workInBatches is the whole life of a reader that takes batches, since the model does not know which messages wait in one.
func (d hosts) workInBatches(*rapid.T) {
	d.steps++
	q := d.m.queues[plainQueue]
	for range d.number("sends", 5) {
		d.clients.sendTo(q)
		d.touch(allQueues...)
		d.compare()
	}
	d.openOn(q)
	if !q.status.CanReceive() {
		return
	}
	r := q.readers[len(q.readers)-1]
	req := model.TurnRequest{Top: pick(d, "top", []int{2, 8}), Batch: true, Empty: len(r.slots)}
	for slot := range r.slots {
		req.Free = append(req.Free, slot)
	}
	d.played(r, req, 0)
	req, lost := model.TurnRequest{Top: 1}, 0
	for _, u := range slices.Concat(r.slots...) {
		req.Settle = append(req.Settle, d.withRetries(u, d.handlers.settlement(u)))
	}
	if d.chance("broken line", 15) {
		lost = d.lossy()
	}
	d.played(r, req, lost)
	if err := r.r.Close(d.ctx); err != nil {
		d.fail("close %s: %v", r.r.Name(), err)
	}
	r.release()
}

// withRetries has a commit fail some plain messages alone.
func (d hosts) withRetries(u *modelUnit, st model.Settlement) model.Settlement {
	for i := range u.msgs {
		isSettled := slices.ContainsFunc(st.Effects, func(e model.Effect) bool { return e.SettlesMessage() && e.Index == i })
		if st.Verdict == model.VerdictCommit && u.unit.Group == "" && !isSettled && d.chance("retry", 35) {
			st.Effects = append(st.Effects, retry(i, pick(d, "pause", []time.Duration{-1, 0, time.Second})))
		}
	}
	return st
}

// retryAlone takes the messages that effects retry out of u. Each is rolled back like a unit of its own, after the turn's commits.
func (u *modelUnit) retryAlone(effects []model.Effect) (retried []*modelMessage) {
	m := u.reader.queue.m
	for index := range u.msgs {
		at := slices.IndexFunc(effects, func(e model.Effect) bool { return e.Kind == model.EffectRetry && e.Index == index })
		if at < 0 {
			if len(retried) > 0 {
				m.returns = append(m.returns, func() { u.reader.queue.rolled = 0 })
			}
			continue
		}
		e := effects[at]
		if len(u.msgs) > 1 {
			m.seen["retry in a batch"]++
		}
		alone := &modelUnit{unit: u.unit, reader: u.reader, msgs: u.msgs[e.Index : e.Index+1], trial: u.trial}
		m.returns = append(m.returns, func() { alone.rollback(e.After) })
		retried = append(retried, alone.msgs[0])
	}
	return retried
}
