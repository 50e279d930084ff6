package guest

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/internal/model"
	"parley/sdk/abi"
)

// typedMessage is a dialog message with a property of each type and all standard ones.
func typedMessage(body string) broker.Message {
	m := dialogMessage(body)
	m.Properties = map[string]string{"text": "9", "qty": "9", "price": "2.0", "on": "true", "due": "2026-11-30T00:00:00Z"}
	m.PropertyTypes = map[string]broker.PropertyType{
		"qty": broker.PropertyInteger, "price": broker.PropertyFloat, "on": broker.PropertyBoolean, "due": broker.PropertyTime,
	}
	for _, name := range broker.StandardNames {
		*m.Standard(name) = "my " + name
	}
	return m
}

// TestPropertiesOfEveryType: the guest reads each type by its number, and each standard property by its field.
func TestPropertiesOfEveryType(t *testing.T) {
	p := newProxy(t, Options{}, invocation(typedMessage("")))
	p.wipe()
	for name, want := range map[string]uint32{
		"text": abi.PropertyText, "qty": abi.PropertyInteger, "price": abi.PropertyFloat, "on": abi.PropertyBoolean, "due": abi.PropertyTime,
	} {
		p.put(0, name)
		if n := p.call("message_property_type", 0, 0, uint64(len(name))); n != int64(want) {
			t.Errorf("%s has the type %d, want %d", name, n, want)
		}
	}
	for field, want := range map[uint32]string{
		abi.FieldContentType: "my ContentType", abi.FieldCorrelationID: "my CorrelationId", abi.FieldPartitionKey: "my PartitionKey", abi.FieldReplyTo: "my ReplyTo",
		abi.FieldReplyToSessionID: "my ReplyToSessionId", abi.FieldSubject: "my Subject", abi.FieldTo: "my To",
	} {
		p.wipe()
		if n := p.call("message_field", 0, uint64(field), 500, 100); n != int64(len(want)) {
			t.Errorf("field %d has the length %d, want %d", field, n, len(want))
		}
		p.want(500, want)
	}
}

// TestNextMessage: what is said of the next message is in it, in the form that the broker takes, and in no other.
func TestNextMessage(t *testing.T) {
	inv := dialogInvocation()
	var refused error
	inv.Effects = effects{check: func(_ context.Context, e *model.Effect) error {
		refused = model.CheckOutgoing(&e.Message, 1000)
		return refused
	}}
	p := newProxy(t, Options{}, inv)
	list := string(abi.AppendProperty(abi.AppendProperty(nil, "k", "v"), "qty", "text"))
	say := func(name string, typ uint64, value string) {
		t.Helper()
		p.put(0, name)
		p.put(100, value)
		if n := p.call("send_property", 0, uint64(len(name)), typ, 100, uint64(len(value))); n != 0 {
			t.Errorf("send_property of %s returned %d", name, n)
		}
	}
	send := func() int64 {
		p.put(200, list)
		return p.call("dialog_send", 0, 0, 0, 0, 200, uint64(len(list)), 0, 0)
	}
	say("qty", 1, "9")
	say("price", 2, "1.50")
	say("due", 4, "2026-11-30T01:00:00+01:00")
	p.put(0, "order")
	p.call("send_field", uint64(abi.FieldSubject), 0, 5)
	p.wipe() // what was said is no view of the guest's memory
	if a, b := send(), send(); a != 0 || b != 0 {
		t.Fatalf("the sends returned %d and %d: %v", a, b, refused)
	}
	want := broker.Outgoing{
		Properties: map[string]string{"k": "v", "qty": "9", "price": "1.5", "due": "2026-11-30T00:00:00Z"}, Body: []byte{},
		PropertyTypes:      map[string]broker.PropertyType{"qty": broker.PropertyInteger, "price": broker.PropertyFloat, "due": broker.PropertyTime},
		StandardProperties: broker.StandardProperties{Subject: "order"},
	}
	if d := cmp.Diff(want, p.in.effects[0].Message); d != "" {
		t.Errorf("the next message (-want +got):\n%s", d)
	}
	if d := cmp.Diff(broker.Outgoing{Properties: map[string]string{"k": "v", "qty": "text"}, Body: []byte{}}, p.in.effects[1].Message); d != "" {
		t.Errorf("the one behind it (-want +got):\n%s", d)
	}

	say("qty", 1, "nine")
	if n := send(); n != int64(abi.ErrInvalid) || !errors.Is(refused, broker.ErrPropertyValue) || !strings.Contains(refused.Error(), `"qty"`) {
		t.Errorf("a number that is none: %d, %v", n, refused)
	}
	if n := send(); n != 0 || len(p.in.effects) != 3 {
		t.Errorf("the refused property is still there: %d, %v", n, refused)
	}
}

// TestNextMessageIsBounded: what is said of the next message counts as if it was staged.
func TestNextMessageIsBounded(t *testing.T) {
	p := newProxy(t, Options{Limits: Limits{EffectBytes: 1000}}, dialogInvocation())
	for i := range 11 {
		p.in.hostCalls = 0
		_, err := p.in.module.ExportedFunction("send_field").Call(&p.in.call, uint64(abi.FieldSubject), 0, 100)
		if stopped := err != nil && strings.Contains(err.Error(), errEffectLimit.Error()); stopped != (i == 10) {
			t.Fatalf("call %d: %v", i, err)
		}
	}
}

// TestSDKCopiesValues: what the SDK reads and sends keeps its type.
func TestSDKCopiesValues(t *testing.T) {
	p := load(t, goGuest(t, "testdata/verbs"), Options{})
	m := typedMessage("copy")
	r := p.Run(t.Context(), invocation(m))
	wantCommit(t, r)
	got := r.Settlement.Effects
	if len(got) != 2 {
		t.Fatalf("staged %+v", got)
	}
	want := broker.Outgoing{Properties: m.Properties, PropertyTypes: m.PropertyTypes, StandardProperties: m.StandardProperties, Body: []byte{}}
	for _, e := range got {
		if d := cmp.Diff(want, e.Message); d != "" {
			t.Errorf("a copy (-want +got):\n%s", d)
		}
	}
}
