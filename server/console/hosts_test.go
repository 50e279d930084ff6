package console

import (
	"encoding/json"
	"testing"
	"time"

	"parley/api"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
)

func TestPagesNameTheHostThatDiffers(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "q")
	for host, grant := range map[string]string{"one": "queue_peek", "two": ""} {
		s.ok(s.broker.PublishHost(s.ctx, model.HostReport{Name: host, Monitors: []model.MonitorReport{{Queue: "q", Plugin: "p", Capabilities: grant}}}, time.Hour))
	}
	b := s.login(api.RoleRead)
	b.get("plugin?name=p").want(200, "capability queue_peek is granted on one; absent on two") // the hosts have published no settings yet

	for host, keys := range map[string]string{"one": "top: 2}]\nrevision: 8", "two": "top: 3}]\nrevision: 9"} {
		f, err := config.Parse("f.yaml", []byte("plugins: [{name: p, queue: q, source: p, "+keys))
		s.ok(err)
		text, err := json.Marshal(hostsettings.Of(f))
		s.ok(err)
		s.ok(s.broker.PublishHostSettings(s.ctx, host, string(text), time.Hour))
	}
	b.get("plugin?name=p").want(200, "top is 2 on one; 3 on two")
	b.get("hosts").want(200, "revision", "9 on two", "plugin p: top")
}

func TestTheHostsPageShowsAFailedReload(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "q")
	s.ok(s.broker.PublishHost(s.ctx, model.HostReport{Name: "one"}, time.Hour))
	s.ok(s.broker.PublishHostSettings(s.ctx, "one", `{"reload_failed": true}`, time.Hour))
	s.login(api.RoleRead).get("hosts").want(200, "The last reload failed on one")
}
