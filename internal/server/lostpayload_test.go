package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/testkit/redistest"
)

// largeForAPayload returns a module with a custom section, since a small one is stored without a payload.
func largeForAPayload(version string) string {
	return module(version) + "\x00\x80\x20" + strings.Repeat("\x00", 4<<10)
}

func TestAHostStoresLostModulesAgain(t *testing.T) {
	t.Parallel()
	yaml := fmt.Sprintf(`{host: {cache: '%s'}, plugin_templates: [{name: "t-*"}]}`, t.TempDir())
	x := newTemplateRig(t, yaml)
	x.deploy("t-a", largeForAPayload("1"))
	x.deploy("t-a", largeForAPayload("2"))
	x.stop()
	rdb := x.redis.Client(t)
	x.must(rdb.Del(t.Context(), rdb.Keys(t.Context(), "*:payload").Val()...).Err())
	lost := func() int {
		report, err := x.admin.Audit(t.Context())
		x.must(err)
		return len(report.Differences)
	}
	if n := lost(); n != 2 {
		t.Fatalf("the audit finds %d lost modules", n)
	}
	x.addHost("b", yaml)
	redistest.Eventually(t, "both versions to be stored again", func() bool { return lost() == 0 })
	if stored, err := x.admin.PluginModule(t.Context(), "t-a", ""); err != nil || string(stored.Code) != largeForAPayload("2") {
		t.Errorf("another module, or %v", err)
	}
}

// On a Cluster, one node can lose a module's payload while another keeps its pointer.
func TestAfterTheLossOfAPayloadWorkWaitsForThatVersion(t *testing.T) {
	t.Parallel()
	const yaml = `{host: {cache: '%s'}, plugin_templates: [{name: "t-*"}]}`
	x := newTemplateRig(t, fmt.Sprintf(yaml, t.TempDir()))
	rdb := x.redis.Client(t)
	x.deploy("t-a", largeForAPayload("1"))
	ofFirst := rdb.Keys(t.Context(), "*:payload").Val()
	x.deploy("t-a", largeForAPayload("2"))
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
	x.deploy("t-a", largeForAPayload("2"))
	x.awaitDrained("t-a")
}
