package dashboards

import (
	"bufio"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"parley/broker"
	"parley/broker/redisbroker"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// work is what handlers of the load do, as host/guest/testdata/verbs reads it: commit, dead-letter, fail.
var work = []string{"", "", "", "", "dead", "panic", "later"}

const definitions = `
host:
  telemetry: {prometheus: %q}
  api: {listen: %q}
  cache: %q
databases: [{name: shop, url: "env:SHOP_DB"}]
queues:
  - {name: shop, poison_message_handling: {status: off}, retry: {initial: 0s}}
  - {name: reports, max_size: 1GiB, jobs: {}, max_delivery_count: 1, rate_limit: {rate: 100/s}}
  - {name: inventory, max_delivery_count: 1}
  - {name: outage}
  - {name: paused, status: receive_disabled, default_message_time_to_live: 1h}
  - {name: flows, jobs: {}, max_delivery_count: 1}
topics: [{name: unwanted}]
services: [{name: //shop/Orders, queue: shop}]
schedules: [{name: sync, cron: "@every 24h", queue: paused, overlap: skip}]
plugins:
  - {name: verbs, source: %q, queue: shop, limits: {fuel: 1000000000}}
  - {name: stock, source: %q, queue: inventory, capabilities: ["database:shop"]}
  - {name: flows, source: %q, queue: flows} # its first step fails, because the queue out is missing
  - {name: reports, queue: reports, push: {url: %q}}
  - {name: outage, queue: outage, push: {url: "http://%s"}}
`

// TestEveryQueryReturnsData runs each query of the dashboards, and what each alarm compares, against a Prometheus that scrapes a host under load.
func TestEveryQueryReturnsData(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	redis := redistest.Start(t, redistest.MaxMemory("1gb"))
	page, api := freeAddr(t), freeAddr(t)
	serve(t, redis.URL(), page, api)
	rejected, err := http.Post("http://"+api+"/hooks/unknown", "", nil)
	if err != nil {
		t.Fatal(err)
	}
	_ = rejected.Body.Close()
	load(t, redis.URL())
	p := startPrometheus(t, read(t, "alerts.yml"), page)
	redistest.Eventually(t, "a scrape", func() bool { return p.returns("parley_readers and on () parley_queue_off") })
	queries := map[string][]string{} // each with every choice of its variables
	for _, b := range boards(t) {
		for _, chosen := range p.choices(b) {
			for _, panel := range b.Panels {
				for i, target := range panel.Targets {
					if name := fmt.Sprintf("%s, %s, %d", b.Title, panel.Title, i+1); target.Datasource.Type == "prometheus" {
						queries[name] = append(queries[name], chosen.fill(target.Expr, 30*time.Second))
					}
				}
			}
		}
	}
	if len(queries) < 50 {
		t.Errorf("the dashboards have %d queries", len(queries))
	}
	for _, rule := range p.rules() {
		for i, part := range compared(rule.Query) {
			queries[fmt.Sprintf("%s, part %d", rule.Name, i+1)] = []string{part}
		}
	}
	for name, variants := range queries {
		redistest.Eventually(t, name+" to return data: "+variants[0], func() bool { return slices.ContainsFunc(variants, p.returns) })
	}
	if p.returns("parley_nothing") {
		t.Error("any query returns data")
	}
}

// compared takes the comparisons off a rule, whose parts return data only while it fires.
func compared(rule string) (parts []string) {
	for _, part := range regexp.MustCompile(`\s+(?:and|unless)\s+(?:on \([^)]*\) )?`).Split(rule, -1) {
		part = regexp.MustCompile(` (?:>|==) [\d.]+$`).ReplaceAllString(part, "")
		parts = append(parts, regexp.MustCompile(`^absent\((.*)\)$`).ReplaceAllString(part, "$1"))
	}
	return parts
}

// freeAddr is an address that nobody listens on now.
func freeAddr(t *testing.T) string {
	t.Helper()
	port, err := redistest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprint("127.0.0.1:", port)
}

// serve runs the command parley with a plugin, until the test ends.
func serve(t *testing.T, redis, page, api string) {
	t.Helper()
	dir := t.TempDir()
	parley, err := compiled.Parley(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	source, err := filepath.Abs(filepath.Join("..", "..", "host", "guest", "testdata", "verbs"))
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(dir, "shop.yaml")
	var calls atomic.Int64
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if calls.Add(1)%3 == 0 {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	t.Cleanup(receiver.Close)
	stock := filepath.Join("..", "..", "plugins", "examples", "stock")
	text := fmt.Appendf(nil, definitions, page, api, compiled.Dir(), source, compiled.PluginFile(t, stock),
		compiled.PluginFile(t, "../../internal/workflow/testdata/versioned"), receiver.URL, freeAddr(t))
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("SHOP_DB", pgtest.Start(t).NewDatabase(t, read(t, filepath.Join(stock, "schema.sql"))).OwnerURL)
	if out, err := exec.Command(parley, "database", "migrate", "-f", file).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	start(t, "ready", exec.Command(parley, "serve", "--redis", redis, "-f", file))
}

// start runs a program until the test ends, and waits until a line that it prints contains that.
func start(t *testing.T, until string, cmd *exec.Cmd) {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stdout, cmd.Stderr = w, w
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = w.Close()
	found := make(chan string, 1)
	go func() {
		var all strings.Builder
		lines := bufio.NewScanner(r)
		for lines.Scan() {
			fmt.Fprintln(&all, lines.Text())
			if strings.Contains(lines.Text(), until) {
				select {
				case found <- "":
				default:
				}
			}
		}
		select {
		case found <- all.String():
		default:
		}
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Signal(syscall.SIGTERM)
		_ = cmd.Wait() // how it ends is not what is tested here
	})
	select {
	case said := <-found:
		if said != "" {
			t.Fatalf("%s ended before it was ready:\n%s", cmd.Path, said)
		}
	case <-time.After(2 * time.Minute):
		t.Fatalf("%s is not ready", cmd.Path)
	}
}

// load sends messages until the test ends, some of which fail, wait for their time, or have no target.
func load(t *testing.T, url string) {
	t.Helper()
	b, err := redisbroker.Open(t.Context(), redisbroker.Options{URL: url})
	if err != nil {
		t.Fatal(err)
	}
	e, err := b.Begin(t.Context(), broker.Dialog{From: "//shop/Orders", To: "//nobody/Bills"})
	if err == nil {
		_, err = b.SendOn(t.Context(), e.Handle, broker.Outgoing{Body: []byte("a bill")})
	}
	if err == nil {
		_, err = b.Send(t.Context(), "shop", broker.Outgoing{Delay: time.Hour})
	}
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		tick := time.NewTicker(20 * time.Millisecond)
		defer tick.Stop()
		for i := 0; ; i++ {
			select {
			case <-t.Context().Done():
				return
			case <-tick.C:
				_, _ = b.Send(t.Context(), "shop", broker.Outgoing{Body: []byte(work[i%len(work)])}) // the queries find out
				if i%10 == 0 {
					_, _ = b.Send(t.Context(), "flows", broker.Outgoing{Body: []byte(`"order"`)})
					for _, queue := range []string{"reports", "inventory", "outage", "unwanted"} {
						_, _ = b.Send(t.Context(), queue, broker.Outgoing{Body: []byte(`{"part": "bolt", "quantity": 1}`)})
					}
				}
			}
		}
	}()
	t.Cleanup(func() {
		<-done
		_ = b.Close()
	})
}

// prometheus is a running server that scrapes a page.
type prometheus struct {
	t   *testing.T
	url string
}

func startPrometheus(t *testing.T, rules string, pages ...string) prometheus {
	t.Helper()
	return startScrapingEvery(t, "1s", rules, pages...)
}

// startScrapingEvery takes the interval, which is also the longest timeout that a scrape can have.
func startScrapingEvery(t *testing.T, interval, rules string, pages ...string) prometheus {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "rules.yml"), []byte(rules), 0o600); err != nil {
		t.Fatal(err)
	}
	config := `global: {scrape_interval: ` + interval + `, evaluation_interval: 1s}
rule_files: [rules.yml]
scrape_configs: [{job_name: parley, static_configs: [{targets: ["` + strings.Join(pages, `", "`) + `"]}]}]`
	file := filepath.Join(dir, "prometheus.yml")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	addr := freeAddr(t)
	start(t, "Server is ready", exec.Command(program(t, "prometheus"), "--config.file="+file, "--storage.tsdb.path="+filepath.Join(dir, "data"), "--web.listen-address="+addr))
	return prometheus{t, "http://" + addr + "/api/v1/"}
}

// get asks the server and reads its answer into data.
func (p prometheus) get(path string, data any) {
	p.t.Helper()
	resp, err := http.Get(p.url + path)
	if err != nil {
		p.t.Fatal(err)
	}
	defer resp.Body.Close()
	answer := struct {
		Status, Error string
		Data          any
	}{Data: data}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil || answer.Status != "success" {
		p.t.Fatalf("%s: %v, %s", path, err, answer.Error)
	}
}

// returns reports whether a query has a result that is a number.
func (p prometheus) returns(query string) bool {
	p.t.Helper()
	var data struct {
		Result []struct{ Value [2]any }
	}
	p.get("query?query="+url.QueryEscape(query), &data)
	for _, r := range data.Result {
		if r.Value[1] != "NaN" {
			return true
		}
	}
	return false
}

// sumAt adds up the results of a query at a moment that are numbers.
func (p prometheus) sumAt(query string, at time.Time) (sum float64) {
	p.t.Helper()
	var data struct {
		Result []struct{ Value [2]any }
	}
	p.get(fmt.Sprintf("query?time=%.3f&query=%s", float64(at.UnixMilli())/1000, url.QueryEscape(query)), &data)
	for _, r := range data.Result {
		if value, _ := strconv.ParseFloat(r.Value[1].(string), 64); !math.IsNaN(value) {
			sum += value
		}
	}
	return sum
}

// rule is an alarm as the server has read it.
type rule struct{ Name, Query string }

func (p prometheus) rules() (all []rule) {
	p.t.Helper()
	var data struct{ Groups []struct{ Rules []rule } }
	p.get("rules?type=alert", &data)
	for _, g := range data.Groups {
		all = append(all, g.Rules...)
	}
	if len(all) < 7 {
		p.t.Errorf("the server has %d rules", len(all))
	}
	return all
}
