package model

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/broker"
)

// TestTypesAreKept: what a sender sets a message has, and 2 is not "2" (RU-7).
func TestTypesAreKept(t *testing.T) {
	at := time.Date(2026, 11, 30, 0, 0, 0, 0, time.UTC)
	var out broker.Outgoing
	for name, v := range map[string]any{"text": "2", "integer": 2, "float": 2.0, "boolean": false, "time": at, "again": 7} {
		if err := out.SetProperty(name, v); err != nil {
			t.Fatal(err)
		}
	}
	if err := out.SetProperty("again", "7"); err != nil {
		t.Fatal(err)
	}
	if err := out.SetProperty("list", []int{1}); !errors.Is(err, broker.ErrPropertyValue) || !strings.Contains(err.Error(), `"list"`) {
		t.Errorf("a list: %v", err)
	}
	if err := CheckOutgoing(&out, 1000); err != nil {
		t.Fatal(err)
	}
	m := broker.Message{Properties: out.Properties, PropertyTypes: out.PropertyTypes}
	for name, want := range map[string]any{"text": "2", "integer": int64(2), "float": 2.0, "boolean": false, "time": at, "again": "7", "none": nil} {
		if got := m.Property(name); got != want {
			t.Errorf("%s: got %v (%T), want %v (%T)", name, got, got, want, want)
		}
	}
}

// TestPropertiesThatAreRefused: each refusal names the property (SE-4).
func TestPropertiesThatAreRefused(t *testing.T) {
	typed := func(name, text string, typ broker.PropertyType) broker.Outgoing {
		return broker.Outgoing{Properties: map[string]string{name: text}, PropertyTypes: map[string]broker.PropertyType{name: typ}}
	}
	long := strings.Repeat("v", MaxPropertySize)
	for _, c := range []struct {
		m    broker.Outgoing
		want error
		text string
	}{
		{typed("qty", "nine", broker.PropertyInteger), broker.ErrPropertyValue, `"qty"`},
		{typed("qty", "9223372036854775808", broker.PropertyInteger), broker.ErrPropertyValue, "9223372036854775807"},
		{typed("qty", "09", broker.PropertyInteger), broker.ErrPropertyValue, "write the integer as 9"},
		{typed("price", "1.50", broker.PropertyFloat), broker.ErrPropertyValue, "write the float as 1.5"},
		{typed("price", "NaN", broker.PropertyFloat), broker.ErrPropertyValue, "no number"},
		{typed("on", "TRUE", broker.PropertyBoolean), broker.ErrPropertyValue, "neither true nor false"},
		{typed("due", "2026-11-30T01:00:00+01:00", broker.PropertyTime), broker.ErrPropertyValue, "2026-11-30T00:00:00Z"},
		{typed("due", "tomorrow", broker.PropertyTime), broker.ErrPropertyValue, `"due"`},
		{typed("odd", "1", 9), broker.ErrPropertyValue, "type 9"},
		{typed("traceparent", "1", broker.PropertyInteger), broker.ErrPropertyValue, "traceparent"},
		{typed("parley.x", "1", broker.PropertyInteger), broker.ErrReservedProperty, "parley.x"},
		{broker.Outgoing{PropertyTypes: map[string]broker.PropertyType{"gone": broker.PropertyInteger}}, broker.ErrPropertyValue, `"gone"`},
		{broker.Outgoing{StandardProperties: broker.StandardProperties{Subject: "\xff"}}, broker.ErrPropertyValue, "Subject"},
		{broker.Outgoing{StandardProperties: broker.StandardProperties{Subject: long}}, broker.ErrPropertySize, `"Subject" has 32776 bytes of name and value, the limit is 32768`},
		{broker.Outgoing{StandardProperties: broker.StandardProperties{ReplyToSessionID: long[:MaxIDChars+1]}}, broker.ErrName, "ReplyToSessionId"},
		{broker.Outgoing{StandardProperties: broker.StandardProperties{PartitionKey: "a\n"}}, broker.ErrName, "PartitionKey"},
		{broker.Outgoing{
			StandardProperties: broker.StandardProperties{Subject: long[:30000], To: long[:31000]}, Properties: map[string]string{"k": long[:5000]},
		}, broker.ErrHeaderSize, `66012 bytes of names and values, the limit is 65536; put them into the body, first "To" with 31003`},
		{broker.Outgoing{StandardProperties: broker.StandardProperties{Subject: long[:30000]}, Body: make([]byte, 10000)}, broker.ErrMessageSize, "40008 bytes"},
	} {
		if err := CheckOutgoing(&c.m, 40000); !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
			t.Errorf("got %.300v, want %v with %q", err, c.want, c.text)
		}
	}
}
