package console

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/internal/model"
)

func TestPluginPagesExplainTheirFigures(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "q")
	for _, host := range []string{"one", "two"} {
		s.ok(s.broker.PublishHost(s.ctx, model.HostReport{Name: host, Monitors: []model.MonitorReport{
			{Queue: "q", Plugin: "p", Slots: 1, MaxReaders: 4}, {Queue: "gone", Plugin: "orphan"},
		}}, time.Hour))
	}
	digest, err := s.broker.StoreModule(s.ctx, []byte("module"))
	s.ok(err)
	was := model.Deployment{Plugin: "p"}
	_, err = s.broker.ChangeDeployment(s.ctx, was, was.Deploy(model.DeployedVersion{Digest: digest, Commit: "0123456789abcdef-dirty", Note: "Fix rounding", Release: "20270108-180709.123"}))
	s.ok(err)
	b := s.login(api.RoleManage)
	b.get("plugins").want(200, "since each host began to serve the plugin", "does not exist; create it with parley apply")
	b.get("plugin?name=p").want(200, "2 of 4") // the maximum is that of all hosts together
	b.get("plugin?name=p").want(200, "0123456789ab-dirty", "Fix rounding", "release 20270108-180709.123")
}

func TestThePluginPageBeginsWithItsVersionsAndGroupsItsErrors(t *testing.T) {
	t.Parallel()
	s := withQueues(t, "q")
	s.ok(s.broker.PublishHost(s.ctx, model.HostReport{Name: "h", Monitors: []model.MonitorReport{
		{Queue: "q", Plugin: "p", Capabilities: "queue_peek", Refused: "abcdef", Refusal: "it needs a grant"},
	}}, time.Hour))
	deployed := model.Deployment{Plugin: "p"}
	for i := range 5 {
		digest, err := s.broker.StoreModule(s.ctx, []byte{byte(i)})
		s.ok(err)
		deployed, err = s.broker.ChangeDeployment(s.ctx, deployed, deployed.Deploy(model.DeployedVersion{Digest: digest, Note: fmt.Sprint("release ", i)}))
		s.ok(err)
	}
	for i, text := range []string{"no stock", "order 1 timed out", "order 2 timed out", "order 3 timed out"} {
		failure := api.PluginFailure{Time: api.Time(time.Now().Add(time.Duration(i) * time.Second)), Plugin: "p", Reason: "HandlerError", Text: text}
		failure.Queue = "q"
		s.ok(s.admin.RecordFailure(s.ctx, text, failure, 1<<20))
	}
	b := s.login(api.RoleRead)
	text, last := b.get("plugin?name=p").want(200).text(), 0
	for _, next := range []string{"it needs a grant", "All 5 versions", "release 4", "release 2", "order 3", "2 earlier failures", "order 1", "no stock", "Traffic"} {
		at := strings.Index(text, next)
		if at < last {
			t.Fatalf("%q is missing or too early: %s", next, text)
		}
		last = at
	}
	if strings.Contains(text, "release 1") {
		t.Errorf("an old version is listed at first: %s", text)
	}
	b.get("plugin?name=p&versions=all").want(200, "release 0")
	b.get("plugin?name=p&tab=hosts").want(200, "queue_peek", "Cannot run abcdef")
}
