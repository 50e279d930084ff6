//go:build compat

package compat

import (
	"fmt"
	"strings"
	"testing"
)

// TestSendsThatWaitOutliveTheirHost upgrades and downgrades while a queue is held back.
func TestSendsThatWaitOutliveTheirHost(t *testing.T) {
	eachOf(t, since(ninth), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		const queues = "[{name: in, on_full_target: wait}, {name: out, max_size: 64KiB, max_message_size: 32KiB}]"
		config := strings.Replace(forwarding(t, release, ""), "[{name: in}, {name: out}]", queues, 1)
		config = strings.Replace(config, "queue: in}", "queue: in, max_queue_readers: 1}", 1)
		for _, hosts := range [][2]cli{{old, now}, {now, old}} {
			before, after := hosts[0], hosts[1]
			const count = 12
			bodyOf := func(i int) string { return fmt.Sprint(i, strings.Repeat(".", 20_000)) }
			stop := before.serve(config)
			for i := range count {
				before.run("send in --body", bodyOf(i))
			}
			before.await("queue show in", "held_back.reason", "full_target")
			stop()

			after.want("queue show in", "held_back.reason", "full_target")
			after.run("audit")
			stop = after.serve(config)
			for i := range count {
				if got := after.run("receive out --wait 2m").get("body"); got != bodyOf(i) {
					t.Fatalf("%s: message %d is %.8q", after.build.name, i, got)
				}
			}
			after.await("queue show in", "held_back.reason", "")
			stop()
			after.want("queue list", "counts.total", "0 0")
			after.run("audit")
		}
	})
}

// TestSendsThatWaitAtATopicOutliveADowngrade leaves a topic held back, with a reservation, to a release that knows neither.
func TestSendsThatWaitAtATopicOutliveADowngrade(t *testing.T) {
	eachOf(t, since(ninth), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		const queues = "[{name: in, on_full_target: wait}]\ntopics: [{name: out, max_message_size: 32KiB, subscriptions: [{name: slow, max_size: 64KiB}]}]"
		config := strings.Replace(forwarding(t, release, ""), "[{name: in}, {name: out}]", queues, 1)
		config = strings.Replace(config, "queue: in}", "queue: in, max_queue_readers: 1}", 1)
		const count = 12
		bodyOf := func(i int) string { return fmt.Sprint(i, strings.Repeat(".", 20_000)) }
		stop := now.serve(config)
		for i := range count {
			now.run("send in --body", bodyOf(i))
		}
		now.await("queue show in", "held_back.reason", "full_target")
		stop()

		old.run("audit")
		defer old.serve(config)()
		for i := range count {
			if got := old.run("receive out/Subscriptions/slow --wait 2m").get("body"); got != bodyOf(i) {
				t.Fatalf("message %d is %.8q", i, got)
			}
		}
		old.await("queue show in", "held_back.reason", "")
		old.run("audit")
	})
}
