//go:build clients && long

package clients

import (
	"os"
	"path/filepath"
	"testing"

	"parley/internal/testkit/apitest"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

// TestFrameworks runs the tests in testdata/frameworks. No host reads the outbox, so that they can inspect its rows.
func TestFrameworks(t *testing.T) {
	folder := t.TempDir()
	must(t, os.CopyFS(folder, os.DirFS("testdata/frameworks")))
	source, err := filepath.Abs(root + "clients")
	must(t, err)

	database := "SHOP_DB=" + pgtest.Start(t).NewDatabase(t, "SELECT 1").OwnerURL
	config := filepath.Join(folder, "parley.yaml")
	must(t, os.WriteFile(config, []byte(`databases: [{name: shop, url: "env:SHOP_DB", outbox: on}]`), 0o600))
	namespace := apitest.NewNamespace(t, redistest.Shared(t).URL(), redistest.Namespace(t), database)
	namespace.Run("database", "migrate", "-f", config)
	host := namespace.Serve(anyPort + "queues: [{name: jest, jobs: {}}, {name: next, jobs: {}}, {name: flows, jobs: {}}, {name: django, jobs: {}, max_delivery_count: 1},\n" +
		"{name: results-node, jobs: {}, max_delivery_count: 1}, {name: results-python, jobs: {}, max_delivery_count: 1}]")
	env := []string{database, "SOURCE=" + source, "PARLEY_URL=" + host.URL, "PARLEY_TOKEN=" + namespace.Token}

	// It packs a fresh copy with npm alone. Prisma would download a program that generate does not use.
	t.Run("node", func(t *testing.T) {
		run(t, folder, append(env, "COPY="+t.TempDir()), "sh", "-ec", `
			export npm_config_audit=false npm_config_prefer_offline=true
			tar -C "$SOURCE/node" --exclude node_modules --exclude dist -c . | tar -C "$COPY" -x
			(cd "$COPY" && npm ci --silent --ignore-scripts && npm pack --silent)
			npm install --silent --ignore-scripts "$COPY"/parley-client-*.tgz
			npx jest
			CHECKPOINT_DISABLE=1 PRISMA_SCHEMA_ENGINE_BINARY=/bin/false npx prisma generate
			node --test --test-force-exit databases.mjs results.mjs
			node --test next.mjs`)
	})
	t.Run("python", func(t *testing.T) {
		run(t, folder, nil, "cp", source+"/python/tests/test_workflows.py", ".") // for TaskGroup and a newer asyncio
		run(t, folder, append(env, "PYTHONPATH="+source+"/python/src"), "/opt/pyframeworks/bin/pytest", "-q", "--tb=short")
	})
}
