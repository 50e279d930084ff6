package redisbroker

import (
	"context"
	"sync"
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestALostPublishIsOnlyADelay(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	server := redistest.Start(t)
	b, err := Open(t.Context(), Options{URL: server.URL(), Namespace: redistest.Namespace(t)})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	x := &rig{&fixture{b: b}, t}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var heard sync.Map
	await := func(what string) {
		redistest.Eventually(t, what, func() bool { _, ok := heard.Load(what); return ok })
	}
	go func() { _ = b.WatchDeployments(ctx, func(plugin string) { heard.Store("plugin "+plugin, true) }) }()
	await("plugin ")
	x.ok(b.TellUndeployed(ctx, "earlier", "", "", ""))
	go func() {
		_ = b.Events(ctx, broker.EventQuery{Follow: true}, func(e broker.Event) bool {
			heard.Store("an event", true)
			heard.Store(e.Type, true)
			return true
		})
	}()
	await("an event")

	x.do(t, "ACL", "SETUSER", "default", "-publish")
	digest, err := b.StoreModule(ctx, []byte("module"))
	x.ok(err)
	before := model.Deployment{Plugin: "my shop"}
	_, err = b.ChangeDeployment(ctx, before, before.Deploy(model.DeployedVersion{Digest: digest}))
	x.ok(err)
	await("plugin_deployed")
	await("plugin my shop")
}
