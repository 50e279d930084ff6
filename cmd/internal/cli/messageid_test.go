package cli

import (
	"strings"
	"testing"
)

func TestCommandsCheckTheIDOfASequenceNumber(t *testing.T) {
	t.Parallel()
	h := newRemoteHost(t)
	for _, setup := range []string{
		"send plain --id m1 --body x", "receive plain --settle defer", "send plain --id m2 --body x --delay 1h",
		"send plain --id m3 --body x", "send plain --id m4 --body x", "message dead-letter plain 4 --id m4",
	} {
		h.must(strings.Fields(setup)...)
	}
	rejects := func(r result, command string) {
		if r.code == 0 || !strings.Contains(r.out+r.err, "belongs to another message") {
			t.Errorf("parley %s: %+v", command, r)
		}
	}
	for _, command := range []string{
		"receive plain --seq 1", "message cancel plain 2", "message show plain 3", "message delete plain 3 --yes", "message dead-letter plain 3",
	} {
		rejects(h.run(strings.Fields(command+" --id lost")...), command)
	}
	for _, command := range []string{
		"message edit plain 3 --body y", "deadletter show plain 4", "deadletter edit plain 4 --body y", "deadletter resubmit plain 4",
		"plugin replay shop --deadletter plain 4",
	} {
		rejects(h.run(strings.Fields(command+" --id lost")...), command)
		rejects(h.remotely(strings.Fields(command+" --id lost")...), command+" --remote")
	}
	h.fails(2, "deadletter resubmit plain --all --yes --id m4", "for each sequence number")
	h.must("message", "cancel", "plain", "2", "--id", "m2")
	if r := h.remotely("deadletter", "resubmit", "plain", "4", "--id", "m4"); r.code != 0 {
		t.Errorf("the right id was rejected: %+v", r)
	}
}
