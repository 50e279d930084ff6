package brokertest

import (
	"slices"
	"time"

	"parley/broker"
	"parley/internal/model"
)

// handlers draws how units end, and with which effects.
type handlers struct{ *driver }

// effects draws what a handler stages: at most one effect per conversation, mostly legal ones.
func (d handlers) effects(u *modelUnit) []model.Effect {
	var all []model.Effect
	q := u.reader.queue
	if d.chance("send on", 25) {
		to := pick(d, "to", []string{sinkQueue, plainQueue, workQueue})
		all = append(all, model.Effect{
			Kind: model.EffectSendTo, Queue: to, Message: broker.Outgoing{MessageID: d.name(), SessionID: d.session(to, "a"), Delay: d.delay(), TTL: d.ttl()},
		})
		m := &all[len(all)-1].Message
		m.Body = []byte(m.MessageID)
	}
	here := d.sides(func(s *modelSide) bool { return s.queue == q && !s.ended })
	used := map[*modelSide]bool{}
	for range 2 {
		if len(here) == 0 || !d.chance("conversation effect", 75) {
			break
		}
		s := here[d.number("conversation", len(here))]
		if own := u.msgs[0].to; own != nil && d.chance("own conversation", 70) {
			s = own
		}
		if e, ok := d.effect(s, here); ok && !used[s] {
			all = append(all, e)
		}
		used[s] = true
	}
	if group := u.unit.Group; group != "" && d.chance("state", 35) {
		e := model.Effect{Kind: model.EffectPutState, Key: pick(d, "key", []string{"a", "b"}), Value: []byte(d.name())}
		if d.chance("delete", 30) {
			e = model.Effect{Kind: model.EffectDeleteState, Key: e.Key}
		}
		all = slices.Insert(all, d.number("place", len(all)+1), e)
	}
	if q.Name == homeQueue && d.chance("begin", 15) {
		all = append(all, d.beginning())
	}
	return d.deferral.effects(u, d.singles(u, all))
}

// beginning draws a dialog that a handler begins, perhaps in a group that is there.
func (d handlers) beginning() model.Effect {
	h, err := d.h.Broker.NewHandle(homeQueue)
	if err != nil {
		d.fail("new handle: %v", err)
	}
	e := model.Effect{Kind: model.EffectBegin, Conversation: h, From: pick(d, "from", []string{homeSvc, spareSvc}), To: workSvc, Contract: broker.ContractDefault, Group: h, Lifetime: d.lifetime()}
	if peers := d.sides(func(s *modelSide) bool { return s.initiator }); len(peers) > 0 && d.chance("join", 50) {
		e.Group = pick(d, "group", peers).group[len("g:"):]
	}
	return e
}

// singles adds dead letters of single messages, before or after the other effects.
func (d handlers) singles(u *modelUnit, all []model.Effect) []model.Effect {
	for range 2 {
		if !d.chance("single dead letter", 12) {
			break
		}
		e := model.Effect{Kind: model.EffectDeadLetter, Index: d.number("message", len(u.msgs)), Reason: "Single"}
		all = slices.Insert(all, d.number("place", len(all)+1), e)
	}
	return all
}

// conversationEffects are what a handler may do to a conversation, the frequent ones more than once.
var conversationEffects = []string{"say", "say", "end", "error", "arm", "arm", "cancel", "move", "move"}

// effect draws what a handler does to s.
func (d handlers) effect(s *modelSide, here []*modelSide) (model.Effect, bool) {
	e := model.Effect{Conversation: s.handle}
	kind := d.likes.effect
	if d.chance("another effect", 60) {
		kind = pick(d, "effect", conversationEffects)
	}
	switch kind {
	case "say":
		e.Kind, e.Message = model.EffectSend, message(d.name())
		return e, s.canSend() || d.chance("send where it cannot be", 30)
	case "end":
		e.Kind = model.EffectEnd
	case "error":
		e.Kind, e.Code, e.Text = model.EffectEnd, 12, "no such thing"
	case "arm":
		e.Kind = model.EffectTimer
		e.After = pick(d, "after", []time.Duration{time.Second, 3 * time.Second})
	case "cancel":
		e.Kind = model.EffectCancelTimer
	case "move":
		e.Kind = model.EffectMove
		e.Group = here[d.number("to group", len(here))].group[len("g:"):]
	}
	return e, true
}

// settlement draws how a unit of a reader ends. Some first attempts are marked as a canary's.
func (d handlers) settlement(u *modelUnit) model.Settlement {
	st := d.ending(u)
	m := &u.unit.Messages[0]
	st.Trial = m.DeliveryCount == 0 && m.SequenceNumber%4 == 3
	return st
}

// ending draws how a unit ends. A unit that may have crashed its host fails more often, because few runs have one and its failure is the rule
// under test.
func (d handlers) ending(u *modelUnit) model.Settlement {
	verdicts := []string{"commit", "commit", "commit", "fail", "fail", "pause", "dead", "release"}
	if u.uncertain() {
		verdicts = []string{"fail", "fail", "commit", "fail", "fail", "pause", "dead", "release"}
	}
	switch pick(d, "verdict", verdicts) {
	case "fail":
		return failure(u.unit)
	case "pause":
		return pause(u.unit, pick(d, "pause", []time.Duration{0, time.Second, 3 * time.Second}))
	case "dead":
		return model.Settlement{Unit: u.unit, Verdict: model.VerdictDeadLetter, Reason: "Unwanted"}
	case "release":
		return release(u.unit)
	}
	return commit(u.unit, d.effects(u)...)
}
