package config_test

import (
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/config"
)

func TestFlowControlKeys(t *testing.T) {
	f, err := config.Parse("f.yaml", []byte(`
queues:
  - name: q
    rate_limit: {rate: 50/s}
    fairness: {key: tenant, max_concurrency: 5, rate: 10/s, burst: 2}
    compression: zstd
topics:
  - name: t
    compression: zstd
    subscriptions: [{name: s, compression: none, rate_limit: {rate: 5/10s, burst: 10}}]
`))
	if err != nil {
		t.Fatal(err)
	}
	d, err := f.Definitions(nil)
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{
		"rate_limit.rate 50/s, rate_limit.burst 5, fairness.key tenant, fairness.max_concurrency 5, fairness.rate 10/s, fairness.burst 2, compression zstd",
		"compression zstd, topic on",
		"rate_limit.rate 5/10s, rate_limit.burst 10, dead_",
	} {
		if got := broker.Stated(d.Queues[i]); !strings.HasPrefix(got, want) {
			t.Errorf("%s has %s; want %s", d.Queues[i].Name, got, want)
		}
	}
}

func TestWrongFlowControlNamesItsLine(t *testing.T) {
	const queue, topic = "queues:\n  - name: q\n    ", "topics:\n  - name: t\n    "
	for text, want := range map[string]string{
		queue + "rate_limit:\n      rate: 50":                   `f.yaml:4: rate "50": write a whole number`,
		queue + "rate_limit: {rate: 0/s}":                       `f.yaml:3: rate "0/s": the count must be`,
		queue + "rate_limit: {rate: [1]}":                       "f.yaml:3: rate must be a rate such as 50/s",
		queue + "rate_limit: {burst: 3}":                        `f.yaml:3: queue "q": rate_limit: burst needs a rate`,
		queue + "rate_limit: {rate: 1/s, burst: 0}":             `f.yaml:3: queue "q": rate_limit: burst must be 1 to`,
		queue + "fairness: {max_concurrency: 2}":                `f.yaml:3: queue "q": fairness: key is missing`,
		queue + "priority_aging: 1m\n    fairness: {key: k}":    `f.yaml:4: queue "q": fairness: it cannot be combined with priority_aging`,
		queue + "forward_to: r\n    rate_limit: {rate: 1/s}":    `f.yaml:4: queue "q": rate_limit applies to deliveries`,
		queue + "rate_limit: 50/s":                              `f.yaml:3: rate_limit must be a mapping such as {rate: 50/s}, got "50/s"`,
		queue + "fairness: tenant":                              `f.yaml:3: fairness must be a mapping such as {key: tenant}, got "tenant"`,
		queue + "rate: 5/s":                                     `f.yaml:3: unknown key "rate"; it belongs in rate_limit or fairness`,
		queue + "compression: gzip":                             "f.yaml:3: compression must be",
		topic + "compression: on":                               "f.yaml:3: compression must be",
		topic + "fairness: {key: k}":                            `f.yaml:3: unknown key "fairness"; it belongs in an entry of subscriptions`,
		topic + "rate_limit: {rate: 1/s}":                       `f.yaml:3: unknown key "rate_limit"; it belongs in an entry of subscriptions`,
		topic + "subscriptions: [{name: s, compression: zstd}]": "set compression on its topic",
	} {
		if _, err := config.Parse("f.yaml", []byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngot %v\nwant %s", text, err, want)
		}
	}
}
