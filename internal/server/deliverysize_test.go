package server

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/hidden/inclient"
)

const webhookToIn = "\nwebhooks: [{name: gh, provider: github, secret: 'env:S', queue: in}]"

// wantSizes compares the max_message_size of all queues and then all templates, in KiB and in the order of their names.
func (n *sharedNamespace) wantSizes(when, want string) {
	n.t.Helper()
	known, err := inclient.Store(n.client).Defined(n.t.Context())
	noError(n.t, err)
	var sizes []int
	for _, q := range known.Queues {
		sizes = append(sizes, q.MaxMessageSize>>10)
	}
	for _, template := range known.PluginTemplates {
		sizes = append(sizes, template.Queue.MaxMessageSize>>10)
	}
	if fmt.Sprint(sizes) != want {
		n.t.Errorf("%s: got %v KiB, want %s", when, sizes, want)
	}
}

func TestWhateverADeliveryReachesTakesIt(t *testing.T) {
	for definitions, want := range map[string]string{
		"queues: [{name: in}, {name: other}]":                                                     "[4160 256]",
		"queues: [{name: in, max_message_size: 256KiB}]":                                          "[256]",
		"queues: [{name: in, max_size: 1MiB}]":                                                    "[1024]",
		"queues: [{name: in, forward_to: on}, {name: on, forward_dead_letters_to: x}, {name: x}]": "[4160 4160 4160]",
		"queues: [{name: in, forward_to: on, max_message_size: 1MiB}, {name: on}]":                "[1024 1024]",
		"queues: [{name: in, forward_to: on}, {name: on, max_message_size: 1KiB}]":                "[4160 1]",
		"topics: [{name: in, subscriptions: [{name: a, forward_to: on}]}]\nqueues: [{name: on}]":  "[4160 4160 4160]",
		"topics: [{name: in, max_message_size: 256KiB, subscriptions: [{name: a}]}]":              "[256 256]",
		"topics: [{name: in, subscriptions: [{name: a}, {name: small, max_size: 1MiB}]}]":         "[1024 1024 1024]",
		"plugin_templates: [{name: 'i*'}, {name: 'other-*'}]":                                     "[4160 256]",
		"plugin_templates: [{name: 'i*', queue: {max_message_size: 256KiB}}]":                     "[256]",
	} {
		owner, hooks := "name: owner\n"+definitions, "name: hooks\nqueues: []"+webhookToIn
		for order, files := range map[string][]string{"one file": {owner + webhookToIn}, "webhook last": {owner, hooks}, "webhook first": {hooks, owner}} {
			t.Run(strings.ReplaceAll(definitions, "\n", " ")+", "+order, func(t *testing.T) {
				n := newSharedNamespace(t)
				for _, file := range files {
					n.apply(file)
				}
				n.wantSizes("at first", want)
				for _, file := range files {
					n.apply(file)
					n.wantSizes("after a repeat", want)
				}
			})
		}
	}
}

func TestTheSizeForDeliveriesFollowsItsFiles(t *testing.T) {
	n := newSharedNamespace(t)
	const owner, hooks = "name: shop\nqueues: [{name: in, max_delivery_count: 3%s}]", "name: hooks\nqueues: [{name: in}]"
	for i, step := range [][2]string{
		{fmt.Sprintf(owner, ""), "[256]"},
		{hooks + webhookToIn + "\nhost: {api: {max_body: 1KiB}}", "[256]"},
		{hooks + webhookToIn, "[4160]"},
		{fmt.Sprintf(owner, ", max_message_size: 256KiB"), "[256]"},
		{hooks + webhookToIn + "\nhost: {api: {max_body: 8MiB}}", "[256]"},
		{fmt.Sprintf(owner, ", max_size: 1MiB"), "[1024]"},
		{fmt.Sprintf(owner, ""), "[8256]"},
		{hooks, "[8256]"},
	} {
		n.apply(step[0])
		n.wantSizes(fmt.Sprint("after step ", i), step[1])
	}
}

func TestARemovedSubscriptionNoLongerCapsDeliveries(t *testing.T) {
	const owner, other = "name: shop\ntopics: [{name: in, subscriptions: [{name: a}]}]" + webhookToIn, "name: other\nqueues: [{name: x}]\n"
	for way, remove := range map[string]func(*sharedNamespace){
		"prune": func(n *sharedNamespace) { n.apply(other) },
		"delete": func(n *sharedNamespace) {
			noError(t, inclient.Store(n.client).DeleteQueue(t.Context(), "in/Subscriptions/small"))
		},
	} {
		t.Run(way, func(t *testing.T) {
			n := newSharedNamespace(t)
			n.apply(owner)
			n.apply(other + "topics: [{name: in, subscriptions: [{name: small, max_size: 1MiB}]}]")
			n.wantSizes("at first", "[1024 1024 1024 256]")
			remove(n)
			n.wantSizes("afterwards", "[4160 4160 256]")
		})
	}
}
