//go:build compat

package compat

import (
	"strconv"
	"strings"
	"testing"
)

// The first release checks no format, so it could write to a namespace that a later one had opened.

func TestAMessageOfTheFirstReleaseAfterADelayedOne(t *testing.T) {
	onlyWith(t, first)
	old, now := pair(t, first)
	between := old.as(ninth)
	between.apply(definitions)
	between.run("send q --body later --delay 1h")
	old.run("send q --body old --prop k=v")
	now.migrate()
	now.want("receive q", "body", "old")
	now.want("peek q", "body", "later")
	now.run("audit")
}

func TestDefinitionsOfTheFirstReleaseAfterLaterOnes(t *testing.T) {
	onlyWith(t, first)
	old, now := pair(t, first)
	for i, c := range []cli{old, old.as(ninth), old} {
		level := strconv.Itoa(i + 1)
		c.apply(strings.NewReplacer("level: 9", "level: "+level, "name: q,", "name: q, max_delivery_count: "+level+",").Replace(definitions))
	}
	now.migrate()
	now.want("queue show q", "max_delivery_count", "3")
	now.want("dialog begin --from Home --to Work --contract Urgent", "priority", "3")
	now.run("audit")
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
	now.migrate()
	for want := range 7 {
		now.want("dialog receive home --handle "+two, "message_sequence_number", strconv.Itoa(want))
	}
	now.want("queue show home", "counts.ready", "6")
	now.run("audit")
}
