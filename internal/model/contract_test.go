package model

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/broker"
)

// is fails when err is not the entry want of the catalogue; nil means no error.
func is(t *testing.T, what string, err error, want *broker.Error) {
	t.Helper()
	if want == nil {
		if err != nil {
			t.Errorf("%s: got %v, want no error", what, err)
		}
		return
	}
	if !errors.Is(err, want) {
		t.Errorf("%s: got %v, want %v", what, err, want)
	}
}

func TestCheckContract(t *testing.T) {
	for _, c := range []struct {
		what     string
		messages map[string]broker.Direction
		want     *broker.Error
	}{
		{"the initiator may begin", map[string]broker.Direction{"a": broker.ByInitiator, "b": broker.ByTarget}, nil},
		{"any side may begin", map[string]broker.Direction{"a": broker.ByAny}, nil},
		{"nobody could begin", map[string]broker.Direction{"a": broker.ByTarget}, broker.ErrContractEmpty},
		{"no types", nil, broker.ErrContractEmpty},
		{"an unknown side", map[string]broker.Direction{"a": "both"}, broker.ErrInvalid},
	} {
		is(t, c.what, CheckContract(broker.Contract{Name: "c", Messages: c.messages}), c.want)
	}
	is(t, "the built-in one", CheckContract(broker.DefaultContract()), nil)
}

// Covers CT-6.
func TestCheckDirection(t *testing.T) {
	c := broker.Contract{Name: "c", Messages: map[string]broker.Direction{"ask": broker.ByInitiator, "answer": broker.ByTarget, "note": broker.ByAny}}
	for _, x := range []struct {
		typ       string
		initiator bool
		want      *broker.Error
	}{
		{"ask", true, nil},
		{"ask", false, broker.ErrInitiatorOnly},
		{"answer", true, broker.ErrTargetOnly},
		{"answer", false, nil},
		{"note", true, nil},
		{"note", false, nil},
		{"other", true, broker.ErrTypeNotInContract},
		{broker.TypeDefault, false, broker.ErrTypeNotInContract},
	} {
		is(t, x.typ, CheckDirection(c, x.initiator, x.typ), x.want)
	}
	is(t, "the built-in type in the built-in contract", CheckDirection(broker.DefaultContract(), false, broker.TypeDefault), nil)
}

func TestCheckLifetime(t *testing.T) {
	for _, c := range []struct {
		d    time.Duration
		want *broker.Error
	}{
		{0, nil},
		{time.Second, nil},
		{2147483647 * time.Second, nil},
		{Forever, nil},
		{time.Second - 1, broker.ErrLifetime},
		{-time.Second, broker.ErrLifetime},
		{2147483647*time.Second + 1, broker.ErrLifetime},
	} {
		is(t, c.d.String(), CheckLifetime(c.d), c.want)
	}
}

func TestCheckEndingCountsCharacters(t *testing.T) {
	is(t, "3,000 characters", CheckEnding(Ending{Code: 1, Text: strings.Repeat("ü", MaxErrorText)}), nil)
	is(t, "3,001 characters", CheckEnding(Ending{Code: 1, Text: strings.Repeat("ü", MaxErrorText+1)}), broker.ErrErrorTextLong)
}
