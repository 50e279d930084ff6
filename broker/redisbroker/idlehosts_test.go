package redisbroker

import (
	"slices"
	"testing"
	"time"

	"parley/broker"
)

func TestAnIdleHostIsLostOnlyIfItHasTemplates(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	for name, settings := range map[string]string{"idle": `{"templates":[{"name":"t-*"}]}`, "api": `{}`} {
		x.do(t, "ZADD", x.b.conn.Keys().Key("hosts:pluginless"), time.Now().Add(-5*time.Second).UnixMilli(), name)
		x.do(t, "SET", x.b.conn.Keys().Key("hosts:settings:"+name), settings)
	}
	x.ok(x.b.PublishHost(t.Context(), broker.HostReport{Name: "live"}, time.Minute))
	var lost []any
	x.ok(x.b.Events(t.Context(), broker.EventQuery{}, func(e broker.Event) bool {
		if e.Type == "host_lost" {
			lost = append(lost, e.Fields["host"])
		}
		return true
	}))
	if !slices.Equal(lost, []any{"idle"}) {
		t.Errorf("the lost hosts are %v", lost)
	}
}
