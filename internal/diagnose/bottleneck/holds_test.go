package bottleneck

import (
	"strings"
	"testing"

	"parley/broker"
)

func TestAHoldNamesTheQueueThatNeedsRoom(t *testing.T) {
	t.Parallel()
	heldFor := func(q broker.QueueSettings, target string) broker.QueueInfo {
		return broker.QueueInfo{QueueSettings: q, Counts: broker.Counts{Transmission: 1}, Holds: []broker.Hold{{Reason: FullTarget, Target: target}}}
	}
	sender, forward := heldFor(broker.DefaultQueue("in", false), "old"), broker.DefaultQueue("old", false)
	forward.ForwardTo = "news"
	relays := []broker.QueueInfo{heldFor(forward, "news"), heldFor(broker.DefaultTopic("news"), "slow")}
	for _, c := range []struct {
		others         []broker.QueueInfo
		target, detail string
	}{
		{nil, "old", "room in old; have old consumed faster"},
		{[]broker.QueueInfo{{QueueSettings: forward}}, "old", "until old has passed on what it holds"},
		{relays, "slow", "room in slow, behind old; have slow consumed faster"},
		{append(relays, heldFor(broker.DefaultQueue("slow", false), "in")), "old", "in → old → news → slow → in; raise the max_size of one"},
	} {
		all, found := append([]broker.QueueInfo{sender}, c.others...), lackOfRoom(&sender)
		found.Follow(all, Cycles(all)["in"])
		if found.Target != c.target || !strings.Contains(found.Detail, c.detail) {
			t.Errorf("got %+v, want %s and %q", found, c.target, c.detail)
		}
	}
}
