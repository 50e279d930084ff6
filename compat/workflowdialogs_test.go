//go:build compat

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

const dialogWorkflow = `import { workflow } from "parley";
export default workflow(async (w) => {
  const stock = w.dialog("stock", "Warehouse");
  await stock.send((await stock.request("lamp")).text() + "!");
  await stock.receive();
});`

// TestAWorkflowsDialogBesideAnOlderHost has the release restore the request from its receipt, send the reply, and end the job.
func TestAWorkflowsDialogBesideAnOlderHost(t *testing.T) {
	onlyWith(t, seventh)
	server := redistest.Start(t, redistest.Persistent())
	old, now := pairOn(t, seventh, server)
	pg, dir := pgtest.Shared(t).NewDatabase(t, "SELECT 1"), t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "handler.ts"), []byte(dialogWorkflow), 0o600))
	module := filepath.Join(t.TempDir(), "flows.wasm")
	now.run("plugin build --out", module, dir)
	config := fmt.Sprintf(`host: {cache: %q}
databases: [{name: shop, url: "file:%s", horizon: 5m}]
queues: [{name: flows, jobs: {}}, {name: stock}]
services: [{name: Warehouse, queue: stock, contracts: [DEFAULT]}]
plugins: [{name: flows, source: %q, queue: flows, capabilities: ["database:shop"]}]
`, seventh.codeCache(t), old.file(pg.URL), module)
	old.run("database migrate -f " + old.file(config) + " --owner-url " + pg.OwnerURL)

	now.serve(config)()
	now.run("job start flows --id o")
	written := server.Written(t)
	stop := now.serve(config)
	now.await("queue show stock", "counts.ready", "1")
	stop()
	server.Kill(t)
	server.Lose(t, written)
	stop = old.serve(config)
	old.await("queue show flows", "counts.early_signals", "2")
	stop()
	stop = now.serve(config)
	now.await("queue show stock", "counts.ready", "1")
	stop()

	stop = old.serve(config)
	handle := old.run("dialog receive stock").get("conversation_handle")
	old.run("dialog send --body reserved", handle)
	old.want("queue show stock", "counts.transmission", "1")
	redis, state := server.Client(t), "{"+old.namespace+"/stock}:txs"
	const target = "parley/workflow/flows"
	eventually(t, "its backoff", func() bool { return !strings.Contains(redis.HGet(t.Context(), state, target).Val(), "|0|") })
	stop()
	_, rejection, _ := strings.Cut(redis.HGet(t.Context(), state, target).Val(), "|")
	renewBackoff := func() { // as an older host does that wins each next try
		check(t, redis.HSet(t.Context(), state, target, fmt.Sprint(time.Now().Add(time.Minute).UnixMilli(), "|", rejection)).Err())
	}
	renewBackoff()
	stop = now.serve(config)
	eventually(t, "the second request", func() bool {
		renewBackoff()
		return now.run("queue show stock").get("counts.ready") == "1"
	})
	now.want("dialog receive stock", "body", "reserved!")
	stop()

	stop = old.serve(config)
	old.run("job cancel flows o")
	old.await("job show flows o", "status", "cancelled")
	stop()
	defer now.serve(config)()
	now.await("queue show stock", "counts.ready", "1")
	if body := now.run("dialog receive stock").get("body"); !strings.Contains(body, "<Code>129</Code>") {
		t.Errorf("the service got %s", body)
	}
	old.run("audit")
	now.run("audit")
}
