package model

import (
	"math"
	"testing"
	"time"

	"parley/broker"
)

func TestExpiry(t *testing.T) {
	at, never := time.UnixMilli(1000), time.Time{}
	for _, c := range []struct {
		what  string
		own   time.Time
		queue time.Duration
		want  time.Time
	}{
		{"neither", never, 0, never},
		{"its own", at.Add(time.Second), 0, at.Add(time.Second)},
		{"the queue's", never, time.Minute, at.Add(time.Minute)},
		{"its own is shorter", at.Add(time.Second), time.Minute, at.Add(time.Second)},
		{"the queue's is shorter", at.Add(time.Hour), time.Minute, at.Add(time.Minute)},
	} {
		if got := Expiry(at, c.own, c.queue); !got.Equal(c.want) {
			t.Errorf("%s: got %v, want %v", c.what, got, c.want)
		}
	}
}

func TestRetryPause(t *testing.T) {
	doubling := broker.Retry{Initial: time.Second, Max: time.Minute, Multiplier: 2}
	for _, c := range []struct {
		what       string
		deliveries int
		r          broker.Retry
		random     float64
		want       time.Duration
	}{
		{"the first", 1, doubling, 0, time.Second},
		{"the third", 3, doubling, 0, 4 * time.Second},
		{"the seventh would be 64 s", 7, doubling, 0, time.Minute},
		{"the millionth is as long", 1_000_000, doubling, 0, time.Minute},
		{"no initial, no pause", 3, broker.Retry{Max: time.Minute, Multiplier: 2}, 0, 0},
		{"the greatest pause below the first", 1, broker.Retry{Initial: time.Second, Max: 500 * time.Millisecond, Multiplier: 2}, 0, 500 * time.Millisecond},
		{"no greatest pause", 11, broker.Retry{Initial: time.Second, Multiplier: 2}, 0, 1024 * time.Second},
		{"no greatest pause, and a thousand failures", 1000, broker.Retry{Initial: time.Second, Multiplier: 2}, 0, MaxLifetime},
		{"always the same", 9, broker.Retry{Initial: 3 * time.Second, Max: time.Minute, Multiplier: 1}, 0, 3 * time.Second},
		{"half of the jitter", 1, broker.Retry{Initial: time.Second, Max: time.Minute, Multiplier: 2, Jitter: 0.5}, 0.5, 750 * time.Millisecond},
		{"all of the jitter", 1, broker.Retry{Initial: time.Second, Max: time.Minute, Multiplier: 2, Jitter: 1}, 1, 0},
		{"whole milliseconds, rounded down", 2, broker.Retry{Initial: 5 * time.Millisecond, Max: time.Minute, Multiplier: 1.5}, 0, 7 * time.Millisecond},
	} {
		if got := RetryPause(c.deliveries, c.r, c.random); got != c.want {
			t.Errorf("%s: got %v, want %v", c.what, got, c.want)
		}
	}
}

func TestAskedPause(t *testing.T) {
	for _, c := range []struct{ asked, most, want time.Duration }{
		{0, 0, 0},
		{time.Hour, time.Minute, time.Hour},
		{25 * time.Hour, time.Minute, 24 * time.Hour},
		{25 * time.Hour, 48 * time.Hour, 25 * time.Hour},
		{math.MaxInt64, 48 * time.Hour, 48 * time.Hour},
	} {
		if got := AskedPause(c.asked, broker.Retry{Max: c.most}); got != c.want {
			t.Errorf("asked for %v, the queue's greatest pause is %v: got %v, want %v", c.asked, c.most, got, c.want)
		}
	}
}

func TestTheErrorTextOfEndHasItsLimits(t *testing.T) {
	for _, c := range []struct {
		what string
		e    Ending
		want *broker.Error
	}{
		{"plain", Ending{}, nil},
		{"with error", Ending{Code: 1, Text: "no"}, nil},
		{"without a code", Ending{Text: "no"}, broker.ErrErrorCode},
		{"with a code of the broker", Ending{Code: -8, Text: "no"}, broker.ErrErrorCode},
		{"with a code above 32 bits", Ending{Code: 1 << 31, Text: "no"}, broker.ErrErrorCode},
		{"without a text", Ending{Code: 127}, broker.ErrErrorText},
	} {
		is(t, c.what, CheckEnding(c.e), c.want)
	}
}

// TestAutoEndOfSingleDeadLetters: what a handler dead-letters it has not handled, so it ends no conversation.
func TestAutoEndOfSingleDeadLetters(t *testing.T) {
	unit := &Unit{AutoEnd: true, Messages: []broker.Message{
		{Kind: broker.KindApp, Conversation: "a"},
		{Kind: broker.KindEndDialog, Conversation: "a"},
		{Kind: broker.KindError, Conversation: "b"},
	}}
	s := Settlement{Unit: unit, Effects: []Effect{{Kind: EffectDeadLetter, Index: 1}, {Kind: EffectDeadLetter, Index: 0}}}
	AutoEnd(&s)
	if n := len(s.Effects); n != 3 || s.Effects[2].Kind != EffectEnd || s.Effects[2].Conversation != "b" {
		t.Errorf("got %+v", s.Effects)
	}
	for _, c := range []struct {
		s    Settlement
		want bool
	}{
		{s, true},
		{Settlement{Verdict: VerdictDeadLetter}, true},
		{Settlement{Verdict: VerdictRollback, Effects: s.Effects}, false},
		{Settlement{Effects: []Effect{{Kind: EffectSend}}}, false},
	} {
		if got := Buries(&c.s); got != c.want {
			t.Errorf("%+v buries: %v, want %v", c.s, got, c.want)
		}
	}
}
