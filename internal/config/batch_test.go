package config

import (
	"strings"
	"testing"
)

func TestBatchWaitIsRejectedWhereItCannotWork(t *testing.T) {
	const plugin = "plugins: [{name: p, queue: q, source: p, "
	for text, want := range map[string]string{
		plugin + "top: 2, batch_wait: 0s}]":                                                    "",
		plugin + "top: 1000, batch_wait: 5m}]":                                                 "",
		plugin + "batch_wait: 1s}]":                                                            "f.yaml:1: with batch_wait, top is the size",
		plugin + "top: 1001, batch_wait: 1s}]":                                                 "2 to 1000, got 1001",
		plugin + "top: 2, batch_wait: 6m}]":                                                    "0s to 5m",
		plugin + "top: 2, batch_wait: 50}]":                                                    "batch_wait",
		plugin + "batch_wait: 1s}]\nqueues: [{name: q, jobs: {}}]":                             "job queue",
		plugin + "top: 2, batch_wait: 1s}]\nqueues: [{name: q, fairness: {key: t}}]":           "fairness",
		"plugins: [{name: p, queue: q/$DeadLetterQueue, top: 2, batch_wait: 1s}]":              "forever",
		"plugins: [{name: p, queue: q, batch_wait: 1s, push: {url: 'https://a.test'}}]":        "push plugin",
		"plugin_templates: [{name: t-*, top: 2, batch_wait: 1s}]":                              "",
		"plugin_templates: [{name: t-*, top: 2, batch_wait: 1s, queue: {fairness: {key: t}}}]": "fairness",
		"topics: [{name: t, subscriptions: [{name: s, fairness: {key: t}}]}]\nplugins: [{name: p, queue: t/Subscriptions/s, top: 2, batch_wait: 1s}]": "fairness",
	} {
		if _, err := Parse("f.yaml", []byte(text)); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", text, err, want)
		}
	}
}
