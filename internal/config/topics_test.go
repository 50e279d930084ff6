package config

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
)

// rule is a file whose line 7 has what is said of the rule r.
func rule(text string) string {
	return "topics:\n  - name: a\n    subscriptions:\n      - name: b\n        rules:\n          - {name: r,\n             " + text + "}\n"
}

// TestTopicsOfAFile: a subscription has the settings of a queue, its own rules, and values of the types that they look like.
func TestTopicsOfAFile(t *testing.T) {
	f, err := Parse("t.yaml", []byte(`
topics:
  - name: news
    max_message_size: 1MiB
    unrouted: rest
    subscriptions:
      - {name: all, max_delivery_count: 3}
      - {name: none, rules: []}
      - {name: rest}
      - name: some
        dead_lettering_on_filter_errors: off
        rules:
          - {name: a, correlation: {n: 5, text: "5", f: 1.5, b: true, t: 2026-11-30T00:00:00Z, sys.Label: x}}
plugins:
  - {name: p, source: p, queue: news/subscriptions/all}
  - {name: q, source: p, queue: news/subscriptions/all/$deadletterqueue}
`))
	if err != nil {
		t.Fatal(err)
	}
	defs, err := f.Definitions(nil)
	if err != nil {
		t.Fatal(err)
	}
	topic := broker.DefaultTopic("news")
	topic.Topic.Unrouted = "rest"
	want := []broker.QueueSettings{topic}
	for _, name := range []string{"all", "none", "rest", "some"} {
		want = append(want, broker.DefaultSubscription("news", name))
	}
	for i := range want {
		want[i].MaxMessageSize = 1 << 20
	}
	want[1].MaxDelivery = 3
	want[2].Subscription.Rules, want[3].Subscription.Rules = []broker.Rule{}, []broker.Rule{}
	want[4].Subscription = &broker.Subscription{DropFailures: true, Rules: []broker.Rule{{Name: "a", Correlation: []broker.RuleProperty{
		{Name: "b", Value: "true", Type: broker.PropertyBoolean},
		{Name: "f", Value: "1.5", Type: broker.PropertyFloat},
		{Name: "n", Value: "5", Type: broker.PropertyInteger},
		{Name: "sys.Label", Value: "x"},
		{Name: "t", Value: "2026-11-30T00:00:00Z", Type: broker.PropertyTime},
		{Name: "text", Value: "5"},
	}}}}
	if diff := cmp.Diff(want, defs.Queues); diff != "" {
		t.Errorf("the definitions differ (-want +got):\n%s", diff)
	}
	for i, want := range []string{"news/Subscriptions/all", "news/Subscriptions/all/$DeadLetterQueue"} {
		if got := f.Plugins[i].Queue; got != want {
			t.Errorf("a plugin reads from %s, want %s", got, want)
		}
	}
}
