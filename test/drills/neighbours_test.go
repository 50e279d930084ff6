package drills

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/internal/testkit/clienttest"
	"parley/internal/testkit/tier"
)

// culprits has what the overview must say of each careless plugin. A plugin and its queue are named after its habit.
var culprits = map[string]string{
	"loops":  `loops ` + failing + `.{0,150}time`,
	"leaks":  `leaks Its instances keep growing`,
	"hogs":   `hogs ` + failing + `.{0,150}memory`,
	"fans":   `fans is held back for rows`,
	"breeds": `breeds It holds .* of its max_size`,
	"floods": `floods Its attempts keep logging`,
	"fails":  `fails ` + failing + `always`,
	"panics": `panics ` + failing + `unreachable: panic`,
	"waits":  `waits (Its messages are postponed|\d+ of \d+ calls)`,
	"hangs":  `plugin (t-)?hangs: it does not start`,
}

const failing = `\d+ (of \d+ messages? failed|new dead letter)[^:]*(reason: [^:]*)?latest error: `

// neighbourhood is one host with the careless plugins and one named good, on a small Redis.
type neighbourhood struct {
	*site
	prefix      string // of the plugins' names, if a template has created them
	stopSenders func()
	sent        int // to good; read it after stopSenders
}

// The time limit is that of the entries. Waits for other plugins do not count against it, so on a busy machine the default could last minutes.
const templateConfig = `queues: [{name: done}, {name: rows, max_size: 1MiB}]
plugin_templates: [{name: "t-*", config: {api: API_URL}, secret_key: "file:KEY_FILE", limits: {time: 5s},
  capabilities: ["http:API_URL", "queue:done", "queue:rows"]}]`

// createFromTemplate gives each plugin its habit as a secret, because those are variables too.
func (n *neighbourhood) createFromTemplate() {
	operator := admin.New(clienttest.Of(n.broker))
	for _, habit := range append(slices.Sorted(maps.Keys(culprits)), "good") {
		_, err := operator.SetPluginValues(n.Context(), api.PluginValuesRequest{Plugin: n.prefix + habit, Secrets: map[string]*string{"HABIT": &habit}})
		n.ok(err)
		n.withRedis("plugin deploy " + n.prefix + habit + " --wait 5m --file " + n.module)
	}
}

func neighboursConfig() string {
	queues, plugins := "queues:\n  - {name: done}\n  - {name: rows, max_size: 1MiB}\n", "plugins:\n"
	for _, name := range append(slices.Sorted(maps.Keys(culprits)), "good") {
		queues += fmt.Sprintf("  - {name: %s, max_size: 1MiB}\n", name)
		plugins += fmt.Sprintf(`  - {name: %s, queue: %[1]s, SHOP, env: {HABIT: %[1]s}, limits: {time: 5s, memory: 64MiB},
     capabilities: ["http:API_URL", "queue:done", "queue:rows", "queue:breeds"]}`+"\n", name)
	}
	return queues + plugins
}

func startNeighbourhood(t testing.TB, hasTemplate bool) *neighbourhood {
	n, config := new(neighbourhood), neighboursConfig()
	if hasTemplate {
		key := filepath.Join(t.TempDir(), "key")
		if err := os.WriteFile(key, []byte(rand.Text()+rand.Text()), 0o600); err != nil {
			t.Fatal(err)
		}
		n.prefix, config = "t-", strings.Replace(templateConfig, "KEY_FILE", key, 1)
	}
	if n.site = newSite(t, &drill{config: config}, newTools(t, "testdata/careless")); hasTemplate {
		n.createFromTemplate()
	}
	n.redisDo("CONFIG", "SET", "maxmemory", "64mb")
	n.apiStatus.Store(0)
	n.startSenders(culprits)
	return n
}

// startSenders keeps good busy, and the plugins that are the keys of others.
func (n *neighbourhood) startSenders(others map[string]string) {
	t := n.TB
	ctx, cancel := context.WithCancel(t.Context())
	var senders sync.WaitGroup
	every := func(interval time.Duration, send func()) {
		senders.Go(func() {
			for tick := time.Tick(interval); ctx.Err() == nil; <-tick {
				send()
			}
		})
	}
	n.stopSenders = func() { cancel(); senders.Wait() }
	t.Cleanup(n.stopSenders)
	every(200*time.Millisecond, func() {
		for queue := range others {
			_, _ = n.broker.Send(ctx, n.prefix+queue, broker.Outgoing{}) // it may be full
		}
	})
	every(20*time.Millisecond, func() {
		if _, err := n.broker.Send(context.WithoutCancel(ctx), n.prefix+"good", broker.Outgoing{Body: fmt.Append(nil, n.sent, time.Now().UnixMilli())}); err != nil {
			t.Errorf("SEND: %v", err)
			cancel()
			return
		}
		n.sent++
	})
}

// reply is what good has committed for a message.
type reply struct {
	number  int
	version string
	latency time.Duration
}

func (n *neighbourhood) replies() (all []reply) {
	for from := int64(0); ; {
		page, err := n.broker.Peek(n.Context(), "done", from, 250)
		if n.ok(err); len(page) == 0 {
			return all
		}
		for _, m := range page {
			var r reply
			var sentAt int64
			_, err := fmt.Sscan(string(m.Body), &r.number, &sentAt, &r.version)
			n.ok(err)
			r.latency = m.EnqueuedAt.Sub(time.UnixMilli(sentAt))
			all, from = append(all, r), m.SequenceNumber+1
		}
	}
}

// switchTo runs a command, and waits for a reply of that version.
func (n *neighbourhood) switchTo(version, line string) {
	if out, err := n.withToken(line); err != nil {
		n.Errorf("DEPLOY: parley %s: %v\n%s", line, err, out)
	}
	if !n.await(noticeTimeout, pageInterval, func() bool { all := n.replies(); return len(all) > 0 && all[len(all)-1].version == version }) {
		n.Errorf("DEPLOY: version %s does not run after parley %s", version, line)
	}
}

func (n *neighbourhood) wantEachReplyOnce() {
	n.stopSenders()
	n.awaitIdle(n.prefix + "good")
	times := make([]int, n.sent)
	for _, r := range n.replies() {
		times[r.number]++
	}
	if at := slices.IndexFunc(times, func(count int) bool { return count != 1 }); at >= 0 {
		n.Errorf("LOSS: message %d of %d has %d replies", at, n.sent, times[at])
	}
}

func TestCarelessNeighbours(t *testing.T) {
	tier.Matrix(t)
	tier.NoRace(t)
	t.Run("entries", func(t *testing.T) { startNeighbourhood(t, false).drillGood() })
	t.Run("template", func(t *testing.T) { startNeighbourhood(t, true).drillGood() })
}

// drillGood deploys and rolls back the good plugin, and reads the overview.
func (n *neighbourhood) drillGood() {
	second := n.writeFaulty()
	_, _ = n.withToken("plugin deploy " + n.prefix + "hangs --wait 0s --file " + second) // it exits 1, since the version does not run
	n.switchTo("B", "plugin deploy "+n.prefix+"good --wait 5m --file "+second)
	n.switchTo("A", "plugin rollback "+n.prefix+"good")
	unnamed, text := maps.Clone(culprits), ""
	if !n.await(noticeTimeout, pageInterval, func() bool {
		text = n.overview()
		maps.DeleteFunc(unnamed, func(_, says string) bool { return regexp.MustCompile(says).MatchString(text) })
		return len(unnamed) == 0
	}) {
		n.Errorf("OVERVIEW does not say %q:\n%s", unnamed, text)
	}
	n.wantEachReplyOnce()
}

// BenchmarkBesideCarelessNeighbours reports the time from a send to its commit. An iteration is a second; run it with -benchtime 60x.
func BenchmarkBesideCarelessNeighbours(b *testing.B) {
	n := startNeighbourhood(b, false)
	second := time.Tick(time.Second)
	for b.Loop() {
		<-second
	}
	n.wantEachReplyOnce()
	all := n.replies()
	slices.SortFunc(all, func(a, b reply) int { return int(a.latency - b.latency) })
	b.ReportMetric(float64(all[len(all)/2].latency.Milliseconds()), "p50-ms")
	b.ReportMetric(float64(all[len(all)*99/100].latency.Milliseconds()), "p99-ms")
}
