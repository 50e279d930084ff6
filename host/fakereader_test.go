package host

import (
	"context"
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// fakeReader is a reader of a fakeBroker.
type fakeReader struct {
	plainReader

	b      *fakeBroker
	q      *fakeQueue
	name   string
	slots  int
	lease  time.Duration
	until  time.Time
	held   map[uint64]*fakeUnit
	closed bool
	inCall bool
}

// plainReader is the part of a reader whose queue has no limits, no fairness and no memory share.
type plainReader struct{ model.MemoryShare }

func (plainReader) HasMemoryShare() bool                               { return false }
func (plainReader) IsLastAttempt(context.Context, *model.Unit) bool    { return false }
func (plainReader) FairKey(context.Context, *model.Unit) string        { return "" }
func (plainReader) EndBackoffs(context.Context, []model.Backoff) error { return nil }

// fakeUnit is a unit that a reader holds.
type fakeUnit struct {
	unit *model.Unit
	m    *fakeMessage
}

func (r *fakeReader) Name() string { return r.name }
func (r *fakeReader) Slots() int   { return r.slots }

func (r *fakeReader) ShareSlots(context.Context, int, int) (model.SlotShare, error) {
	return model.SlotShare{Target: r.slots, Granted: r.slots}, nil
}

func (r *fakeReader) fenced() bool {
	return r.closed || r.q.readers[r.name] != r || !time.Now().Before(r.until)
}

func (r *fakeReader) Turn(_ context.Context, req model.TurnRequest) (model.TurnReply, error) {
	r.b.mu.Lock()
	if r.inCall {
		r.b.fault("%s: two turns at once", r.name)
	}
	r.inCall = true
	r.b.mu.Unlock()
	if err := r.b.begin("turn", r.q.name); err != nil {
		r.b.mu.Lock()
		defer r.b.mu.Unlock()
		r.inCall = false
		return model.TurnReply{}, err
	}
	defer r.b.mu.Unlock()
	r.inCall = false
	if r.fenced() {
		return model.TurnReply{}, broker.ErrLockLost.With("reader %s", r.name)
	}
	r.until = time.Now().Add(r.lease)
	reply := model.TurnReply{Now: time.Now()}
	for i := range req.Settle {
		reply.Results = append(reply.Results, r.settle(&req.Settle[i]))
	}
	r.checkFree(&req)
	if reply.Off = r.q.off; !reply.Off {
		r.receive(&req, &reply)
	}
	reply.Waiting = int64(len(r.q.ready))
	return reply, nil
}

// checkFree checks what a host may offer: no slot beyond its window, empty slots first and once each.
func (r *fakeReader) checkFree(req *model.TurnRequest) {
	held := make(map[int]int)
	for _, u := range r.held {
		held[u.unit.Slot]++
	}
	empty := make(map[int]bool)
	for i, s := range req.Free {
		if s < 0 || s >= r.slots {
			r.b.fault("%s offers slot %d of %d", r.name, s, r.slots)
		}
		if i < req.Empty && (held[s] > 0 || empty[s]) {
			r.b.fault("%s offers slot %d as empty; it holds %d", r.name, s, held[s])
		}
		empty[s] = true
	}
	for _, s := range req.Free {
		if held[s]++; held[s] > windowMax {
			r.b.fault("%s offers slot %d beyond %d units", r.name, s, windowMax)
		}
	}
	if req.Top < 1 {
		r.b.fault("%s asks for top %d", r.name, req.Top)
	}
}

func (r *fakeReader) receive(req *model.TurnRequest, reply *model.TurnReply) {
	pure := len(req.Free) == req.Empty
	next := 0
	for _, slot := range req.Free {
		var m *fakeMessage
		for ; next < len(r.q.ready) && m == nil; next++ {
			c := r.q.ready[next]
			if c.uncertain && !pure {
				reply.Alone = true
				continue
			}
			if c.group == "" || r.q.groups[c.group] == "" {
				m = c
			}
		}
		if m == nil {
			break
		}
		next--
		r.q.ready = slices.Delete(r.q.ready, next, next+1)
		r.hand(m, slot, reply)
	}
	if len(reply.Units) == 0 && len(req.Free) > 0 && !reply.Alone {
		r.q.asleep = true
	}
}

func (r *fakeReader) hand(m *fakeMessage, slot int, reply *model.TurnReply) {
	if m.group != "" {
		r.q.groups[m.group] = r.name
	}
	r.b.units++
	u := &model.Unit{ID: r.b.units, Slot: slot, Group: m.group, Messages: []broker.Message{m.msg}}
	for _, o := range r.held {
		if o.unit.Slot == slot && o.m.uncertain {
			r.b.fault("%s: slot %d holds an uncertain unit and was offered for another", r.name, slot)
		}
	}
	r.held[u.ID] = &fakeUnit{unit: u, m: m}
	reply.Units = append(reply.Units, u)
}

func (r *fakeReader) settle(s *model.Settlement) model.SettleResult {
	u := r.held[s.Unit.ID]
	if u == nil {
		return model.SettleResult{Unit: s.Unit, Consequence: model.Lost, Err: broker.ErrLockLost}
	}
	delete(r.held, s.Unit.ID)
	delete(r.q.groups, u.m.group)
	res := model.SettleResult{Unit: s.Unit}
	switch s.Verdict {
	case model.VerdictCommit:
		r.q.done = append(r.q.done, u.m.msg.SequenceNumber)
		res.Consequence = model.Committed
	case model.VerdictRollback:
		u.m.msg.DeliveryCount++
		res.Consequence = model.RolledBack
		r.back(u.m)
	case model.VerdictDeadLetter:
		res.Consequence = model.DeadLettered
	case model.VerdictRelease:
		res.Consequence = model.Released
		r.back(u.m)
	}
	return res
}

func (r *fakeReader) back(m *fakeMessage) {
	i, _ := slices.BinarySearchFunc(r.q.ready, m.msg.SequenceNumber, func(o *fakeMessage, seq int64) int {
		return int(o.msg.SequenceNumber - seq)
	})
	r.q.ready = slices.Insert(r.q.ready, i, m)
	r.b.wakeLocked(r.q)
}

func (r *fakeReader) giveBack() {
	for id, u := range r.held {
		delete(r.held, id)
		delete(r.q.groups, u.m.group)
		r.back(u.m)
	}
}

func (r *fakeReader) Renew(context.Context) error {
	if err := r.b.begin("renew", r.q.name); err != nil {
		return err
	}
	defer r.b.mu.Unlock()
	if r.fenced() {
		return broker.ErrLockLost
	}
	r.until = time.Now().Add(r.lease)
	return nil
}

func (r *fakeReader) Close(context.Context) error {
	if err := r.b.begin("close", r.q.name); err != nil {
		return err
	}
	defer r.b.mu.Unlock()
	if r.closed {
		r.b.fault("%s was closed twice", r.name)
	}
	fenced := r.fenced()
	r.closed = true
	if fenced {
		return broker.ErrLockLost
	}
	r.giveBack()
	delete(r.q.readers, r.name)
	return nil
}
