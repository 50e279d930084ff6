package server

import (
	"errors"
	"strings"
	"testing"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

func TestTheAdviceForAQueueInUseWorks(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t).start(onePlugin, Options{})
	x.awaitPlugins("p@q")
	a, request := admin.New(x.client), api.DeleteQueueRequest{Name: "q"}
	_, err := a.PlanDeleteQueue(t.Context(), request)
	if !errors.Is(err, broker.ErrQueueInUse) || !strings.Contains(err.Error(), `remove plugin "p" from its config file and reload`) {
		t.Errorf("got %v", err)
	}
	x.must(x.reloadWith("plugins: []"))
	x.awaitPlugins("")
	_, err = a.PlanDeleteQueue(t.Context(), request)
	x.must(err)
}

func TestAPluginReportsItsMissingQueue(t *testing.T) {
	t.Parallel()
	const file = `queues: [{name: q}, {name: r}]
topics: [{name: news, subscriptions: [{name: a}]}]
plugins:
- {name: p, queue: q, source: m.wasm}
- {name: dead, queue: r/$deadletterqueue, source: m.wasm}
- {name: subscriber, queue: news/subscriptions/a, source: m.wasm}
`
	x := newReloadRig(t).start(file, Options{})
	redistest.Eventually(t, "the plugins", func() bool { return len(x.reports()) == 3 })
	a := admin.New(x.client)
	wantError := func(ofP string) {
		t.Helper()
		plugins, err := a.Plugins(t.Context())
		x.must(err)
		for _, p := range plugins {
			detail, err := a.Plugin(t.Context(), api.PluginRequest{Plugin: p.Plugin})
			x.must(err)
			if want := map[string]string{"p": ofP}[p.Plugin]; p.Error != want || detail.Hosts[0].Error != want {
				t.Errorf("%s: the list has %q and the detail %q, want %q", p.Plugin, p.Error, detail.Hosts[0].Error, want)
			}
		}
	}
	x.must(x.broker.DeleteQueue(t.Context(), "q"))
	wantError(`queue "q" does not exist; create it with parley apply, or remove the plugin`)
	defs, err := x.opt.Config.Resolve(t.Context(), inclient.Store(a.Client()))
	x.must(err)
	_, err = x.broker.Apply(t.Context(), defs, false)
	x.must(err)
	wantError("")
	x.handles("p", "q")
}

func TestAReloadReportsAnOutageOnce(t *testing.T) {
	t.Parallel()
	proxy := redistest.NewProxy(t, redistest.Start(t).Addr())
	x := newReloadRig(t).start(onePlugin, Options{Redis: client.Options{URL: proxy.URL()}})
	x.awaitPlugins("p@q")
	proxy.Down()
	defer proxy.Up()
	x.write("parley.yaml", strings.Replace(onePlugin, "{name: q}", "{name: q}, {name: r}, {name: s}", 1))
	if err := x.reload(t.Context(), false); !errors.Is(err, broker.ErrUnreachable) || strings.Count(err.Error(), "BrokerUnreachable") != 1 {
		t.Errorf("got %v", err)
	}
}
