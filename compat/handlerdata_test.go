//go:build compat

package compat

import (
	"fmt"
	"slices"
	"strings"
)

func sendsThatWait(w cli) func(cli) {
	return heldBack(w, "[{name: in, on_full_target: wait}, {name: out, max_size: 64KiB, max_message_size: 32KiB}]", "out")
}

// sendsThatWaitAtATopic leaves a reservation too.
func sendsThatWaitAtATopic(w cli) func(cli) {
	const entities = "[{name: in, on_full_target: wait}]\ntopics: [{name: out, max_message_size: 32KiB, subscriptions: [{name: slow, max_size: 64KiB}]}]"
	return heldBack(w, entities, "out/Subscriptions/slow")
}

// heldBack stops a host while the queue in is held back by the queue full.
func heldBack(w cli, entities, full string) func(cli) {
	const count = 8
	config := strings.NewReplacer("[{name: in}, {name: out}]", entities, "queue: in}", "queue: in, max_queue_readers: 1}").Replace(forwarding(w.t, w.build, ""))
	bodyOf := func(i int) string { return fmt.Sprint(i, strings.Repeat(".", 20_000)) }
	stop := w.serve(config)
	for i := range count {
		w.run("send in --body", bodyOf(i))
	}
	w.await("queue show in", "held_back.reason", "full_target")
	stop()
	return func(r cli) {
		r.want("queue show in", "held_back.reason", "full_target")
		defer r.serve(config)()
		for i := range count {
			if got := r.run("receive --wait 2m", full).get("body"); got != bodyOf(i) {
				r.t.Fatalf("message %d is %.8q", i, got)
			}
		}
		r.await("queue show in", "held_back.reason", "")
		r.want("queue show in", "counts.total", "0")
		r.want("queue show "+full, "counts.total", "0")
	}
}

// batches leaves the messages of a failed batch, which must return alone, and others that no handler has seen.
func batches(w cli) func(cli) {
	module := need(w.t, w.build.batchPlugin)
	config := func(outage string) string {
		return fmt.Sprintf(`host: {cache: %q}
queues: [{name: in, max_delivery_count: 1000, retry: {initial: 300ms, max: 300ms}}, {name: out}]
plugins: [{name: batch, source: %q, queue: in, top: 10, batch_wait: 0s, max_queue_readers: 1, config: {outage: %q}}]`, w.build.codeCache(w.t), module, outage)
	}
	w.apply(config("yes"))
	w.run("send in --body failed --count 3")
	stop := w.serve(config("yes"))
	eventually(w.t, "the batch to fail", func() bool {
		counts := strings.Fields(w.run("peek in").get("delivery_count"))
		return len(counts) == 3 && !slices.Contains(counts, "0")
	})
	stop()
	w.run("send in --body unseen --count 4")
	return func(r cli) {
		defer r.serve(config(""))()
		r.await("queue show in", "counts.total", "0")
		got := r.run("receive out --max 99").get("body")
		if strings.Count(got, "failed/1") != 3 || strings.Count(got, "unseen/") != 4 || strings.Count(got, "unseen/1") == 4 || len(strings.Fields(got)) != 7 {
			r.t.Errorf("the bodies and the sizes of their units are %q", got)
		}
	}
}
