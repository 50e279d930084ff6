//go:build compat

package compat

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

// TestRollingUpgrade replaces a host while both builds send, and goes back. Every message arrives once and in order.
func TestRollingUpgrade(t *testing.T) {
	eachRelease(t, func(t *testing.T, release *build) {
		const batch = 100
		old, now := pair(t, release)
		config := forwarding(t, release, "lease: 1m")
		var sent []string
		send := func() {
			for _, queue := range []string{"in", "out"} { // takes a sequence number that no stream entry gets
				now.run("send --body later --delay 1h", queue)
			}
			for _, sender := range []cli{old, now} {
				body := strconv.Itoa(len(sent))
				sender.run(fmt.Sprintf("send in --session s --count %d --body %s", batch, body))
				sent = append(sent, strings.Fields(strings.Repeat(body+" ", batch))...)
			}
		}
		stop := old.serve(config)
		for _, next := range []cli{now, old, now} {
			send()
			stopNext := next.serve(config)
			send()
			stop()
			stop = stopNext
		}
		now.await("queue show out", "counts.ready", strconv.Itoa(len(sent)))
		stop()
		now.want("receive out --session s --max 9999", "body", strings.Join(sent, " "))
		now.want("queue list", "counts.dead_letter", "0 0")
		now.run("audit")
	})
}

func TestOldSenderAfterDelayedMessage(t *testing.T) {
	eachRelease(t, func(t *testing.T, release *build) {
		old, now := pair(t, release)
		defer now.serve(forwarding(t, release, ""))()
		now.run("send in --body later --delay 1h")
		old.run("send in --body old --prop k=v")
		old.want("receive out --wait 20s", "body", "old") // no client of the current build has connected since
		now.want("queue show in", "bytes", "0")
		now.run("audit")
	})
}

func TestOldApplyAfterNewApply(t *testing.T) {
	eachRelease(t, func(t *testing.T, release *build) {
		old, now := pair(t, release)
		for i, c := range []cli{old, now, old} {
			level := strconv.Itoa(i + 1)
			c.apply(strings.NewReplacer("level: 9", "level: "+level, "name: q,", "name: q, max_delivery_count: "+level+",").Replace(definitions))
			now.want("queue show q", "max_delivery_count", level)
			now.want("dialog begin --from Home --to Work --contract Urgent", "priority", level)
		}
		now.run("audit")
	})
}

func TestFormatGate(t *testing.T) {
	eachRelease(t, func(t *testing.T, release *build) {
		const gated = "queues: [{name: strict, validate_messages: on}]"
		old, now := pair(t, release)
		stop := old.serve(forwarding(t, release, ""))
		if release.format >= 2 {
			defer stop()
			now.apply(gated)
			old.run("send strict --body x")
			now.want("queue show strict", "counts.total", "1")
			return
		}
		now.wantFailure("live hosts do not support", "apply -f", now.file(gated))
		old.run("send in --body x")
		stop()
		if plan := now.apply(gated).get("detail"); !strings.Contains(plan, "format 1 → 2") {
			t.Errorf("the plan does not announce the format: %s", plan)
		}
		rejection := "OtherFormat"
		if release == first {
			rejection = "not an integer"
		}
		old.wantFailure(rejection, "send strict --body x")
		now.want("queue show strict", "counts.total", "0")
	})
}

func TestUnsafeMixIsRejected(t *testing.T) {
	onlyWith(t, first)
	old, now := pair(t, first)
	stop := old.serve(forwarding(t, first, ""))
	now.wantFailure("Stop these hosts", "apply -f", now.file("topics: [{name: news}]"))
	old.apply(definitions)
	now.wantFailure("Stop these hosts", "send q --body x")
	stop()
	now.run("send q --body x")
}

// TestGroupBacklogOfBothReleases has a backlog that takes several steps to migrate, and a later message that the second release has
// already filed in the new place.
func TestGroupBacklogOfBothReleases(t *testing.T) {
	onlyWith(t, first)
	old, now := pair(t, first)
	between := old.as(second)
	old.apply(definitions)
	one, farOne := old.converse("")
	two, farTwo := old.converse("--group " + one)
	large := old.file(strings.Repeat("x", 250_000))
	for range 6 {
		old.run("dialog send --body-file", large, farOne)
		old.run("dialog send --body-file", large, farTwo)
	}
	old.run("dialog receive home --handle " + one + " --rollback")
	between.run("dialog send --body last", farTwo)
	between.run("dialog receive home --handle " + two + " --rollback")
	for want := range 7 {
		now.want("dialog receive home --handle "+two, "message_sequence_number", strconv.Itoa(want))
	}
	now.want("queue show home", "counts.ready", "6")
	now.run("audit")
}
