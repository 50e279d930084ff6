package brokertest

import (
	"parley/broker"
)

// The contract of these tests, and its message types.
const (
	askContract = "//t/Ask"
	askType     = "//t/ask"    // sent by the initiator; well-formed XML
	answerType  = "//t/answer" // sent by the target; well-formed XML
	noteType    = "//t/note"   // sent by either side; not validated
	bellType    = "//t/bell"   // sent by either side; empty
	jsonType    = "//t/json"   // sent by either side; well-formed JSON
	shapeType   = "//t/shape"  // sent by either side; validated against a JSON schema
	askSvc      = "//t/Answers"
	strictSvc   = "//t/Strict" // lists no contract: it can only initiate
)

// contracts has the helpers for askContract and dialogs on it.
type contracts part

// define defines the contract of these tests: workQueue serves it as askSvc.
func (cs contracts) define() {
	cs.t.Helper()
	schema := `{"type": "object", "required": ["n"], "properties": {"n": {"type": "integer"}}}`
	cs.env.apply(broker.Definitions{
		MessageTypes: []broker.MessageType{
			{Name: askType, Validation: "well_formed_xml"},
			{Name: answerType, Validation: "well_formed_xml"},
			{Name: noteType, Validation: "none"},
			{Name: bellType, Validation: "empty"},
			{Name: jsonType, Validation: "well_formed_json"},
			{Name: shapeType, Validation: "json_schema", Schemas: [][]byte{[]byte(schema)}},
		},
		Contracts: []broker.Contract{{Name: askContract, Messages: map[string]broker.Direction{
			askType: broker.ByInitiator, answerType: broker.ByTarget, noteType: broker.ByAny, bellType: broker.ByAny,
			jsonType: broker.ByAny, shapeType: broker.ByAny,
		}}},
		Services: []broker.Service{
			{Name: askSvc, Queue: workQueue, Contracts: []string{askContract}},
			{Name: strictSvc, Queue: workQueue},
		},
	})
}

// begin begins a dialog on the contract of these tests.
func (cs contracts) begin() string {
	cs.t.Helper()
	cs.define()
	return cs.env.dialog.beginWith(askSvc, askContract)
}

// running returns a dialog on the test contract in which both sides have sent a message; c is the initiator's handle, h the target's.
func (cs contracts) running() (c, h string) {
	cs.t.Helper()
	cs.define()
	c = cs.env.dialog.beginWith(askSvc, askContract)
	cs.env.dialog.sayTyped(c, askType, "<m0/>")
	w := cs.env.open(workQueue, 1)
	u := w.one("<m0/>")
	w.commit(u)
	w.close()
	return c, u.Messages[0].Conversation
}

// lists applies a service with just these contracts.
func (cs contracts) lists(service string, contracts ...string) {
	cs.t.Helper()
	queue := workQueue
	if service == homeSvc {
		queue = homeQueue
	}
	cs.env.apply(broker.Definitions{Services: []broker.Service{{Name: service, Queue: queue, Contracts: contracts}}})
}

// refusesNew asserts that a new dialog on the test contract ends with an Error.
func (cs contracts) refusesNew() {
	cs.t.Helper()
	c := cs.env.dialog.beginWith(askSvc, askContract)
	cs.env.dialog.sayTyped(c, askType, "<n0/>")
	cs.equal("codes of a new dialog", errorCodes(cs.env, homeQueue), "[-8408]")
	cs.equal("state of a new dialog", cs.env.dialog.endpoint(c).State, broker.StateError)
	cs.equal("target of a new dialog", cs.env.drainAll(workQueue), "[]")
}
