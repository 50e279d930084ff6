package console

import (
	"encoding/json"
	"fmt"
	"html"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/config"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
)

const wiredShop = `
webhooks: [{name: paid, provider: github, secret: "env:SECRET", queue: shop}]
services: [{name: Warehouse, queue: stock}]
topics: [{name: news, subscriptions: [{name: all}]}]
queues: [{name: shop, jobs: {}}, {name: stock}, {name: mail-eu}, {name: mail-us}, {name: newsletter}, {name: vault}]
`

// withWiredShop has a host whose plugin worker handles the job queue shop.
func withWiredShop(t *testing.T) *site {
	s := withQueues(t)
	f, err := config.Parse("f.yaml", []byte(wiredShop))
	s.ok(err)
	defs, err := f.Definitions(func(string) bool { return false })
	s.ok(err)
	plan, err := s.admin.PlanApply(s.ctx, defs)
	s.ok(err)
	_, err = s.admin.Apply(s.ctx, plan)
	s.ok(err)
	s.ok(s.broker.PublishHost(s.ctx, model.HostReport{Name: "h", Monitors: []model.MonitorReport{
		{Queue: "shop", Plugin: "worker", Capabilities: "clock\nqueue:shop\nqueue:mail-*\ntopic:news*\nservice:Warehouse"},
		{Queue: "stock", Plugin: "free", Capabilities: "queue:*\nservice:*"},
	}}, time.Hour))
	settings, err := json.Marshal(hostsettings.Of(f))
	s.ok(err)
	s.ok(s.broker.PublishHostSettings(s.ctx, "h", string(settings), time.Hour))
	return s
}

func TestAQueueItsPluginJobsDeadLettersAndTracesAreOneClickApart(t *testing.T) {
	t.Parallel()
	s := withWiredShop(t)
	seq := s.deadLetter("shop", api.Outgoing{MessageID: "o-1"}, "Bad", "")
	b := s.login(api.RoleRead)
	pages := []string{"queue?name=shop&tab=messages", "queue/jobs?name=shop", "deadletters?queue=shop", "trace?queue=shop", "plugin?name=worker"}
	details := []string{"queue/job?name=shop&id=o-1", fmt.Sprint("message?path=shop&seq=", seq), "trace?id=o-1", "plugin/logs?name=worker"}
	for _, from := range slices.Concat(pages, details) {
		_, content, _ := strings.Cut(html.UnescapeString(b.get(from).want(200).body), "<main")
		for _, to := range pages {
			if to != from && !strings.Contains(content, `href="`+prefix+"/"+to+`"`) {
				t.Errorf("%s has no link to %s", from, to)
			}
		}
	}
	for target, want := range map[string]string{"queue?name=shop": "/queue/jobs", "queue?name=shop&state=ready": "/queue", "queue?name=stock": "/queue"} {
		if got := b.get(target).want(200).Request.URL.Path; got != prefix+want {
			t.Errorf("%s opens %s, want %s", target, got, want)
		}
	}
	if text := s.login(api.RoleRead, "stock").get("trace?queue=shop").text(); strings.Contains(text, "worker") {
		t.Errorf("a token of another queue sees the plugin: %s", text)
	}
}

func TestTheMapHasWebhooksServicesAndGrantedSends(t *testing.T) {
	t.Parallel()
	s := withWiredShop(t)
	text := s.login(api.RoleRead).get("map").want(200, "paid delivers to shop", "Warehouse receives on stock", "worker may send to shop",
		"worker may send to mail-eu", "worker may send to mail-us", "worker may publish to news", "worker may begin dialogs with Warehouse").text()
	for _, edge := range []string{"free may", "to newsletter", "publish to news/", "to vault"} {
		if strings.Contains(text, edge) {
			t.Errorf("the map has %q", edge)
		}
	}
	text = s.login(api.RoleRead, "shop").get("map").want(200, "worker may send to shop").text()
	for _, name := range []string{"paid", "Warehouse", "mail-eu"} {
		if strings.Contains(text, name) {
			t.Errorf("a scoped token sees %s", name)
		}
	}
}

func TestAnIncidentHasItsCauseAndThenItsSteps(t *testing.T) {
	t.Parallel()
	s := withWiredShop(t)
	_, err := s.admin.SetQueueStatus(s.ctx, "shop", broker.QueueDisabled)
	s.ok(err)
	_, err = s.admin.Client().Send(s.ctx, "vault", api.Outgoing{})
	s.ok(err)
	_, err = s.admin.SetQueueStatus(s.ctx, "news", broker.QueueDisabled)
	s.ok(err)
	b := s.login(api.RoleRead)
	b.get("topic?name=news").want(200, "news is disabled", "Repairrun parley queue enable news")
	for _, page := range []string{"queue?name=shop", "queue?name=shop&tab=messages"} {
		b.get(page).want(200, "shop is disabled", "InspectVersions and errors of worker", "Repairrun parley queue enable shop")
	}
	b.get("queue?name=vault").want(200, "no host has a plugin for this queue. InspectHosts and workers")
	runbook, err := os.ReadFile("../../docs/operations/runbook.md")
	s.ok(err)
	for section := range evidencePages {
		if !strings.Contains(string(runbook), "\n## "+section+"\n") {
			t.Errorf("the runbook has no section %q", section)
		}
	}
}
