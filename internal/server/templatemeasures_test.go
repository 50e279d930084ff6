package server

import (
	"fmt"
	"slices"
	"testing"

	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/diagnose/bottleneck"
	"parley/internal/testkit/redistest"
)

func TestAnIdlePluginsQueueHasAConsumerWhileAHostHasItsTemplate(t *testing.T) {
	t.Parallel()
	x := &templateRig{redis: redistest.Start(t), reloadRig: newReloadRig(t)}
	x.connect(x.redis.URL())
	open := func(name, yaml string) *Server { // it does not run, so it loads nothing
		x.write("parley.yaml", yaml)
		f, err := config.Load(x.file)
		x.must(err)
		s, err := Open(t.Context(), Options{Name: name, Config: f, Redis: client.Options{URL: x.redis.URL()}})
		x.must(err)
		t.Cleanup(s.Close)
		return s
	}
	s := open("a", `{name: f, queues: [{name: t-declared}], plugin_templates: [{name: "t-*"}]}`)
	_, err := x.admin.DeployPlugin(t.Context(), api.DeployRequest{Plugin: "t-a", Module: []byte(module("1"))}, nil)
	x.must(err)
	want := func(want ...string) {
		t.Helper()
		m, err := s.measure(t.Context())
		x.must(err)
		var got []string
		for _, q := range m.Queues {
			held := bottleneck.Find(&q.QueueInfo, q.Monitors, q.IsPolled)
			got = append(got, fmt.Sprintf("%q ready=%d readers=%d no_consumer=%t",
				s.telemetryOptions().GroupOf(q.Name), q.Counts.Ready, q.Readers, held != nil && held.Limit == bottleneck.NoConsumer))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	want(`"t-*" ready=0 readers=0 no_consumer=false`, `"" ready=0 readers=0 no_consumer=false`)
	if m, err := s.measure(t.Context()); err != nil || m.Hosts != 1 {
		t.Errorf("it counts %d hosts, %v", m.Hosts, err)
	}
	x.send("t-a", broker.Outgoing{})
	x.send("t-declared", broker.Outgoing{})
	want(`"t-*" ready=1 readers=1 no_consumer=false`, `"" ready=1 readers=0 no_consumer=true`)

	x.must(x.redis.Client(t).Del(t.Context(), "{"+s.broker.Namespace()+"}:hosts:settings:a").Err())
	want(`"t-*" ready=1 readers=0 no_consumer=true`, `"" ready=1 readers=0 no_consumer=true`)
}
