//go:build long

package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const configWithEnvironments = `queues: [{name: a}, {name: b}]
plugins:
  - {name: a, queue: a, source: ./a}
  - {name: b, queue: b, source: /b.wasm, max_queue_readers: 4}
environments:
  staging:
  production:
    namespace: live
    host: {redis: "redis://live", memory_budget: 1GiB}
    databases: [{name: shop, url: "env:DB"}]
    queues: [{name: c}]
    plugins: [{name: a, source: /a.wasm}, {name: b, max_queue_readers: 0}, {name: c, queue: c, source: /c.wasm}]
`

func renderEnvironment(t *testing.T, config string, flags ...string) (string, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "parley.yaml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	args := []string{
		"template", "helm/parley", "--set=image.repository=r,image.tag=t", "--set-file=config=" + file,
		"--set=autoscaling.enabled=true,autoscaling.prometheusUrl=http://p,migration.ownerUrlSecrets.shop.name=s,migration.ownerUrlSecrets.shop.key=k",
	}
	out, err := tool("helm", append(args, flags...)...).CombinedOutput()
	return string(out), err
}

func TestChartInstallsAnEnvironment(t *testing.T) {
	for _, selects := range []string{"--set=environment=production", "--set=env[0].name=PARLEY_ENV,env[0].value=production"} {
		out, err := renderEnvironment(t, configWithEnvironments, selects)
		if err != nil {
			t.Fatalf("%s: %v\n%s", selects, err, out)
		}
		const containers = 4 // the host, the check, the migration and apply
		for want, times := range map[string]int{
			`{name: PARLEY_NAMESPACE, value: "live"}`: containers, `{name: PARLEY_REDIS, value: "redis://live"}`: containers, "name: PARLEY_ENV": containers,
			`"--", "shop"]`: 1, `service_namespace="live",messaging_destination_name=~"a|c"`: 3,
		} {
			if got := strings.Count(out, want); got != times {
				t.Errorf("%s: %s occurs %d times, want %d", selects, want, got, times)
			}
		}
	}
	for _, tc := range []struct{ environment, old, changed, want string }{
		{"prod", "", "", "it has [production, staging]"},
		{"production", `redis: "redis://live", `, "", "set host.redis"},
		{"production", "redis://live", "redis://:secret@live", "has a password"},
		{"production", "staging:", "staging: {host: {redis: 'redis://:secret@staging'}}", "environment staging has a password"},
		{"production", "memory_budget: 1GiB", "drain: 1s", "use drainSeconds"},
		{"production", "env:DB", "file:/secrets/db/url", "add db to secrets"},
		{"production", "namespace: live", "namespace: 010", "quote the namespace"},
		{"production", "/a.wasm", "./b", "not in binaryFiles"},
	} {
		out, err := renderEnvironment(t, strings.Replace(configWithEnvironments, tc.old, tc.changed, 1), "--set=environment="+tc.environment)
		if err == nil || !strings.Contains(out, tc.want) {
			t.Errorf("%+v: got %v:\n%.300s", tc, err, out)
		}
	}
}
