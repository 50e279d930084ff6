package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/testkit/redistest"
)

// On a Cluster, one node can lose a module's payload while another keeps its pointer.
func TestAfterTheLossOfAPayloadWorkWaitsForThatVersion(t *testing.T) {
	t.Parallel()
	const yaml = `{host: {cache: '%s'}, plugin_templates: [{name: "t-*"}]}`
	large := func(version string) string { return module(version) + "\x00\x80\x20" + strings.Repeat("\x00", 4<<10) } // a custom section
	x := newTemplateRig(t, fmt.Sprintf(yaml, t.TempDir()))
	rdb := x.redis.Client(t)
	x.deploy("t-a", large("1"))
	ofFirst := rdb.Keys(t.Context(), "*:payload").Val()
	x.deploy("t-a", large("2"))
	x.stop()
	ofSecond := slices.DeleteFunc(rdb.Keys(t.Context(), "*:payload").Val(), func(key string) bool { return key == ofFirst[0] })
	x.must(rdb.Del(t.Context(), ofSecond...).Err())

	x.addHost("b", fmt.Sprintf(yaml, t.TempDir()))
	x.send("t-a", broker.Outgoing{})
	redistest.Eventually(t, "the incident", func() bool {
		q, err := x.admin.Queue(t.Context(), "t-a")
		return err == nil && strings.Contains(fmt.Sprint(q.Incidents), "the node with its content has lost that")
	})
	if counts := x.info("t-a").Counts; counts.Ready != 1 {
		t.Errorf("the message does not wait: %+v", counts)
	}
	x.deploy("t-a", large("2"))
	x.awaitDrained("t-a")
}
