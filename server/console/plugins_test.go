package console

import (
	"testing"
	"time"

	"parley/api"
	"parley/broker"
)

func TestPluginPagesExplainTheirFigures(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "q")
	for _, host := range []string{"one", "two"} {
		s.ok(s.broker.PublishHost(s.ctx, broker.HostReport{Name: host, Monitors: []broker.MonitorReport{
			{Queue: "q", Plugin: "p", Slots: 1, MaxReaders: 4}, {Queue: "gone", Plugin: "orphan"},
		}}, time.Hour))
	}
	digest, err := s.broker.StoreModule(s.ctx, []byte("module"))
	s.ok(err)
	was := broker.Deployment{Plugin: "p"}
	_, err = s.broker.ChangeDeployment(s.ctx, was, was.Deploy(broker.DeployedVersion{Digest: digest, Commit: "0123456789abcdef-dirty", Note: "Fix rounding"}))
	s.ok(err)
	b := s.login(api.RoleManage)
	b.get("plugins").want(200, "since each host began to serve the plugin", "does not exist; create it with parley apply")
	b.get("plugin?name=p").want(200, "2 of 4") // the maximum is that of all hosts together
	b.get("plugin?name=p").want(200, "0123456789ab-dirty", "Fix rounding")
}
