package brokertest

import (
	"fmt"
	"strings"

	"parley/broker"
	"parley/internal/model"
)

// contractRules are about message types (MT) and contracts (CT).
var contractRules = []test{
	{"types that are not in the contract, or are for the other side (CT-7)", refusedByContract},
	{"no body and an empty one are the same (MT-7)", func(e *env) {
		c := e.contract.begin()
		for _, typ := range []string{bellType, askType, noteType} {
			for _, body := range [][]byte{nil, {}} {
				if _, err := e.h.Broker.SendOn(e.ctx, c, broker.Outgoing{Type: typ, Body: body}); err != nil {
					e.t.Fatalf("%s with the body %#v: %v", typ, body, err)
				}
				e.equal(typ+" arrives without a body", fmt.Sprintf("%q", e.drainAll(workQueue)), `[""]`)
			}
		}
	}},
	{"invalid XML comes back as an Error (MT-4)", invalidXML},
	{"contracts that are refused (CT-2)", refusedContracts},
	// Also covers SM-4: the code of an Error is above 0 from an application, and below 0 from the broker.
	{"codes of every validation (MT-4)", validationCodes},
	{"an invalid message of a handler comes back too (MT-4)", func(e *env) {
		e.contract.define()
		e.send(homeQueue, "p")
		w := e.open(homeQueue, 1)
		h, err := e.h.Broker.NewHandle(homeQueue)
		if err != nil {
			e.t.Fatal(err)
		}
		w.commit(w.one("p"), model.Effect{Kind: model.EffectBegin, Conversation: h, From: homeSvc, To: askSvc, Contract: askContract},
			model.Effect{Kind: model.EffectSend, Conversation: h, Message: typed(askType, "<a>")})
		w.close()
		e.equal("target", e.drainAll(workQueue), "[]")
		e.equal("codes", errorCodes(e, homeQueue), "[-9615]")
	}},
	{"an invalid message that waited for transmission comes back on arrival (MT-4)", invalidInTransit},
	{"no body passes as XML (MT-7)", func(e *env) {
		c := e.contract.begin()
		e.dialog.sayTyped(c, askType, "")
		e.equal("received", len(e.drainAll(workQueue)), 1)
	}},
	{"an XML bomb comes back as an Error (MT-4)", func(e *env) {
		var bomb strings.Builder
		bomb.WriteString("<!DOCTYPE a [<!ENTITY e0 'x'>")
		for i := range 30 {
			bomb.WriteString("<!ENTITY e" + numbered("", 31)[i+1] + " '" + strings.Repeat("&e"+numbered("", 31)[i]+";", 10) + "'>")
		}
		bomb.WriteString("]><a>&e30;</a>")
		c := e.contract.begin()
		e.dialog.sayTyped(c, askType, bomb.String()) // expanding it would never end
		e.equal("codes", errorCodes(e, homeQueue), "[-9615]")
		e.equal("target", e.drainAll(workQueue), "[]")
	}},
	{"a contract cannot lose or change a type (CT-3)", func(e *env) {
		e.contract.define()
		c := broker.Contract{Name: askContract, Messages: map[string]broker.Direction{askType: broker.ByAny}}
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Contracts: []broker.Contract{c}}, false)
		e.wantErr("altered contract", err, broker.ErrImmutable)
		e.contract.define() // applying the same contract again is no change
	}},
	{"a contract limits neither order nor count (CT-4)", func(e *env) {
		c := e.contract.begin()
		for _, typ := range []string{noteType, askType, askType, noteType, bellType} {
			e.dialog.sayTyped(c, typ, "")
		}
		e.equal("received", len(e.drainAll(workQueue)), 5)
	}},
	{"a contract that the target does not list (CT-8)", func(e *env) {
		e.contract.define()
		for _, to := range []string{workSvc, strictSvc} {
			c := e.dialog.beginWith(to, askContract)
			e.dialog.sayTyped(c, askType, "<a/>")
			e.equal("codes from "+to, errorCodes(e, homeQueue), "[-8408]")
			e.equal("state", e.dialog.endpoint(c).State, broker.StateError)
		}
		e.equal("target", e.drainAll(workQueue), "[]")
	}},
	{"nobody sends a type of the system (CT-9)", func(e *env) {
		c := e.contract.begin()
		d := e.dialog.begin()
		for _, typ := range []string{broker.TypeError, broker.TypeEndDialog, broker.TypeDialogTimer, strings.Replace(broker.TypeError, "http:", "https:", 1)} {
			for _, h := range []string{c, d} {
				_, err := e.h.Broker.SendOn(e.ctx, h, typed(typ, ""))
				e.wantErr("send of "+typ, err, broker.ErrTypeNotInContract)
			}
		}
	}},
	{"a send without type and body has type DEFAULT and an empty body (MT-6)", func(e *env) {
		c := e.dialog.begin()
		if _, err := e.h.Broker.SendOn(e.ctx, c, broker.Outgoing{}); err != nil {
			e.t.Fatal(err)
		}
		u := e.open(workQueue, 1).receive().Units
		e.equal("units", len(u), 1)
		e.equal("type and body", []any{u[0].Messages[0].Type, len(u[0].Messages[0].Body)}, []any{broker.TypeDefault, 0})
	}},
	{"a contract that another client has just defined can be used (CT-7)", func(e *env) {
		if _, err := e.h.Peer.Queue(e.ctx, workQueue); err != nil { // refresh the peer's cached definitions
			e.t.Fatal(err)
		}
		c := e.contract.begin()
		for name, err := range map[string]error{
			"send":  second(e.h.Peer.SendOn(e.ctx, c, typed(askType, "<m0/>"))),
			"begin": second(e.h.Peer.Begin(e.ctx, broker.Dialog{From: homeSvc, To: askSvc, Contract: askContract})),
		} {
			if err != nil {
				e.t.Errorf("%s by the other client: %v", name, err)
			}
		}
		e.equal("target", e.drainAll(workQueue), "[<m0/>]")
	}},
}

func refusedByContract(e *env) {
	c := e.contract.begin()
	send := func(h, typ string) error {
		_, err := e.h.Broker.SendOn(e.ctx, h, typed(typ, ""))
		return err
	}
	e.wantErr("a type that is not in the contract", send(c, "//t/other"), broker.ErrTypeNotInContract)
	e.wantErr("the default type", send(c, ""), broker.ErrTypeNotInContract)
	e.wantErr("initiator sends the target's type", send(c, answerType), broker.ErrTargetOnly)
	e.equal("nothing was sent", []any{e.dialog.endpoint(c).State, e.dialog.endpoint(c).NextSend}, "[SO 0]")
	e.dialog.sayTyped(c, askType, "")
	u := e.open(workQueue, 1).receive().Units[0]
	h := u.Messages[0].Conversation
	e.wantErr("target sends the initiator's type", send(h, askType), broker.ErrInitiatorOnly)
	e.equal("nothing was sent", e.dialog.endpoint(h).NextSend, 0)
	for typ, want := range map[string]error{"//t/other": broker.ErrTypeNotInContract, askType: broker.ErrInitiatorOnly, answerType: nil} {
		err := e.h.Broker.CheckEffect(e.ctx, u, &model.Effect{Kind: model.EffectSend, Conversation: h, Message: typed(typ, "")})
		e.equal("a handler stages "+typ, err == want || broker.ExitCode(err) == broker.ExitCode(want), true)
		if want != nil {
			e.wantErr("a handler stages "+typ, err, want)
		}
	}
	e.dialog.sayTyped(h, answerType, "<a/>")
	e.dialog.sayTyped(h, noteType, "x")
	e.equal("the survivors", e.drainAll(homeQueue), "[<a/> x]")
}

func invalidXML(e *env) {
	c := e.contract.begin()
	for i, body := range []string{"<a><b></a>", "no xml", "<a/><b/>", "<a>\x00</a>", "<a>&undefined;</a>"} {
		if i > 0 {
			c = e.dialog.beginWith(askSvc, askContract)
		}
		e.dialog.sayTyped(c, askType, body)
		e.equal("target's queue", len(e.snapshot(workQueue).Messages), 0)
		e.equal("target's endpoints", len(e.snapshot(workQueue).Conversations), 0)
		e.equal("sender's state", e.dialog.endpoint(c).State, broker.StateError)
		e.equal("codes", errorCodes(e, homeQueue), "[-9615]")
		_, err := e.h.Broker.SendOn(e.ctx, c, typed(askType, "<a/>"))
		e.wantErr("send after the bounce", err, broker.ErrConversationEnded)
	}
	e.equal("poison", e.queue(workQueue).Status, broker.QueueActive)
}

func refusedContracts(e *env) {
	for name, c := range map[string]broker.Contract{
		"target only": {Name: "//t/Deaf", Messages: map[string]broker.Direction{noteType: broker.ByTarget}},
		"empty":       {Name: "//t/Deaf"},
	} {
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Contracts: []broker.Contract{c}}, false)
		e.wantErr(name, err, broker.ErrContractEmpty)
	}
	for _, typ := range []string{broker.TypeError, strings.Replace(broker.TypeEndDialog, "http:", "https:", 1), broker.TypeDialogTimer} {
		c := broker.Contract{Name: "//t/Forger", Messages: map[string]broker.Direction{typ: broker.ByAny}}
		_, err := e.h.Broker.Apply(e.ctx, broker.Definitions{Contracts: []broker.Contract{c}}, true)
		e.wantErr("a contract with "+typ, err, broker.ErrInvalid)
	}
	_, err := e.h.Broker.Begin(e.ctx, broker.Dialog{From: homeSvc, To: workSvc, Contract: "//t/Deaf"})
	e.wantErr("it was not created", err, broker.ErrUnknownContract)
	one := broker.Contract{Name: "//t/Fine", Messages: map[string]broker.Direction{noteType: broker.ByAny}}
	_, err = e.h.Broker.Apply(e.ctx, broker.Definitions{Contracts: []broker.Contract{one}}, false)
	e.wantErr("a type that nobody defines", err, broker.ErrUnknownEntity)
	e.apply(broker.Definitions{Contracts: []broker.Contract{one}, MessageTypes: []broker.MessageType{{Name: noteType, Validation: "none"}}})
}

func validationCodes(e *env) {
	e.contract.define()
	for _, x := range []struct {
		typ, good, bad, code string
		toInitiator          bool
	}{
		{askType, "<a/>", "<a>", "-9615", false},
		{answerType, "<a/>", "<a>", "-9616", true},
		{bellType, "", "x", "-8430", false},
		{bellType, "", "x", "-8430", true},
		{jsonType, `{"a": 1}`, `{"a": 1`, "-8430", false},
		{shapeType, `{"n": 1}`, `{"n": "one"}`, "-8430", true},
		{noteType, "any\x00thing", "", "", false},
	} {
		c := e.dialog.beginWith(askSvc, askContract)
		e.dialog.sayTyped(c, noteType, "first")
		w := e.open(workQueue, 1)
		u := w.one("first")
		w.commit(u)
		w.close()
		from, own, far := c, homeQueue, workQueue
		if x.toInitiator {
			from, own, far = u.Messages[0].Conversation, workQueue, homeQueue
		}
		e.dialog.sayTyped(from, x.typ, x.good)
		e.equal("good "+x.typ, e.drainAll(far), []string{x.good})
		if x.code == "" {
			continue
		}
		e.dialog.sayTyped(from, x.typ, x.bad)
		e.equal("bad "+x.typ, e.drainAll(far), "[]")
		e.equal("code of "+x.typ, errorCodes(e, own), []string{x.code})
	}
}

func invalidInTransit(e *env) {
	c := e.contract.begin()
	e.status(workQueue, broker.QueueOff)
	e.dialog.sayTyped(c, askType, "<a/>")
	e.dialog.sayTyped(c, askType, "<a>")
	e.equal("sent", e.dialog.endpoint(c).State, broker.StateConversing)
	e.status(workQueue, broker.QueueActive)
	e.transmitAll(homeQueue)
	e.equal("target", e.drainAll(workQueue), "[<a/>]")
	e.equal("codes", errorCodes(e, homeQueue), "[-9615]")

	late := e.dialog.beginWith("//t/Late", askContract) // nobody serves it yet
	other := e.dialog.beginWith("//t/Later", askContract)
	e.dialog.sayTyped(late, askType, "<a>")
	e.dialog.sayTyped(other, askType, "<a/>")
	e.apply(broker.Definitions{Services: []broker.Service{
		{Name: "//t/Late", Queue: workQueue, Contracts: []string{askContract}},
		{Name: "//t/Later", Queue: workQueue, Contracts: []string{broker.ContractDefault}},
	}})
	e.transmitAll(homeQueue)
	e.equal("target", e.drainAll(workQueue), "[]")
	e.equal("states", []broker.State{e.dialog.endpoint(late).State, e.dialog.endpoint(other).State}, "[ER ER]")
	codes := errorCodes(e, homeQueue)
	if len(codes) != 2 || !contains(strings.Join(codes, " "), "-9615") || !contains(strings.Join(codes, " "), "-8408") {
		e.t.Fatalf("codes %v, want -9615 and -8408", codes)
	}
}

// second returns the error of a call with two results.
func second[T any](_ T, err error) error { return err }
