package redisbroker

import (
	"slices"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
)

func TestAHostWithoutPluginsIsLostToo(t *testing.T) {
	t.Parallel()
	x := newRig(t, nil)
	x.ok(x.b.PublishHost(t.Context(), model.HostReport{Name: "idle"}, time.Minute))
	x.do(t, "DEL", x.b.conn.Keys().Key("host:idle")) // its heartbeat has expired
	x.ok(x.b.PublishHost(t.Context(), model.HostReport{Name: "live"}, time.Minute))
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
