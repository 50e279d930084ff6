package redisbroker

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

const (
	rotationWorkers = 4
	rotationRound   = 250 * time.Millisecond // that each message takes
)

// rotationConsumer returns a function that commits the units of the last round, and gets those of the next.
type rotationConsumer func(x *rig, queue string) func() []*model.Unit

func readerInRounds(x *rig, queue string) func() []*model.Unit {
	r, request := x.reader(queue, rotationWorkers, 1)
	return func() (units []*model.Unit) {
		for again := true; again && len(units) < rotationWorkers; request.Settle = nil {
			rest := request
			rest.Free, rest.Empty = request.Free[len(units):], rotationWorkers-len(units)
			reply, err := r.Turn(x.t.Context(), rest)
			x.ok(err)
			units, again = append(units, reply.Units...), reply.Again
		}
		for _, u := range units {
			request.Settle = append(request.Settle, model.Settlement{Unit: u})
		}
		return units
	}
}

func tokensInRounds(options model.ReceiveOptions) rotationConsumer {
	return func(x *rig, queue string) func() []*model.Unit {
		var held [rotationWorkers][]model.Delivery
		return func() (units []*model.Unit) {
			for worker := range held {
				x.settle(queue, held[worker], model.Settlement{})
				got, err := x.b.Receive(x.t.Context(), queue, options)
				x.ok(err)
				if held[worker] = got; len(got) > 0 {
					units = append(units, got[0].Unit)
				}
			}
			return units
		}
	}
}

// sendSessions sends so many messages to each of the sessions, whose ids are their numbers within the session.
func (x *rig) sendSessions(prefix string, sessions, each int, interleaved bool) {
	var all []broker.Outgoing
	for i := range sessions * each {
		session, number := i/each, i%each
		if interleaved {
			session, number = i%sessions, i/sessions
		}
		all = append(all, broker.Outgoing{SessionID: fmt.Sprint(prefix, session), MessageID: strconv.Itoa(number)})
	}
	_, err := x.b.Send(x.t.Context(), "q", all...)
	x.ok(err)
}

func TestAQuietSessionIsServedWithinTwoTurnsOfEachBusyOne(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	consumers := map[string]struct {
		open       rotationConsumer
		turnLength int
	}{
		"reader":       {readerInRounds, int(time.Second / rotationRound)},
		"lock tokens":  {tokensInRounds(model.ReceiveOptions{}), 1},
		"next session": {tokensInRounds(model.ReceiveOptions{NextSession: true}), 1},
	}
	loads := map[string]struct {
		busy, each  int
		interleaved bool
		settings    func(*broker.QueueSettings)
	}{
		"one after another":          {busy: 4, each: 120},
		"interleaved":                {busy: 4, each: 120, interleaved: true},
		"more sessions than workers": {busy: 9, each: 120, interleaved: true},
		"deeper than a call reads":   {busy: 4, each: 1000, interleaved: true},
		"aging":                      {busy: 4, each: 120, settings: func(q *broker.QueueSettings) { q.PriorityAging = time.Minute }},
		"one key of a fair queue":    {busy: 4, each: 120, settings: func(q *broker.QueueSettings) { q.Fairness.Key = "tenant" }},
		"rate limit": {busy: 4, each: 120, settings: func(q *broker.QueueSettings) {
			q.RateLimit.Rate, q.RateLimit.Burst = broker.Rate{Count: 2, Per: time.Second}, 1
		}},
	}
	for consumerName, consumer := range consumers {
		for loadName, load := range loads {
			t.Run(consumerName+", "+loadName, func(t *testing.T) {
				x := newRig(t, nil)
				if load.settings != nil {
					x.configure("q", load.settings)
				}
				x.sendSessions("busy", load.busy, load.each, load.interleaved)
				nextRound, delivered := consumer.open(x, "q"), map[string]int{}
				for wave := range 3 {
					const quietSessions = 5
					x.sendSessions(fmt.Sprint("quiet", wave), quietSessions, 1, false)
					passed := map[string]int{}
					for served := 0; served < quietSessions; x.after(rotationRound) {
						for _, u := range nextRound() {
							if id := u.Messages[0].MessageID; id != strconv.Itoa(delivered[u.Group]) {
								t.Fatalf("%s delivered message %s after %d others", u.Group, id, delivered[u.Group])
							}
							delivered[u.Group]++
							if strings.Contains(u.Group, "quiet") {
								served++
							} else if passed[u.Group]++; passed[u.Group] > 2*consumer.turnLength && served < quietSessions {
								t.Fatalf("wave %d: %d quiet sessions were served beside %v", wave, served, passed)
							}
						}
					}
				}
				x.audit()
			})
		}
	}
}

func TestConversationsTakeTurnsWithinTheirPriority(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	applyDefinitions(t, x.b, broker.Definitions{Priorities: []broker.PriorityRule{{Name: "p", Level: 2}}})
	x.dialog(1)
	applyDefinitions(t, x.b, broker.Definitions{Priorities: []broker.PriorityRule{{Name: "p", Level: 8}}})
	first := x.dialog(5)
	x.dialog(5)
	x.dialog(1)
	x.file("to")
	order, names := "", map[string]string{}
	for i := range 13 {
		got := x.receive("to", model.ReceiveOptions{})
		x.settle("to", got, model.Settlement{})
		if i == 0 { // an arrival does not give the group its old place back
			x.commitEffects([]model.Effect{{Kind: model.EffectSend, Conversation: first.Handle}})
		}
		group := got[0].Unit.Group
		if names[group] == "" {
			names[group] = string(rune('a' + len(names)))
		}
		order += names[group]
	}
	if !strings.HasPrefix(order, "abcabab") || !strings.HasSuffix(order, "d") {
		t.Errorf("the conversations were served in the order %s", order)
	}
}

func TestNewSessionsDoNotStarveThoseThatHaveHadManyTurns(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	next := func() string {
		got := x.receive("q", model.ReceiveOptions{NextSession: true})
		x.settle("q", got, model.Settlement{})
		return got[0].Unit.Group
	}
	x.sendSessions("busy", 2, 200, false)
	for range 300 {
		next()
	}
	x.sendSessions("new", 300, 1, false)
	for passed := 0; !strings.Contains(next(), "busy"); passed++ {
		if passed > 40 {
			t.Fatal("over 40 later sessions have passed the busy ones")
		}
	}
}
