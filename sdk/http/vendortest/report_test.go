//go:build long

package vendortest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"parley/internal/plugin/pluginbuild"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/s3test"
	"parley/sdk/parleytest"
)

const reportConfig = `
queues: [{name: imports, jobs: {}}]
databases: [{name: shop, url: "env:SHOP_DB"}]
plugins:
  - {name: report, source: report.wasm, queue: imports, capabilities: ["database:shop", "http:%s"], env: %s}
`

func TestAWorkflowImportsACSVAndUploadsAReport(t *testing.T) {
	store := s3test.Start(t)
	orders, report := ordersCSV()
	store.Put(t, "orders.csv", orders)
	wasm, err := pluginbuild.Compile(t.Context(), "report")
	check(t, err)
	dir := t.TempDir()
	config := filepath.Join(dir, "parley.yaml")
	env, _ := json.Marshal(store.Env())
	check(t, os.WriteFile(filepath.Join(dir, "report.wasm"), wasm, 0o600))
	check(t, os.WriteFile(config, fmt.Appendf(nil, reportConfig, store.URL, env), 0o600))
	t.Chdir("../../..") // the command belongs to the main module
	binary, err := compiled.Parley(t.Context())
	check(t, err)
	t.Setenv("PARLEY_BINARY", binary)
	db := pgtest.Start(t).NewDatabase(t, "CREATE TABLE orders (id int PRIMARY KEY, customer text, cents int, note text)")
	dev := parleytest.Start(t, parleytest.Options{Config: config, Env: map[string]string{"SHOP_DB": db.OwnerURL}})

	var imported int
	job := dev.StartJob("imports", "", map[string]string{"Bucket": s3test.Bucket, "Orders": "orders.csv", "Report": "report.csv"})
	awaitEnd(t, dev, job)
	job.Result(&imported)
	t.Logf("the orders have %d bytes, and the report %d", len(orders), len(report))
	if got := store.Get(t, "report.csv"); imported != orderCount || !bytes.Equal(got, report) {
		t.Errorf("imported %d rows, and uploaded %d bytes", imported, len(got))
	}
}

// awaitEnd is needed because Job.Result gives a step only a minute, which a busy machine exceeds.
func awaitEnd(t *testing.T, dev *parleytest.Dev, job *parleytest.Job) {
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, dev.URL+"/v1/queues/imports/jobs/"+job.ID+"/wait?wait=5m", nil)
	check(t, err)
	req.Header.Set("Authorization", "Bearer "+dev.Token)
	for range 2 { // the time limit of each step
		resp, err := http.DefaultClient.Do(req)
		check(t, err)
		check(t, resp.Body.Close())
	}
}
