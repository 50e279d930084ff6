package drills

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// Sends to news are delayed, so they stay at the topic. Those to expiring become its dead letters.
const hiddenConfig = `queues:
  - {name: done}
  - {name: results}
  - {name: expiring, default_message_time_to_live: 1ms, dead_lettering_on_message_expiration: on}
topics: [{name: news, subscriptions: [{name: all}]}]
plugin_templates:
  - {name: "t-*", secret_key: "file:KEY_FILE", capabilities: ["queue:done", "queue:results", "queue:expiring", "topic:news"]}`

func TestALargeSenderHiddenAmongSmallOnes(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	for place, target := range map[string]string{"queue": "results", "topic": "news", "dead-letter queue": "expiring"} {
		t.Run(place, func(t *testing.T) { drillHidden(t, target) })
	}
}

func drillHidden(t *testing.T, target string) {
	const smallAttempts, sendsOfEach = 200, 100
	key, server := filepath.Join(t.TempDir(), "key"), redistest.Start(t)
	if err := os.WriteFile(key, []byte(rand.Text()+rand.Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	config := strings.ReplaceAll(hiddenConfig, "KEY_FILE", key)
	n := &neighbourhood{prefix: "t-", site: newSite(t, &drill{config: config, otherRedis: server.URL()}, newTools(t, "testdata/careless"))}
	n.serve(config)
	for name, habit := range map[string]string{"t-good": "good", "t-small": "sprinkles " + target, "t-large": "lumps " + target} {
		n.setHabit(name, habit)
		n.withRedis("plugin deploy " + name + " --wait 5m --file " + n.module)
	}
	n.ok(server.Client(t).ConfigSet(t.Context(), "maxmemory", "64mb").Err())
	n.send("t-small", smallAttempts, broker.Outgoing{})
	n.awaitIdle("t-small")

	fullest := n.watchMemory()
	n.startSenders(nil)
	n.send("t-large", 1, broker.Outgoing{})
	var text string
	if !n.await(noticeTimeout, pageInterval, func() bool {
		text = strings.Join(strings.Fields(n.monitor()), " ")
		return strings.Contains(text, "t-large takes too much of Redis") && strings.Contains(text, "queue memory shows for "+target)
	}) {
		t.Fatalf("MONITOR does not name t-large and %s:\n%s", target, text)
	}
	if strings.Contains(text, "t-small takes") || strings.Contains(text, "t-good takes") {
		t.Errorf("MONITOR blames another plugin:\n%s", text)
	}
	n.send("t-small", 1, broker.Outgoing{})
	n.awaitIdle("t-small")
	n.wantEachReplyOnce()
	if percent := fullest(); percent >= 90 {
		t.Errorf("Redis has used %d%% of its memory", percent)
	}
	q, err := n.broker.Queue(t.Context(), target)
	n.ok(err)
	if stored := q.Counts.Ready + q.Counts.Scheduled + q.Counts.DeadLetter; stored < (smallAttempts+1)*sendsOfEach {
		t.Errorf("%s has only %+v", target, q.Counts)
	}
}
