package turn

import (
	"context"
	"slices"
	"time"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/internal/model"
)

// A reader makes batches itself. The scripts deliver plain messages one by one, and its record names each.

// gatheringSlot is the slot in the record for messages that wait for a batch.
const gatheringSlot = 1 << 20

// gathering holds the plain messages that wait for a batch.
type gathering struct {
	waiting     []gathered // oldest first
	hasGathered bool       // the reader has been asked for batches
	sawGroups   bool       // the last delivery had a unit of a group
	seesOthers  bool       // units that join no batch have flooded the slots, so each gets one place for now
}

// gathered is a message that waits for a batch. Its times are by Reader.streakClock.
type gathered struct {
	*held
	since   time.Time // when it became deliverable. Redis knows that, so no release restarts its wait
	latest  time.Time // when it runs so as not to expire
	expires time.Time // zero: never
}

// joinsBatch reports whether h is the first delivery of a plain message. One that has failed runs alone, so that it cannot fail others again.
func (h *held) joinsBatch() bool { return h.unit.Group == "" && !h.atts }

// nextBatch returns how many of the waiting messages make the next batch, and how long that may still wait for more.
func (g *gathering) nextBatch(req *model.TurnRequest, now time.Time) (size int, wait time.Duration) {
	bytes := 0
	for i, m := range g.waiting {
		bytes += m.size
		if i > 0 && bytes > record.MaxUnitBytes {
			return i, 0
		}
		if left := min(req.BatchWait-now.Sub(m.since), m.latest.Sub(now)); i == 0 || left < wait {
			wait = max(left, 0)
		}
		if i+1 == req.Top || bytes >= record.MaxUnitBytes {
			return i + 1, 0
		}
	}
	return len(g.waiting), wait
}

// fetchFor returns the request that fetches a batch for each empty slot of req. A batch that is ready keeps the first slot for itself,
// or else the units of sessions could take every slot in every turn.
func (g *gathering) fetchFor(req model.TurnRequest, now time.Time) model.TurnRequest {
	slots := req.Free[:req.Empty]
	places := min(len(slots), model.MaxBatch/req.Top)*req.Top - len(g.waiting)
	if size, wait := g.nextBatch(&req, now); size > 0 && wait == 0 && len(slots) > 0 {
		slots = slots[1:]
	}
	if g.seesOthers || len(slots) == 0 {
		places = len(slots)
	}
	req.Free, req.Run = make([]int, max(places, 0)), 0
	for i := range req.Free {
		req.Free[i] = slots[i%len(slots)]
	}
	req.Empty = min(len(slots), len(req.Free))
	if !g.sawGroups { // the script reads, and reserves rate-limit tokens, for Top messages in each place
		req.Top = 1
	}
	return req
}

// mayBatch reports whether the queue allows batches. Its settings can change after the host has checked them.
func (r *Reader) mayBatch(req *model.TurnRequest) bool {
	e, _ := r.readers.dir.Now().Queue(r.entity)
	err := model.CheckBatch(r.queue, req.Top, req.BatchWait, &e.Settings)
	if err == nil {
		r.readers.unbatched.Delete(r.queue)
	} else if _, warned := r.readers.unbatched.LoadOrStore(r.queue, true); !warned {
		r.readers.conn.Log("messages are delivered one at a time", "queue", r.queue, "error", err.Error())
	}
	return err == nil
}

// gatheringTurn is a Turn that joins plain messages.
func (r *Reader) gatheringTurn(ctx context.Context, req model.TurnRequest) (model.TurnReply, error) {
	r.hasGathered = true
	rep, err := r.settleAndFetch(ctx, r.fetchFor(req, r.streakClock()))
	if err != nil || r.isGone() {
		return rep, err
	}
	now, slots := r.streakClock(), slices.Clone(req.Free[:req.Empty])
	r.gather(&rep, len(slots), now)
	if rep.Off && len(r.waiting) > 0 {
		r.releaseGathered(everyMessage)
		r.returnAside(ctx, &rep)
	}
	for _, u := range rep.Units {
		slots = slices.DeleteFunc(slots, func(slot int) bool { return slot == u.Slot })
	}
	// They can outlive their time to live only while no slot is free.
	if r.releaseGathered(func(m gathered) bool { return !m.expires.IsZero() && !now.Before(m.expires) }) {
		rep.Again = true
	}
	size, wait := r.nextBatch(&req, now)
	for ; size > 0 && wait == 0 && len(slots) > 0; slots = slots[1:] {
		rep.Units = append(rep.Units, r.join(size, slots[0]))
		size, wait = r.nextBatch(&req, now)
	}
	rep.Gathered, rep.BatchWait = len(r.waiting), wait
	return rep, nil
}

// gather moves the units of rep that join a batch to the waiting ones.
func (h *holdings) gather(rep *model.TurnReply, slots int, now time.Time) {
	delivered := len(rep.Units)
	rep.Units = slices.DeleteFunc(rep.Units, func(u *model.Unit) bool {
		m := gathered{held: h.held[u.ID], since: now.Add(-h.held[u.ID].waited), latest: now.Add(model.MaxBatchWait)}
		if !m.joinsBatch() {
			return false
		}
		if expires := u.Messages[0].ExpiresAt; !expires.IsZero() { // waiting for others must not cost a message its life
			life := max(expires.Sub(rep.Now), time.Millisecond)
			m.latest, m.expires = now.Add(life/2), now.Add(life)
		}
		u.Slot, h.waiting = gatheringSlot, append(h.waiting, m)
		return true
	})
	others := len(rep.Units)
	if slots > 0 {
		h.seesOthers = 2*others > delivered && (others > slots || h.seesOthers && others == slots)
	}
	if delivered > 0 {
		h.sawGroups = slices.ContainsFunc(rep.Units, func(u *model.Unit) bool { return u.Group != "" })
	}
	rep.Again = rep.Again || others < delivered // Redis publishes wake-ups only after a call that has delivered nothing
}

// join makes one unit of the first size waiting messages.
func (h *holdings) join(size, slot int) *model.Unit {
	batch, messages := h.waiting[0].held, make([]broker.Message, size)
	for i, m := range h.waiting[:size] {
		messages[i] = m.unit.Messages[0]
		if i == 0 {
			continue
		}
		if m.from != h.waiting[i-1].from {
			batch.alsoFrom = append(batch.alsoFrom, m.from)
		}
		batch.size, batch.gaps = batch.size+m.size, append(batch.gaps, m.gaps...)
		delete(h.held, m.unit.ID)
	}
	batch.unit.Slot, batch.unit.Messages = slot, messages
	h.waiting = slices.Delete(h.waiting, 0, size)
	return batch.unit
}

// releaseGathered has the next call release the waiting messages that match, and reports whether there are any.
func (h *holdings) releaseGathered(matches func(gathered) bool) bool {
	before := len(h.waiting)
	h.waiting = slices.DeleteFunc(h.waiting, func(m gathered) bool {
		if !matches(m) {
			return false
		}
		h.aside = append(h.aside, model.Settlement{Unit: m.unit, Verdict: model.VerdictRelease, Refund: true})
		return true
	})
	return len(h.waiting) < before
}

func everyMessage(gathered) bool { return true }
