package model

import (
	"errors"
	"testing"
	"time"

	"parley/broker"
)

func TestPropertyNames(t *testing.T) {
	for _, c := range []struct {
		name string
		want error
	}{
		{"tenant", nil},
		{"parley", nil},
		{"parleys.x", nil},
		{"a$b", nil},
		{"k|%", nil},
		{"k\n", broker.ErrName},
		{"traceparent", nil},
		{"", broker.ErrName},
		{"a\xff", broker.ErrName},
		{"parley.", broker.ErrReservedProperty},
		{"parley.resubmitted", broker.ErrReservedProperty},
		{"$x", broker.ErrReservedProperty},
	} {
		err := CheckOutgoing(&broker.Outgoing{Properties: map[string]string{c.name: "\xff"}}, 100)
		if !errors.Is(err, c.want) {
			t.Errorf("%q: got %v, want %v", c.name, err, c.want)
		}
	}
}

func TestWhatNoQueueTakes(t *testing.T) {
	for _, c := range []struct {
		what string
		m    broker.Outgoing
		want error
	}{
		{"nothing at all", broker.Outgoing{}, nil},
		{"a message id with a line end", broker.Outgoing{MessageID: "a\n"}, broker.ErrName},
		{"a session id with a line end", broker.Outgoing{SessionID: "a\n"}, broker.ErrName},
		{"a type with a line end", broker.Outgoing{Type: "a\n"}, broker.ErrName},
		{"a time to live below 0", broker.Outgoing{TTL: -1}, broker.ErrInvalid},
		{"a delay and an instant", broker.Outgoing{Delay: 1, At: time.Now()}, broker.ErrInvalid},
	} {
		if err := CheckOutgoing(&c.m, 100); !errors.Is(err, c.want) {
			t.Errorf("%s: got %v, want %v", c.what, err, c.want)
		}
	}
}

// Covers SM-1.
func TestTypesOfTheSystem(t *testing.T) {
	for name, want := range map[string]bool{
		broker.TypeDefault: false, "": false, "//shop/Order": false, "parley": false, broker.TypeError + "s": false,
		broker.TypeError: true, broker.TypeEndDialog: true, "https://schemas.microsoft.com/SQL/ServiceBroker/DialogTimer": true, "parley/EventNotification": true,
	} {
		if SystemType(name) != want {
			t.Errorf("%q: got %v", name, !want)
		}
	}
}
