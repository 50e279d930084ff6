//go:build compat

package compat

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"testing"

	"parley/internal/testkit/pgtest"
)

// TestJobHistory reads, searches, reruns and erases jobs that only the release's table still has.
func TestJobHistory(t *testing.T) { eachOf(t, since(sixth), jobHistory) }

func jobHistory(t *testing.T, release *build) {
	old, now := pair(t, release)
	pg := pgtest.Shared(t).NewDatabase(t, "")
	config := fmt.Sprintf(`host: {lease: 2s}
databases: [{name: shop, url: "file:%s", horizon: 4s}]
queues:
  - {name: orders, jobs: {retention: 1s, history: {database: shop}}}
  - {name: reports, lock_duration: 5m, jobs: {retention: 1s, history: {database: shop}}}
`, old.file(pg.URL))
	withHistory := " -f " + old.file(config)
	migrate := "database migrate --owner-url " + pg.OwnerURL + withHistory

	old.run(migrate)
	stop := old.serve(config)
	old.run(`job start reports --id sales --type monthly --prop tenant=acme --body {"city":"Uppsala"}`)
	old.finishReport("page one")
	old.run(`job start reports --id stock --prop tenant=other --body {"city":"Lund"}`)
	old.run("job cancel reports stock")
	old.run("job start orders --id order --body {}")
	old.runWorker("python", release, "OUTAGE=", func(func() stepKeys) { old.await("job list orders"+withHistory, "is_archived", "true") })
	old.await("job list reports"+withHistory, "is_archived", "true true")
	stop()

	wantSame := old.record("job list reports"+withHistory, "job show reports sales"+withHistory, "job show reports stock"+withHistory, "job show orders order"+withHistory)
	now.want(migrate, "previous_schema_version", schemaOf[release])
	now.migrate()
	wantSame(now)
	now.want("job output reports sales"+withHistory, "text", " page one ") // the events attempt and end have an empty text
	for search, id := range map[string]string{"--search uppsala": "sales", "--where tenant='other'": "stock", "--status cancelled": "stock"} {
		now.want("job list reports "+search+withHistory, "id", id)
	}

	defer now.serve(config)()
	now.run("job rerun reports sales --yes" + withHistory)
	now.want("peek reports", "properties.tenant", "acme")
	now.finishReport("page two")
	now.run("job rerun orders order --from ship --yes" + withHistory)
	ran := now.runWorker("python", current, "OUTAGE=", func(func() stepKeys) { now.await("job list orders"+withHistory, "is_archived", "true true") })
	if steps := slices.Collect(maps.Keys(ran)); !slices.Equal(steps, []string{"ship"}) {
		t.Errorf("the rerun from ship ran the steps %q", steps)
	}
	now.run("job forget reports stock --yes" + withHistory)
	now.await("job list reports --status completed"+withHistory, "is_archived", "true true")
	now.want("job list reports"+withHistory, "id", "sales sales")
	now.want("job list reports --search uppsala"+withHistory, "id", "sales sales")
	now.want("job output reports sales"+withHistory, "text", " page two ")
	now.want("job show orders order"+withHistory, "rerun_from", "ship")
	now.want("job show orders order"+withHistory, "result", "reserve charge-a charge-b mail ship")
	now.run("audit")
}

// finishReport completes the next job of the queue reports. No command appends output, so it starts a host with the HTTP API.
func (c cli) finishReport(output string) {
	token := "Bearer " + c.run("token create --role listen", "reporter-"+c.build.name).get("token")
	call, stop := c.serveAPI()
	defer stop()
	lock := c.run("receive reports --settle none").get("lock_token")
	if status, body := call(http.MethodPost, "/v1/queues/reports/locks/"+lock+"/output?sequence=1", output, "Authorization", token); status/100 != 2 {
		c.t.Fatalf("%s: %d %s", c.build.name, status, body)
	}
	c.run("settle reports", lock, "complete", "--result", `{"rows":42}`)
}
