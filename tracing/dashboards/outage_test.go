package dashboards

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"parley/internal/testkit/compiled"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// startOtherProgram returns the address of a program in which every call fails, by OpenTelemetry's standard metrics.
func startOtherProgram(t *testing.T) string {
	var scrapes atomic.Int64
	other := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		n := scrapes.Add(1)
		for _, metric := range []string{"http_client_request", "http_server_request", "db_client_operation", "messaging_process"} {
			for _, failure := range []string{"500", "circuit_open"} {
				fmt.Fprintf(w, "%s_duration_seconds_count{service_namespace=\"default\",error_type=%q} %d\n", metric, failure, n)
			}
		}
	}))
	t.Cleanup(other.Close)
	return other.Listener.Addr().String()
}

func TestAKilledMasterFiresAnAlertAndAnotherProgramNone(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	cluster := redistest.StartCluster(t, redistest.Config("cluster-require-full-coverage no"))
	page, file := freeAddr(t), filepath.Join(t.TempDir(), "parley.yaml")
	parley, err := compiled.Parley(t.Context())
	if err == nil {
		err = os.WriteFile(file, fmt.Appendf(nil, "host: {http: %q}\nqueues: [{name: a}, {name: b}, {name: c}, {name: d}]", page), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	start(t, "ready", exec.Command(parley, "serve", "--redis", "redis-cluster://"+strings.Join(cluster.Addrs(), ","), "-f", file))
	withoutDelays := regexp.MustCompile(`(?m)^ +for: .*$`).ReplaceAllString(read(t, "alerts.yml"), "")
	p := startPrometheus(t, withoutDelays, page, startOtherProgram(t))
	await := func(query string) {
		t.Helper()
		redistest.Eventually(t, query, func() bool { return p.returns(query) })
	}
	await(`sum(parley_redis_master_up) == 3 and count(http_client_request_duration_seconds_count > 3) unless count(ALERTS)`)

	_, catalog := cluster.Owner(t, "{default}")
	victim := cluster.Nodes[(catalog+1)%len(cluster.Nodes)] // the loss of the catalog's master would be noticed anyway
	victim.Kill(t)
	await(fmt.Sprintf(`ALERTS{alertname="ParleyRedisDown",alertstate="firing",server_address=%q} and on () count(ALERTS) == 1`, victim.Addr()))
	await(`parley_redis_up == 0 and on () count(parley_queue_off) < 4`)
}
