package main

import (
	"testing"

	"parley/broker"
)

func TestTruncatedOutputNeedsItsCause(t *testing.T) {
	for _, c := range []struct {
		reason, feature string
		quota           any
		isExplained     bool
	}{
		{reason: "quota", quota: 4776, isExplained: true},
		{reason: "quota", quota: roomyQuota},
		{reason: "quota", feature: "small-memory"},
		{reason: "memory", feature: "small-memory", isExplained: true},
		{reason: "memory", quota: 4776},
		{reason: "limit", feature: "small-memory", quota: 4776},
	} {
		jobs := &entity{name: "jobs", initial: map[string]any{"max_size": c.quota}}
		w := &world{plan: &plan{entities: []*entity{jobs}, has: map[string]bool{c.feature: true}}}
		err := w.checkKept("jobs", &broker.Job{Status: broker.JobCompleted}, []keptAttempt{{truncation: c.reason}}, nil)
		if (err == nil) != c.isExplained {
			t.Errorf("%+v: the checker answered %v", c, err)
		}
	}
}
