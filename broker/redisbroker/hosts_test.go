package redisbroker

import (
	"io"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
)

// published are the hosts of a namespace as a test publishes them.
type published struct {
	t *testing.T
	b *Broker
}

func (p published) publish(name string, ttl time.Duration, m ...model.MonitorReport) {
	p.t.Helper()
	if err := p.b.PublishHost(p.t.Context(), model.HostReport{Name: name, Monitors: m}, ttl); err != nil {
		p.t.Fatal(err)
	}
}

func (p published) list() []model.HostReport {
	p.t.Helper()
	got, err := p.b.ListHosts(p.t.Context())
	if err != nil {
		p.t.Fatal(err)
	}
	return got
}

func (p published) want(hosts ...model.HostReport) {
	p.t.Helper()
	if diff := cmp.Diff(hosts, p.list()); diff != "" {
		p.t.Errorf("hosts (-want +got):\n%s", diff)
	}
}

// wantLost wants these hosts to be told lost, once each.
func (p published) wantLost(hosts ...any) {
	p.t.Helper()
	var lost []any
	if err := p.b.Events(p.t.Context(), broker.EventQuery{}, func(e broker.Event) bool {
		if e.Type == "host_lost" && e.Queue == "" {
			lost = append(lost, e.Fields["host"])
		} else {
			p.t.Errorf("an event %s of %q", e.Type, e.Queue)
		}
		return true
	}); err != nil {
		p.t.Fatal(err)
	}
	if diff := cmp.Diff(hosts, lost); diff != "" {
		p.t.Errorf("lost (-want +got):\n%s", diff)
	}
}

func TestThePartialReadsOfHostsFindTheirMonitors(t *testing.T) {
	t.Parallel()
	for _, url := range []string{redistest.Shared(t).URL(), redistest.StartEmbedded(t).URL()} {
		b, err := Open(t.Context(), Options{URL: url, Namespace: redistest.Namespace(t)})
		if err != nil {
			t.Fatal(err)
		}
		defer b.Close()
		own := []model.MonitorReport{{Queue: "a b", Plugin: "p"}, {Queue: "c", Plugin: "p"}, {Queue: "p", Plugin: "p"}}
		published{t, b}.publish("one", time.Hour, append(own, model.MonitorReport{Queue: "d", Plugin: "p 2"})...)
		published{t, b}.publish("two", time.Hour, model.MonitorReport{Queue: "e", Plugin: "pp"})
		ofPlugin, pluginErr := b.Fleet().HostsOfPlugin(t.Context(), "p")
		ofQueues, queuesErr := b.hostRegistry.OfQueues(t.Context(), []string{"p", "c", "a b", "none"})
		want := []model.HostReport{{Name: "one", Monitors: own}}
		if diff := cmp.Diff(want, ofPlugin) + cmp.Diff(want, ofQueues); diff != "" || pluginErr != nil || queuesErr != nil {
			t.Errorf("%v, %v (-want +got):\n%s", pluginErr, queuesErr, diff)
		}
	}
}

// TestHosts: what hosts publish is there until they fall silent or say good-bye, and a host that starts sweeps out the silent.
func TestHosts(t *testing.T) {
	b, err := Open(t.Context(), Options{URL: redistest.Shared(t).URL(), Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	p := published{t, b}
	p.want()
	at := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	orders := model.MonitorReport{Queue: "orders", Plugin: "p", State: "NOTIFIED", MaxReaders: 4, ReadersStarted: 1, LastActivated: at}
	stock := model.MonitorReport{Queue: "a|b stock", State: "INACTIVE", LastError: "x"}
	p.publish("two:2", time.Hour, orders)
	p.publish("one:1", time.Hour, orders, stock)
	p.want(model.HostReport{Name: "one:1", Monitors: []model.MonitorReport{stock, orders}}, model.HostReport{Name: "two:2", Monitors: []model.MonitorReport{orders}})

	orders.State, orders.Running = "RECEIVES_OCCURRING", 3
	p.publish("one:1", time.Hour, orders) // the other monitor stays
	p.publish("two:2", time.Millisecond)
	redistest.Eventually(t, "the silent host to expire", func() bool { return len(p.list()) == 1 })
	p.want(model.HostReport{Name: "one:1", Monitors: []model.MonitorReport{stock, orders}})

	p.publish("three:3", time.Hour, orders)
	if names, err := b.conn.Redis().SMembers(t.Context(), b.conn.Keys().Key("hosts")).Result(); err != nil || len(names) != 2 {
		t.Errorf("names kept: %v, %v", names, err)
	}
	p.wantLost("two:2")
	for range 2 { // the second time there is nothing to forget
		if err := b.ForgetHost(t.Context(), "one:1"); err != nil {
			t.Fatal(err)
		}
	}
	p.want(model.HostReport{Name: "three:3", Monitors: []model.MonitorReport{orders}})
}

func TestAHostWithoutPluginsIsListedAndBlocksAnExport(t *testing.T) {
	x := newBackupRig(t)
	p := published{t, x.source}
	p.publish("api:1", time.Hour)
	p.publish("crashed:2", time.Millisecond)
	redistest.Eventually(t, "the silent host to expire", func() bool { return len(p.list()) < 2 })
	p.want(model.HostReport{Name: "api:1"})
	_, err := x.source.Export(t.Context(), io.Discard, nil)
	x.want(err, broker.ErrQueueInUse, "api:1")

	monitor := model.MonitorReport{Queue: "q"}
	p.publish("api:1", time.Hour, monitor)
	p.want(model.HostReport{Name: "api:1", Monitors: []model.MonitorReport{monitor}})
	x.ok(nil, x.source.ForgetHost(t.Context(), "api:1"))
	p.want()
}
