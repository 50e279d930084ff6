package record

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"parley/broker"
	"parley/internal/model"
)

// everyProperty is a message that says all a sender can say, and its list as it is stored.
func everyProperty() (m broker.Outgoing, list string) {
	m = broker.Outgoing{
		Properties: map[string]string{"a,i": "1", "b": "true", "f": "2.0", "n": "9", "s": "9", "t": "2026-11-30T00:00:00Z"},
		PropertyTypes: map[string]broker.PropertyType{
			"n": broker.PropertyInteger, "f": broker.PropertyFloat, "b": broker.PropertyBoolean, "t": broker.PropertyTime,
		},
		StandardProperties: broker.StandardProperties{
			ContentType: "application/json", CorrelationID: "q-1", PartitionKey: "p", ReplyTo: "answers", ReplyToSessionID: "r", Subject: "a=b", To: "shop",
		},
	}
	return m, ",ContentType=application/json&,CorrelationId=q-1&,PartitionKey=p&,ReplyTo=answers&,ReplyToSessionId=r&,Subject=a%3Db&,To=shop" +
		"&a%2Ci=1&b,b=true&f,d=2.0&n,i=9&s=9&t,t=2026-11-30T00:00:00Z"
}

// same reports what a message that was read has otherwise than the one that was sent.
func same(m *broker.Message, want *broker.Outgoing) string {
	return cmp.Diff(
		[]any{want.Properties, want.PropertyTypes, want.StandardProperties},
		[]any{m.Properties, m.PropertyTypes, m.StandardProperties}, cmpopts.EquateEmpty(),
	)
}

func TestEveryPropertyIsStored(t *testing.T) {
	m, list := everyProperty()
	if err := model.CheckOutgoing(&m, 1000); err != nil {
		t.Fatal(err)
	}
	if got := Properties(&m); got != list {
		t.Errorf("got  %s\nwant %s", got, list)
	}
	var got broker.Message
	DecodeProperties(&got, list)
	if d := same(&got, &m); d != "" {
		t.Errorf("read otherwise (-sent +read):\n%s", d)
	}
	only := broker.Outgoing{StandardProperties: broker.StandardProperties{Subject: "s"}}
	if rest := RestOf(&only, "m"); rest != "m||,Subject=s" {
		t.Errorf("a message with a subject only is stored as %q", rest)
	}
}

// TestMarksThatAreNoneOfOurs stay in the name: what others wrote, or a later version, is shown and counted as it stands.
func TestMarksThatAreNoneOfOurs(t *testing.T) {
	for list, want := range map[string]map[string]string{
		"a,i=x":           {"a,i": "x"},
		"a,i=09":          {"a,i": "09"},
		"a,z=1":           {"a,z": "1"},
		"a,ii=1":          {"a,ii": "1"},
		"a,=1":            {"a,": "1"},
		",Colour=red":     {",Colour": "red"},
		"traceparent,i=1": {"traceparent,i": "1"},
		"parley.x,i=1":    {"parley.x,i": "1"},
	} {
		var m broker.Message
		DecodeProperties(&m, list)
		if d := same(&m, &broker.Outgoing{Properties: want}); d != "" {
			t.Errorf("%s (-want +got):\n%s", list, d)
		}
	}
}

func FuzzProperties(f *testing.F) {
	_, list := everyProperty()
	f.Add(list)
	f.Add("a,i=x&a,z=1&,Colour=&,&=&a")
	f.Add("a,i=0&a")
	f.Fuzz(func(t *testing.T, list string) {
		var m, again broker.Message
		DecodeProperties(&m, list)
		out := broker.Outgoing{Properties: m.Properties, PropertyTypes: m.PropertyTypes, StandardProperties: m.StandardProperties}
		written := Properties(&out)
		DecodeProperties(&again, written)
		if d := same(&again, &out); d != "" {
			t.Errorf("%q was written as %q (-first +second):\n%s", list, written, d)
		}
	})
}
