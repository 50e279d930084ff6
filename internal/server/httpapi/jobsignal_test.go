package httpapi_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"parley"
	"parley/api"
	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
	"parley/sdk/flow"
)

func TestSignalForceAndSteps(t *testing.T) {
	t.Parallel()
	x := newJobRig(t, httpapi.Options{})
	host := parley.NewServer(x.client, parley.ServerOptions{Logger: slog.New(slog.DiscardHandler)})
	host.Handle("shop-reports", parley.Workflow(func(w *flow.Workflow, _ any) (any, error) {
		w.Undo("refund", func(*flow.Context) error { return nil })
		return flow.Signal[any](w, "approved", flow.Forever)
	}))
	must(t, host.Start(t.Context()))
	defer func() { _ = host.Shutdown(context.Background()) }()
	sender := x.as(x.newToken("sender", api.RoleSend))
	for _, id := range []string{"signalled", "cancelled", "forced"} {
		sender.want(201, "POST"+reportJobs, "{}", "Parley-Message-Id: "+id)
		redistest.Eventually(t, id+" to wait", func() bool { return x.want(200, "GET"+reportJobs+"/"+id, "").get("status") == "waiting" })
	}
	withSteps := func(id string) *response { return x.want(200, "GET"+reportJobs+"/"+id+"?steps=true", "") }
	x.equal("steps unless asked for", fmt.Sprint(strings.Contains(x.want(200, "GET"+reportJobs+"/signalled", "").text, `"steps"`)), "false")
	waiting := withSteps("signalled")
	x.equal("the wait", waiting.get("steps", 0, "name")+" "+waiting.get("steps", 0, "status"), "approved waiting")

	const signals = "POST" + reportJobs + "/signalled/signals/"
	x.rejects(422, "InvalidValue", "JSON", signals+"approved", "{by")
	x.rejects(404, "JobNotFound", "", "POST"+reportJobs+"/none/signals/approved", "")
	x.as(x.newToken("stranger", api.RoleSend)).want(404, signals+"approved", "")
	for range 2 {
		x.want(202, signals+"note", "", "Idempotency-Key: k")
	}
	redistest.Eventually(t, "the host to record the signal", func() bool { return strings.Contains(withSteps("signalled").text, `"unread"`) })
	x.equal("signals sent twice with one key", fmt.Sprint(strings.Count(withSteps("signalled").text, `"unread"`)), "1")
	sender.want(202, signals+"approved", `{"by":"finance"}`)
	x.equal("the result", x.want(200, "GET"+reportJobs+"/signalled/wait?wait=1m", "").get("result", "by"), "finance")
	x.rejects(409, "JobStatusConflict", "completed", signals+"approved", "")

	sender.want(403, "POST"+reportJobs+"/forced/cancel?force=true", "")
	for id, query := range map[string]string{"cancelled": "", "forced": "?force=true"} {
		resp, err := x.open(t.Context(), "POST"+reportJobs+"/"+id+"/cancel"+query, "") // 200 or 202, by how soon it ends
		must(t, err)
		must(t, resp.Body.Close())
		x.equal(id, x.want(200, "GET"+reportJobs+"/"+id+"/wait?wait=1m", "").get("status"), "cancelled")
		undone := strings.Contains(withSteps(id).text, `"kind":"undo","name":"refund","status":"completed"`)
		x.equal("the undo step of "+id, fmt.Sprint(undone), fmt.Sprint(query == ""))
	}
}
