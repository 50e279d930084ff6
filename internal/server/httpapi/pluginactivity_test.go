package httpapi_test

import (
	"bufio"
	"log/slog"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/internal/diagnose/activity"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/server/httpapi"
)

// failOnce records a failed attempt of the plugin p that logged its message's id.
func (x *rig) failOnce(queue, id string) {
	r := activity.Start(activity.Options{Store: inclient.Store(x.client).Activity(), Storage: activity.DefaultStorage, Redact: strings.Clone, Log: slog.Default()})
	p, inv := r.Plugin("p", queue), &host.Invocation{Queue: queue, Attempt: 1, Unit: &model.Unit{Messages: []broker.Message{{MessageID: id}}}}
	p.Logged(inv, model.LogLine{Stream: "log", Text: id})
	p.Ended(inv, &host.Result{Settlement: model.Settlement{Verdict: model.VerdictRollback, FailReason: "Bad"}})
	r.Close(x.t.Context())
}

func TestPluginLogsAreFilteredAndScoped(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	// The report has no limits.
	must(t, inclient.Store(x.client).PublishHost(t.Context(), model.HostReport{Name: "h", Monitors: []model.MonitorReport{{Queue: "shop", Plugin: "p"}}}, time.Hour))
	x.failOnce("bank", "b1") // the plugin read another queue before
	x.failOnce("shop", "s1")
	const logs = "GET /v1/plugins/p/logs"
	all := x.want(200, logs, "")
	x.equal("all", all.column("level"), "info error info error")
	x.equal("level", x.want(200, logs+"?level=warn", "").column("message_id"), "b1 s1")
	x.equal("message", x.want(200, logs+"?message_id=b1", "").column("message_id"), "b1 b1")
	x.equal("limit", x.want(200, logs+"?limit=1", "").column("text"), "attempt 1 failed: Bad")
	second := all.get("items", 1, "id")
	x.equal("after", x.want(200, logs+"?limit=1&after="+second, "").column("text"), "s1")
	x.want(422, logs+"?after=yesterday", "")
	x.want(422, logs+"/stream?after=yesterday", "")
	x.want(422, "GET /v1/plugins/p?span=25h", "")
	for _, path := range []string{"", "/logs", "/logs/stream"} {
		x.want(404, "GET /v1/plugins/pp"+path, "")
	}
	day := x.want(200, "GET /v1/plugins/p?span=24h", "")
	x.equal("a day", day.get("step_seconds")+" "+day.get("stats", "failed"), "900 2")

	scoped := x.as(x.newToken("shop", api.RoleRead, "shop"))
	x.equal("scoped log", scoped.want(200, logs, "").column("message_id"), "s1 s1")
	if r := scoped.want(200, "GET /v1/plugins/p", ""); r.get("stats", "failed") != "1" || strings.Contains(r.text, "bank") {
		t.Errorf("a scoped token got %s", r.text)
	}

	resp, err := x.open(t.Context(), logs+"/stream?level=error", "", "Last-Event-ID: "+second)
	must(t, err)
	defer resp.Body.Close()
	stream := eventStream{bufio.NewScanner(resp.Body)}
	stream.next() // ready
	_, earlier := stream.next()
	x.failOnce("shop", "s2")
	_, live := stream.next()
	x.equal("streamed", earlier.get("message_id")+" "+live.get("message_id"), "s1 s2")
}
