package config

import (
	"fmt"
	"testing"
)

func TestAWebhooksTargetTakesWhatTheAPITakes(t *testing.T) {
	t.Parallel()
	const webhook = "\nwebhooks: [{name: gh, provider: github, secret: 'env:S', queue: in}]"
	for text, wantKiB := range map[string]string{
		"queues: [{name: in}, {name: other}]":                                             "[4160 256]",
		"queues: [{name: in, max_message_size: 256KiB}]":                                  "[256]",
		"queues: [{name: in, max_size: 1MiB}]":                                            "[1024]",
		"queues: [{name: in}]\nhost: {api: {max_body: 8MiB}}":                             "[8256]",
		"queues: [{name: in}]\nhost: {api: {max_body: 1KiB}}":                             "[256]",
		"topics: [{name: in, subscriptions: [{name: a}]}]":                                "[4160 4160]",
		"topics: [{name: in, max_message_size: 1KiB, subscriptions: [{name: a}]}]":        "[1 1]",
		"topics: [{name: in, subscriptions: [{name: a}, {name: small, max_size: 1MiB}]}]": "[1024 1024 1024]",
	} {
		for name, parse := range map[string]func(string, []byte) (*File, error){"a file": Parse, "a remote document": ParseEntities} {
			f, err := parse("f.yaml", []byte(text+webhook))
			if err != nil {
				t.Fatal(err)
			}
			defined, err := f.Definitions(nil)
			var sizes []int
			for _, q := range defined.Queues {
				sizes = append(sizes, q.MaxMessageSize>>10)
			}
			if err != nil || fmt.Sprint(sizes) != wantKiB {
				t.Errorf("%s with %s: got %v KiB, %v; want %s", name, text, sizes, err, wantKiB)
			}
		}
	}
}
