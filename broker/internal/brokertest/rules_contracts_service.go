package brokertest

import (
	"time"

	"parley/broker"
	"parley/internal/model"
)

// serviceRules are about the contracts that a service lists (SV). They are checked when a conversation begins at its target,
// and never again.
var serviceRules = []test{
	{"a contract taken from the service of the target refuses new dialogs only (SV-5)", func(e *env) {
		c, h := e.contract.running()
		e.contract.lists(askSvc)
		e.dialog.sayTyped(c, askType, "<m1/>")
		e.dialog.sayTyped(h, answerType, "<a1/>")
		e.equal("target", e.drainAll(workQueue), "[<m1/>]")
		e.equal("initiator", e.drainAll(homeQueue), "[<a1/>]")
		e.equal("states", []broker.State{e.dialog.endpoint(c).State, e.dialog.endpoint(h).State}, "[CO CO]")
		e.dialog.sayTyped(c, askType, "<no xml")
		e.equal("bodies are still checked", errorCodes(e, homeQueue), "[-9615]")
		e.contract.refusesNew()
	}},
	{"a contract taken from the service of the initiator changes nothing (SV-5)", func(e *env) {
		e.contract.define()
		e.contract.lists(homeSvc, askContract)
		c, h := e.contract.running()
		e.contract.lists(homeSvc)
		e.dialog.sayTyped(h, answerType, "<a1/>")
		e.dialog.sayTyped(c, askType, "<m1/>")
		e.equal("initiator", e.drainAll(homeQueue), "[<a1/>]")
		e.equal("target", e.drainAll(workQueue), "[<m1/>]")
		d := e.dialog.beginWith(askSvc, askContract) // as initiator a service may use any contract (SV-2)
		e.dialog.sayTyped(d, askType, "<n0/>")
		e.equal("a new dialog", e.drainAll(workQueue), "[<n0/>]")
	}},
	{"a new dialog of a handler is refused, and its old one goes on (SV-5)", func(e *env) {
		c, h := e.contract.running()
		e.contract.lists(askSvc)
		e.dialog.sayTyped(h, answerType, "<a1/>")
		w := e.open(homeQueue, 1)
		fresh, err := e.h.Broker.NewHandle(homeQueue)
		if err != nil {
			e.t.Fatal(err)
		}
		w.commit(w.one("<a1/>"),
			model.Effect{Kind: model.EffectSend, Conversation: c, Message: typed(askType, "<m1/>")},
			model.Effect{Kind: model.EffectBegin, Conversation: fresh, From: homeSvc, To: askSvc, Contract: askContract},
			model.Effect{Kind: model.EffectSend, Conversation: fresh, Message: typed(askType, "<n0/>")})
		w.close()
		e.equal("target", e.drainAll(workQueue), "[<m1/>]")
		e.equal("states", []broker.State{e.dialog.endpoint(c).State, e.dialog.endpoint(fresh).State}, "[CO ER]")
		e.equal("codes", errorCodes(e, homeQueue), "[-8408]")
	}},
	{"what waited for transmission goes by the contracts on arrival (SV-5)", func(e *env) {
		c, _ := e.contract.running()
		e.status(workQueue, broker.QueueOff)
		e.dialog.sayTyped(c, askType, "<m1/>")
		late := e.dialog.beginWith(askSvc, askContract)
		e.dialog.sayTyped(late, askType, "<n0/>")
		e.contract.lists(askSvc)
		e.dialog.sayTyped(c, askType, "<m2/>")
		e.status(workQueue, broker.QueueActive)
		e.transmitAll(homeQueue)
		e.equal("target", e.drainAll(workQueue), "[<m1/> <m2/>]")
		e.equal("states", []broker.State{e.dialog.endpoint(c).State, e.dialog.endpoint(late).State}, "[CO ER]")
		e.equal("codes", errorCodes(e, homeQueue), "[-8408]")
	}},
	{"a contract that is listed again is taken again (SV-5)", func(e *env) {
		e.contract.define()
		e.contract.lists(askSvc)
		e.contract.refusesNew()
		e.contract.lists(askSvc, broker.ContractDefault, askContract)
		e.contract.running()
	}},
	{"a schedule needs no contract (SV-2)", func(e *env) {
		e.contract.define()
		e.apply(broker.Definitions{Schedules: []broker.Schedule{{Name: "tick", Cron: "@every 1m", To: strictSvc}}})
		e.advance(time.Minute)
		e.equal("runs", e.schedule.runs(), []string{e.schedule.planned(time.Minute)})
	}},
}
