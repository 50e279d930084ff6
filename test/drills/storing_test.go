package drills

import (
	"crypto/rand"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/clienttest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// hoarders are plugins that store more and more, with the queue that each fills and the runbook's remedy for that column of queue memory.
var hoarders = map[string]struct{ fills, remedy string }{
	"t-delays":    {"t-delays", "queue purge t-delays --yes"},
	"t-buries":    {"t-buries", "deadletter purge t-buries --yes"},
	"t-hoards":    {"t-hoards", "session state clear t-hoards"},
	"t-spills":    {"spilled", "queue purge spilled --yes"},
	"t-crumbles":  {"scraps", "queue purge scraps --yes"},
	"j-sleeps":    {"j-sleeps", "job bulk cancel j-sleeps --status waiting --yes"},
	"j-signals":   {"j-signals", "queue purge j-signals --yes"},
	"j-postdates": {"j-postdates", "queue purge j-postdates --yes"},
}

const hoardersConfig = `queues: [{name: done}, {name: spilled}, {name: scraps, max_size: 8MiB}]
plugin_templates:
  - {name: "t-*", secret_key: "file:KEY_FILE", capabilities: ["queue:done", "queue:spilled", "queue:scraps"]}
  - {name: "j-*", secret_key: "file:KEY_FILE", capabilities: ["queue:done"], queue: {jobs: {}, max_message_size: 1MiB}}`

func TestPluginsThatStoreWithoutEnd(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	t.Run("one server", func(t *testing.T) {
		server := redistest.Start(t)
		drillHoarders(t, server.URL(), "128mb", server)
	})
	t.Run("cluster", func(t *testing.T) {
		cluster := redistest.StartCluster(t)
		drillHoarders(t, "redis-cluster://"+strings.Join(cluster.Addrs(), ","), "96mb", cluster.Nodes...)
	})
}

func drillHoarders(t *testing.T, url, maxmemory string, servers ...*redistest.Server) {
	key := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(key, []byte(rand.Text()+rand.Text()), 0o600); err != nil {
		t.Fatal(err)
	}
	config := strings.ReplaceAll(hoardersConfig, "KEY_FILE", key)
	n := &neighbourhood{prefix: "j-", site: newSite(t, &drill{config: config, otherRedis: url}, newTools(t, "testdata/careless"))}
	n.serve(config)
	names := slices.Sorted(maps.Keys(hoarders))
	for _, name := range append(names, "j-good") {
		n.setHabit(name, name[2:])
		n.withRedis("plugin deploy " + name + " --wait 5m --file " + n.module)
	}
	for _, server := range servers {
		n.ok(server.Client(t).ConfigSet(t.Context(), "maxmemory", maxmemory).Err())
	}
	fullest := n.watchMemory()
	n.startSenders(nil)
	for range 4 {
		for _, name := range names {
			out := broker.Outgoing{Body: []byte("{}")}
			if name == "t-hoards" {
				out.SessionID = rand.Text()
			}
			n.send(name, 1, out)
		}
	}

	unnamed, text := maps.Clone(hoarders), ""
	if !n.await(noticeTimeout, pageInterval, func() bool {
		text = strings.Join(strings.Fields(n.monitor()), " ")
		if strings.Contains(text, "j-good takes") || strings.Contains(text, "of j-sleeps") {
			t.Fatal(text)
		}
		for name, h := range hoarders {
			if strings.Contains(text, name+" takes too much of Redis") && strings.Contains(text, "queue memory shows for "+h.fills) {
				delete(unnamed, name)
			}
		}
		return len(unnamed) == 0
	}) {
		t.Fatalf("MONITOR does not name %q:\n%s", unnamed, text)
	}
	t.Log(n.withRedis("queue memory"))
	if percent := fullest(); percent >= 95 {
		t.Errorf("Redis has used %d%% of its memory", percent)
	} else {
		t.Logf("Redis has used at most %d%% of its memory", percent)
	}
	n.switchTo("B", "plugin deploy j-good --wait 5m --file "+n.writeFaulty())
	n.wantEachReplyOnce()

	for _, name := range names {
		n.setHabit(name, "reformed")
	}
	for _, name := range names {
		n.free(name)
	}
}

func (n *neighbourhood) setHabit(plugin, habit string) {
	_, err := admin.New(clienttest.Of(n.broker)).SetPluginValues(n.Context(), api.PluginValuesRequest{Plugin: plugin, Secrets: map[string]*string{"HABIT": &habit}})
	n.ok(err)
}

// watchMemory samples the servers until its result is called, which returns the highest percentage.
func (n *neighbourhood) watchMemory() func() int64 {
	var highest int64
	var watcher sync.WaitGroup
	stop := make(chan struct{})
	watcher.Go(func() {
		for tick := time.Tick(50 * time.Millisecond); ; {
			servers, _ := n.broker.ServerMemory(n.Context())
			for _, s := range servers {
				highest = max(highest, 100*s.Used/s.Limit)
			}
			select {
			case <-tick:
			case <-stop:
				return
			case <-n.Context().Done():
				return
			}
		}
	})
	return func() int64 {
		close(stop)
		watcher.Wait()
		return highest
	}
}

// free applies a plugin's remedy, and waits until its bytes are gone and it takes sends.
func (n *neighbourhood) free(plugin string) {
	h := hoarders[plugin]
	if strings.HasPrefix(h.remedy, "session") {
		sessions, err := n.broker.Sessions(n.Context(), plugin)
		n.ok(err)
		n.withRedis(h.remedy + " " + sessions[0].ID)
		for _, session := range sessions[1:] { // as the command does, but without a process for each
			n.ok(n.broker.SetSessionState(n.Context(), plugin, session.ID, broker.GroupState{"cart": nil}))
		}
	} else {
		n.withRedis(h.remedy)
	}
	var left int64
	var rejection error
	if !n.await(noticeTimeout, pageInterval, func() bool {
		all, err := n.broker.QueueMemory(n.Context())
		n.ok(err)
		m := all[slices.IndexFunc(all, func(m model.QueueMemory) bool { return m.Queue == h.fills })]
		left = m.Backlog + m.Workflows + m.DeadLetters + m.State
		if left > 500_000 {
			return false
		}
		_, rejection = n.broker.Send(n.Context(), plugin, broker.Outgoing{Body: []byte("{}")})
		return rejection == nil
	}) {
		n.Errorf("REMEDY: after parley %s, %s has %d bytes or takes no sends: %v\n%s", h.remedy, h.fills, left, rejection, n.withRedis("queue memory"))
	}
}
