//go:build compat

package compat

import (
	"slices"
	"testing"
)

// markPartlyDeleted leaves a queue as a deletion does whose removal the catalog has lost.
func (c cli) markPartlyDeleted(queue string) {
	c.t.Helper()
	c.run("queue disable", queue)
	meta := c.queueKey(queue, ":meta")
	check(c.t, c.server.Client(c.t).HSet(c.t.Context(), meta, "removed", 1, "off", "1|operator|an unfinished deletion", "deleted_up_to", 0).Err())
}

// TestAPartlyDeletedQueueThatWasEnabled is for the releases before 0.8, which did not reject that.
func TestAPartlyDeletedQueueThatWasEnabled(t *testing.T) {
	eachOf(t, releases[:slices.Index(releases, eighth)], func(t *testing.T, release *build) {
		const queues = "queues: [{name: active}, {name: disabled}, {name: idle}]"
		old, now := pair(t, release)
		old.apply(queues)
		for _, queue := range []string{"active", "disabled", "idle"} {
			old.markPartlyDeleted(queue)
			old.run("queue enable", queue)
		}
		old.run("send active --body later")
		old.run("send disabled --body later")
		old.run("queue disable disabled")

		now.migrate()
		now.run("audit")
		now.apply(queues)
		now.run("queue enable disabled")
		now.want("receive active", "body", "later")
		now.want("receive disabled", "body", "later")
	})
}
