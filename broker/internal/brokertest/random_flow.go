package brokertest

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

const flowSteps = 150 // of one run

// flowKeys are the tenants of a run. The last needs escaping.
var flowKeys = []string{"", "a", "ab", "b c|d"}

// huntFlow plays seeded runs of random steps on a queue with random limits, and checks each delivery against flowModel.
func huntFlow(t *testing.T, open New, runs int) {
	for seed := range runs {
		p := newFlowPlay(newEnv(t, open), uint64(seed))
		steps := []func(){p.send, p.send, p.turn, p.turn, p.turn, p.receive, p.settleToken, p.tick, p.tick, p.loseReader, p.compare}
		for range flowSteps {
			choose(p, steps...)()
			p.m.forgetLeads()
		}
		p.e.audit(plainQueue)
	}
}

type flowPlay struct {
	e       *env
	m       *flowModel
	random  *rand.Rand
	readers []*worker
	tokens  []model.Delivery
	sent    int
	story   []string
}

func choose[V any](p *flowPlay, all ...V) V { return all[p.random.IntN(len(all))] }

func newFlowPlay(e *env, seed uint64) *flowPlay {
	p := &flowPlay{e: e, random: rand.New(rand.NewPCG(seed, 0)), m: &flowModel{keys: map[string]flowBucket{}, lead: map[[2]string]int{}}}
	if seed%3 == 0 {
		p.m.limit = choose(p, broker.RateLimit{Rate: perSecond(30), Burst: 4}, broker.RateLimit{Rate: perSecond(50), Burst: 1})
	}
	if seed%6 != 3 {
		p.m.fairness = broker.Fairness{Key: tenantKey, MaxConcurrency: choose(p, 0, 0, 1, 2)}
	}
	if p.m.fairness.Key != "" && seed%2 == 0 {
		p.m.fairness.Rate, p.m.fairness.Burst = perSecond(choose(p, 7, 20)), choose(p, 1, 3)
	}
	p.tell("seed %d: %+v, %+v", seed, p.m.limit, p.m.fairness)
	e.alter(plainQueue, func(q *broker.QueueSettings) {
		q.RateLimit, q.Fairness, q.MaxDelivery = p.m.limit, p.m.fairness, 1_000_000
	})
	p.readers = []*worker{e.open(plainQueue, 1), e.open(plainQueue, 6)}
	return p
}

func (p *flowPlay) tell(format string, args ...any) {
	p.story = append(p.story, fmt.Sprintf(format, args...))
}

func (p *flowPlay) check(err error) {
	p.e.t.Helper()
	if err != nil {
		p.e.t.Fatalf("%v, after\n%s", err, strings.Join(p.story, "\n"))
	}
}

func (p *flowPlay) send() {
	key := choose(p, flowKeys...)
	var batch []broker.Outgoing
	for range 1 + p.random.IntN(4) {
		p.sent++
		out := ofTenant(key, fmt.Sprint("m", p.sent))
		out.SessionID = choose(p, "", "", "1 of "+key, "2 of "+key)
		batch = append(batch, out)
		p.m.arrive(out.MessageID, key, out.SessionID)
		p.tell("%s arrives, key %q, session %q", out.MessageID, key, out.SessionID)
	}
	_, err := p.e.h.Broker.Send(p.e.ctx, plainQueue, batch...)
	p.check(err)
}

// end draws how a unit ends, and plays that in the model.
func (p *flowPlay) end(u *model.Unit) model.Settlement {
	st := choose(p, commit(u), commit(u), commit(u), release(u), failure(u), pause(u, 40*time.Millisecond), deadLetter(u))
	p.tell("%v ends with verdict %d, pause %v", unitNames(u), st.Verdict, st.Pause)
	p.m.settle(st)
	return st
}

func (p *flowPlay) delivered(units []*model.Unit) {
	p.e.t.Helper()
	p.tell("delivered: %v", names(units))
	p.check(p.m.deliver(units, flowKeys))
}

func (p *flowPlay) wantNothingNeglected() {
	p.e.t.Helper()
	if o := p.m.neglected(); o != nil {
		p.check(fmt.Errorf("%s was not delivered", o.id))
	}
}

// turn settles some units of a reader, and receives until its slots are full or nothing comes.
func (p *flowPlay) turn() {
	w := choose(p, p.readers...)
	req := model.TurnRequest{Top: choose(p, 1, 1, 3)}
	for slot, units := range w.slots {
		if len(units) == 0 || p.random.IntN(3) > 0 {
			req.Free = append(req.Free, slot)
			for _, u := range units {
				req.Settle = append(req.Settle, p.end(u))
			}
		}
	}
	for ; len(req.Free) > 0; req.Settle, req.Free = nil, w.free() {
		req.Empty = len(req.Free)
		rep, err := w.turn(req)
		p.check(err)
		if p.delivered(rep.Units); len(rep.Units) == 0 && !rep.Again {
			p.wantNothingNeglected()
			return
		}
	}
}

func (p *flowPlay) receive() {
	most := 1 + p.random.IntN(3)
	got, err := p.e.h.Peer.Receive(p.e.ctx, plainQueue, model.ReceiveOptions{Max: most})
	p.check(err)
	var units []*model.Unit
	for _, d := range got {
		units = append(units, d.Unit)
	}
	p.tokens = append(p.tokens, got...)
	if p.delivered(units); len(got) < most {
		p.wantNothingNeglected()
	}
}

func (p *flowPlay) settleToken() {
	for range min(len(p.tokens), 3) {
		d := p.tokens[0]
		p.tokens = p.tokens[1:]
		st := p.end(d.Unit)
		st.Unit = nil
		_, err := p.e.h.Peer.Settle(p.e.ctx, plainQueue, d.Token, st)
		p.check(err)
	}
}

// tick lets some time pass. A whole run takes less than a lease.
func (p *flowPlay) tick() {
	d := choose[time.Duration](p, 1, 9, 20, 33, 50, 100) * time.Millisecond
	p.m.now += d
	p.tell("it is %v", p.m.now)
	p.e.advance(d)
}

// loseReader closes a reader with what it holds, and opens another.
func (p *flowPlay) loseReader() {
	i := p.random.IntN(len(p.readers))
	for _, units := range p.readers[i].slots {
		for _, u := range units {
			p.tell("%v is given back", unitNames(u))
			p.m.settle(release(u))
		}
	}
	p.readers[i].close()
	p.readers[i] = p.e.open(plainQueue, len(p.readers[i].slots))
}

// compare checks that readers do not sleep on a message that they may have, and the sizes of the keys.
func (p *flowPlay) compare() {
	if p.m.neglected() != nil && p.e.snapshot(plainQueue).Asleep {
		p.wantNothingNeglected()
	}
	if p.m.fairness.Key == "" {
		return
	}
	got := map[string]broker.KeyBacklog{}
	for _, b := range p.e.queue(plainQueue).LargestKeys {
		got[b.Key] = b
	}
	if want := p.m.backlogs(); fmt.Sprint(got) != fmt.Sprint(want) {
		p.check(fmt.Errorf("the largest keys are %v, want %v", got, want))
	}
}
