package model_test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestParseRate(t *testing.T) {
	for text, want := range map[string]struct {
		canonical string
		burst     int
	}{
		"50/s": {"50/s", 5}, "100/m": {"100/m", 1}, "1000/h": {"1000/h", 1}, "5/10s": {"5/10s", 1}, " 7 / 1s ": {"7/s", 1}, "3/d": {"3/24h", 1},
		"1000/ms": {"1000/ms", 100_000}, "1000000/s": {"1000000/s", 100_000}, "9/90s": {"9/1m30s", 1}, "2/1.5s": {"2/1.5s", 1},
		"50/sec": {"50/s", 5}, "100/min": {"100/m", 1}, "100/minute": {"100/m", 1}, "9/hour": {"9/h", 1}, "3/day": {"3/24h", 1}, "3/1d": {"3/24h", 1},
	} {
		r, err := model.ParseRate(text)
		if err != nil || r.String() != want.canonical || r.DefaultBurst() != want.burst {
			t.Errorf("ParseRate(%q) = %q with burst %d, %v; want %v", text, r, r.DefaultBurst(), err, want)
		}
	}
	for text, want := range map[string]string{
		"": "such as 50/s", "50": "such as 50/s", "50/": "such as 50/s", "0.5/s": "whole number", "-1/s": "whole number", "5/week": "such as",
		"0/s": "1 to 1000000", "1000001/h": "1 to 1000000", "99999999999999999999/s": "1 to 1000000",
		"5/0s": "1ms to 24h", "5/-1s": "1ms to 24h", "5/25h": "1ms to 24h", "1/1500us": "whole milliseconds", "1001/ms": "1000000/s",
	} {
		if _, err := model.ParseRate(text); !errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("ParseRate(%q): %v; want ErrInvalid with %q", text, err, want)
		}
	}
}

func FuzzParseRate(f *testing.F) {
	for _, seed := range []string{"50/s", "5/10s", "1000/ms", "1/24h", "3/1h0m1s", "0/s", "/", "1/µs"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		r, err := model.ParseRate(text)
		if err != nil {
			return
		}
		if again, err := model.ParseRate(r.String()); err != nil || again != r {
			t.Fatalf("%q prints as %q, which reads as %v, %v", text, r, again, err)
		}
		q := broker.DefaultQueue("q", false)
		q.RateLimit = broker.RateLimit{Rate: r, Burst: r.DefaultBurst()}
		if err := model.CheckQueueSettings(&q); err != nil {
			t.Fatalf("%q: %v", text, err)
		}
	})
}

func TestFlowControlSettingsAreChecked(t *testing.T) {
	type settings = broker.QueueSettings
	rate := broker.Rate{Count: 5, Per: time.Second}
	queue, topic, subscription := broker.DefaultQueue("q", false), broker.DefaultTopic("t"), broker.DefaultSubscription("t", "s")
	for _, c := range []struct {
		q      settings
		change func(*settings)
		want   string // "": accepted
	}{
		{subscription, func(q *settings) {
			q.RateLimit, q.Fairness = broker.RateLimit{Rate: rate, Burst: 1}, broker.Fairness{Key: "k", Rate: rate, Burst: 2}
		}, ""},
		{topic, func(q *settings) { q.Compression = "zstd" }, ""},
		{queue, func(q *settings) { q.RateLimit.Burst = 3 }, "rate_limit: burst needs a rate"},
		{queue, func(q *settings) { q.RateLimit.Rate = rate }, "burst must be 1 to"},
		{queue, func(q *settings) { q.RateLimit = broker.RateLimit{Rate: broker.Rate{Count: 5}, Burst: 1} }, "1ms to 24h"},
		{queue, func(q *settings) { q.Fairness.MaxConcurrency = 3 }, "key is missing"},
		{queue, func(q *settings) { q.Fairness.Key = "a\nb" }, "control characters"},
		{queue, func(q *settings) { q.Fairness = broker.Fairness{Key: "k", Burst: 3} }, "fairness: burst needs a rate"},
		{queue, func(q *settings) { q.Fairness = broker.Fairness{Key: "k", MaxConcurrency: -1} }, "max_concurrency must be"},
		{queue, func(q *settings) { q.Fairness.Key, q.PriorityAging = "k", time.Minute }, "priority_aging"},
		{queue, func(q *settings) { q.Fairness.Key, q.ForwardTo = "k", "next" }, `set it on "next"`},
		{subscription, func(q *settings) { q.RateLimit, q.ForwardTo = broker.RateLimit{Rate: rate, Burst: 1}, "next" }, `set it on "next"`},
		{topic, func(q *settings) { q.Fairness.Key = "k" }, "set it on the subscriptions"},
		{queue, func(q *settings) { q.Compression = "gzip" }, "unknown compression"},
		{subscription, func(q *settings) { q.Compression = "zstd" }, "set compression on its topic"},
	} {
		c.change(&c.q)
		err := model.CheckQueueSettings(&c.q)
		if (err == nil) != (c.want == "") || err != nil && (!errors.Is(err, broker.ErrInvalid) || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v; want %q", broker.Stated(c.q), err, c.want)
		}
	}
}

func TestUnusedFlowControlIsNotStored(t *testing.T) {
	stored, err := json.Marshal(broker.DefaultQueue("q", false))
	if err != nil {
		t.Fatal(err)
	}
	for _, field := range []string{"RateLimit", "Fairness", "Compression"} {
		if strings.Contains(string(stored), field) {
			t.Errorf("%s is in %s, which changes the hash of existing definitions", field, stored)
		}
	}
}
