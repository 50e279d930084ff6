package brokertest

import (
	"slices"

	"pgregory.net/rapid"
)

// likes are the steps that a run favors. Favoring a few makes them interact, which a run with a little of everything hardly ever
// does.
type likes struct {
	step, effect string
}

// prefer draws the run's favored steps, and begins some conversations if it favors those. often names a step or conversation effect to favor in any
// case, or is "".
func (d *driver) prefer(often string) {
	var steps []string
	for _, a := range d.actions() {
		steps = append(steps, a.name)
	}
	d.likes = likes{step: pick(d, "likes to", steps), effect: pick(d, "likes the effect", conversationEffects)}
	talks := d.chance("talks", 50)
	if slices.Contains(conversationEffects, often) {
		d.likes.effect, talks = often, true
	} else if often != "" {
		d.likes.step = often
	}
	if talks {
		for range 3 {
			d.clients.begin()
			d.clients.say()
		}
		d.compare()
	}
}

// action is one kind of step.
type action struct {
	name   string
	weight int
	can    func() bool // nil: always
	queues []string    // that it may change beside those it touches itself
	do     func()
}

// actions are all kinds of steps.
func (d *driver) actions() []action {
	dialogs := []string{homeQueue, workQueue}
	awake := func() bool { return len(d.awake()) > 0 }
	talk := func() bool { return len(d.sides(func(*modelSide) bool { return true })) > 0 }
	open := func() bool { return len(d.sides(func(s *modelSide) bool { return !s.ended })) > 0 }
	return []action{
		{"turn", 40, awake, nil, func() { d.hosts.turn(0) }},
		{"turn over a broken line", 6, awake, nil, func() { d.hosts.turn(d.hosts.lossy()) }},
		{"send", 8, nil, nil, d.clients.send},
		{"say", 10, talk, dialogs, d.clients.say},
		{"begin", 2, nil, dialogs, d.clients.begin},
		{"end", 1, open, dialogs, d.clients.end},
		{"arm", 3, open, nil, d.clients.arm},
		{"move", 3, open, nil, d.clients.move},
		{"open", 8, func() bool { return len(d.awake()) < 4 }, nil, d.hosts.open},
		{"receive", 5, nil, nil, d.receivers.receive},
		{"settle a token", 6, func() bool { return len(d.receivers.tokens()) > 0 }, nil, d.receivers.settleToken},
		{"renew a token", 2, func() bool { return len(d.receivers.tokens()) > 0 }, nil, d.receivers.renewToken},
		{"late call", 2, func() bool { return len(d.late) > 0 }, allQueues, d.hosts.deliver},
		{"kill", 2, awake, nil, d.hosts.kill},
		{"stall", 3, awake, nil, d.hosts.stall},
		{"wake", 6, func() bool { return len(d.stalled()) > 0 }, nil, d.hosts.wake},
		{"close", 1, awake, nil, d.hosts.closeReader},
		{"wait", 6, nil, allQueues, d.clock.wait},
		{"expire", 3, nil, allQueues, d.clock.expire},
		{"keep", 8, nil, allQueues, d.clock.keep},
		{"resubmit", 4, func() bool { return len(d.clients.deadLetters()) > 0 }, nil, d.clients.resubmit},
		{"purge", 1, func() bool { return len(d.clients.deadLetters()) > 0 }, nil, d.clients.purgeDead},
		{"repair", 3, func() bool { return len(d.clients.deadLetters()) > 0 }, nil, repair{d}.handle},
		{"take out", 2, func() bool { return len(d.single.candidates()) > 0 }, nil, d.single.takeOut},
		{"defer", 3, func() bool { return len(d.receivers.tokens()) > 0 }, nil, d.deferral.deferToken},
		{"receive by number", 4, func() bool { return len(d.deferral.all()) > 0 }, nil, d.deferral.receive},
		{"cancel", 3, func() bool { return len(d.clients.scheduled()) > 0 }, nil, d.clients.cancel},
		{"limit", 1, nil, nil, d.clients.limit},
		{"publish", 4, nil, nil, d.news.publish},
		{"open on a subscription", 2, func() bool { return len(d.awake()) < 4 }, nil, d.news.open},
		{"repeat an id", 3, func() bool { return len(d.repeats.known()) > 0 }, nil, d.repeats.send},
		{"off", 1, nil, nil, d.clients.off},
		{"on", 6, d.clients.someOff, nil, d.clients.on},
		{"forward", 2, nil, nil, forwarding{d}.turn},
		{"disable", 1, nil, nil, transfer{d}.disable},
		{"resend", 3, func() bool { return len(transfer{d}.letters()) > 0 }, nil, transfer{d}.resend},
	}
}

// step draws and makes one step that can be made now.
func (d *driver) step(t *rapid.T) {
	d.t = t
	total := 0
	var can []action
	for _, a := range d.actions() {
		if a.name == d.likes.step {
			a.weight = max(a.weight, 20)
		}
		if a.can == nil || a.can() {
			can = append(can, a)
			total += a.weight
		}
	}
	n := d.number("step", total)
	for _, a := range can {
		if n -= a.weight; n < 0 {
			d.touch(a.queues...)
			a.do()
			d.steps++
			return
		}
	}
}
