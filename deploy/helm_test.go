//go:build long

package deploy

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

const deployment = "deployment/shop-parley"

// TestChartInstallsAndRuns installs the example values into a kube-apiserver, and runs the hook and a host from the objects that it stores.
func TestChartInstallsAndRuns(t *testing.T) {
	inSandbox(t, func(s sandbox) {
		c := s.startCluster()
		s.start(exec.Command("redis-server", "--save", "", "--user", "default", "off", "--user", "parley", "on", ">redis-password", "~*", "&*", "+@all"))
		s.awaitPort(6379)
		sql := s.startPostgres("owner", "owner-password", "shop")
		sql("CREATE ROLE hosts LOGIN PASSWORD 'hosts-password'")
		const databaseURL = "database-url=postgres://hosts:hosts-password@postgres/shop"
		c.setSecret("redis", "password=redis-password")
		c.setSecret("shop", databaseURL, "webhook-secret=first")
		c.setSecret("shop-owner", "url=postgres://owner:owner-password@postgres/shop")
		c.setSecret("oidc", "client-secret=client-password")
		c.setSecret("registry", ".dockerconfigjson={}")
		orders := s.startOrders()

		_, err := c.release()
		s.must(err)
		if owner := sql("SELECT nspowner::regrole FROM pg_namespace WHERE nspname = 'parley'"); owner != "owner" {
			s.Errorf("the schema belongs to %q", owner)
		}
		c.checkObjects()

		host := c.podOf(deployment)
		log := s.start(host.command(0))
		for _, probe := range []struct{ Path, Port string }{host.Containers[0].LivenessProbe.HTTPGet, host.Containers[0].ReadinessProbe.HTTPGet} {
			s.eventually(probe.Path, func() bool { return get(host.url(probe.Port)+probe.Path) != "" })
		}
		s.run(host.command(0, "token", "create", "admin", "--role", "manage"))
		s.eventually("the link to single sign-on", func() bool {
			return strings.Contains(get(host.url("api")+"/console/login"), "https://parley.example/console/login/oidc")
		})
		s.eventually("a webhook to be accepted", func() bool { return deliver(host, "first") })
		s.eventually("the push", func() bool { return orders.calls.Load() == 1 })

		c.setSecret("shop", databaseURL, "webhook-secret=second")
		host.syncVolumes()
		s.eventually("the rotated secret", func() bool { return deliver(host, "second") })

		config := c.checkReload(host, log)
		c.checkBacklog(host, orders)
		c.checkUpgrades(config)
		s.run(tool("helm", "uninstall", "shop"))
	})
}

// receiver is the service that the example's plugin pushes to.
type receiver struct {
	calls atomic.Int64
	hang  atomic.Bool
}

func (s sandbox) startOrders() *receiver {
	orders := &receiver{}
	l, err := net.Listen("tcp", "127.0.0.1:9000")
	s.must(err)
	go func() {
		_ = http.Serve(l, http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
			if orders.calls.Add(1); orders.hang.Load() {
				<-s.Context().Done()
			}
		}))
	}()
	return orders
}

func deliver(host *pod, secret string) bool {
	mac := hmac.New(sha256.New, []byte(secret))
	mac.Write([]byte("{}"))
	req, _ := http.NewRequest("POST", host.url("api")+"/hooks/orders", strings.NewReader("{}"))
	req.Header.Set("X-Signature", hex.EncodeToString(mac.Sum(nil)))
	resp, err := http.DefaultClient.Do(req)
	return err == nil && resp.Body.Close() == nil && resp.StatusCode == http.StatusCreated
}

// checkObjects checks the references between objects, which the API server does not.
func (c cluster) checkObjects() {
	manifest := tool("kubectl", "apply", "--server-side", "--force-conflicts", "--dry-run=server", "--validate=strict", "--filename=-")
	rendered := c.run(tool("helm", "get", "manifest", "shop"))
	manifest.Stdin = strings.NewReader(rendered)
	c.run(manifest)
	if strings.Contains(rendered+c.run(tool("helm", "get", "hooks", "shop")), "-password") || strings.Contains(rendered, "shop-owner") {
		c.Error("the release has a password, or the hosts get the owner's Secret")
	}
	podLabels := c.field(deployment, ".spec.template.metadata.labels")
	for _, check := range [][2]string{
		{c.field("service/shop-parley", ".spec.selector"), podLabels},
		{c.field("service/shop-parley-metrics", ".spec.selector"), podLabels},
		{c.field("poddisruptionbudget/shop-parley", ".spec.selector.matchLabels"), podLabels},
		{c.field("ingress/shop-parley", "..paths[0].backend.service.name"), "shop-parley"},
		{c.field("ingress/shop-parley", "..paths[0].backend.service.port.name"), c.field("service/shop-parley", ".spec.ports[0].name")},
		{c.field("scaledobject/shop-parley", ".spec.scaleTargetRef.name"), c.field(deployment, ".metadata.name")},
		{c.field("servicemonitor/shop-parley", ".spec.endpoints[0].port"), c.field("service/shop-parley-metrics", ".spec.ports[0].name")},
		{c.kubectl("get", "service", "--output=name", "--selector",
			strings.NewReplacer(`":"`, "=", `"`, "", "{", "", "}", "").Replace(c.field("servicemonitor/shop-parley", ".spec.selector.matchLabels"))), "service/shop-parley-metrics\n"},
	} {
		if check[0] != check[1] {
			c.Errorf("got %q, want %q", check[0], check[1])
		}
	}
	dashboards := c.files("configmap", "shop-parley-dashboards")
	for _, name := range []string{"operations.json", "plugin.json"} {
		if want, err := os.ReadFile("../tracing/dashboards/" + name); err != nil || string(dashboards["parley-"+name]) != string(want) {
			c.Errorf("the ConfigMap does not have %s: %v", name, err)
		}
	}
}

// checkReload adds plugins with an upgrade, which the running host must follow. It returns the new config file.
func (c cluster) checkReload(host *pod, log func() string) string {
	config, _, _ := strings.Cut(string(c.files("configmap", "shop-parley")["parley.yaml"]), "\nhost: ")
	config = strings.Replace(config, "queues:\n", `topics: [{name: news, subscriptions: [{name: a}]}]
queues:
  - {name: stopped, status: receive_disabled}
  - {name: paused}
  - {name: unserved}
`, 1) + `  - {name: stopped, queue: stopped, source: m.wasm, config: {version: 1.10}}
  - {name: paused, queue: paused, source: m.wasm, max_queue_readers: 0}
  - {name: news, queue: news/subscriptions/a, max_queue_readers: 1, limits: {http_time: 10m}, push: {url: "http://orders:9000/"}}
`
	config = strings.Replace(config, "max_queue_readers: 64", "max_queue_readers: 2, limits: {http_time: 10m}", 1)
	_, err := c.release(c.withConfig(config)...)
	c.must(err)
	if generation := c.field(deployment, ".metadata.generation"); generation != "1" {
		c.Errorf("new plugins replaced the pods: generation %s", generation)
	}
	if stored := string(c.files("configmap", "shop-parley")["parley.yaml"]); !strings.HasPrefix(stored, config) {
		c.Errorf("the chart changed the config's text:\n%s", stored)
	}
	host.syncVolumes()
	c.eventually("the reload", func() bool {
		return strings.Contains(log(), `"added":["stopped","paused","news"],"changed":["orders"]`)
	})
	return config
}

func (c cluster) withConfig(config string) []string {
	file := filepath.Join(c.TempDir(), "parley.yaml")
	put(c.T, file, []byte(config), 0o600)
	return []string{"--set-file=config=" + file, `--set-string=binaryFiles.m\.wasm=` + base64.StdEncoding.EncodeToString(handler)}
}

// checkBacklog runs KEDA's query and the alert rules on a Prometheus that scrapes the host twice, as if there were two.
func (c cluster) checkBacklog(host *pod, orders *receiver) {
	dir := c.TempDir()
	put(c.T, filepath.Join(dir, "rules.json"), []byte(c.field("prometheusrule/shop-parley", ".spec")), 0o600)
	put(c.T, filepath.Join(dir, "prometheus.yml"), []byte(`global: {scrape_interval: 2s, evaluation_interval: 2s}
rule_files: [rules.json]
scrape_configs:
  - job_name: parley
    static_configs: [{targets: ["127.0.0.1:9465", "127.0.0.2:9465"], labels: {namespace: prod, service: shop-parley-metrics}}]
`), 0o600)
	c.start(exec.Command("prometheus", "--config.file="+filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path="+filepath.Join(dir, "data")))
	trigger := func(key string) string { return c.field("scaledobject/shop-parley", ".spec.triggers[0].metadata."+key) }
	server, query := trigger("serverAddress"), trigger("query")
	c.eventually("an empty backlog from two hosts", func() bool { return promQL(server, query) == "0" && promQL(server, "sum(up)") == "2" })

	orders.hang.Store(true)
	for queue, n := range map[string]int{"orders": 37, "news": 5, "stopped": 100, "paused": 200, "unserved": 400} {
		send := host.command(0, "send", queue, "--from-ndjson", "-")
		send.Stdin = strings.NewReader(strings.Repeat(`{"body": "x"}`+"\n", n))
		c.run(send)
	}
	c.run(host.command(0, "send", "orders", "--body", "x", "--delay", "1h"))
	c.eventually("all messages to be scraped", func() bool { return promQL(server, "sum(parley_queue_messages)") == fmt.Sprint(2*743) })
	if got, locked := promQL(server, query), promQL(server, `max(parley_queue_messages{parley_state="locked"}) > 0`); got != "42" || locked == "" {
		c.Errorf("KEDA's query returns %q with %q locked, want 42:\n%s", got, locked, query)
	}
	c.eventually("an alert", func() bool {
		return promQL(server, `ALERTS{alertname="ParleyQueuePaused",messaging_destination_name="stopped"}`) == "1"
	})
}

// checkUpgrades checks that an invalid config fails the release, and that the keys which need a restart replace the pods.
func (c cluster) checkUpgrades(config string) {
	out, err := c.release(c.withConfig(config + "unknown: 1\n")...)
	if line := fmt.Sprintf("parley.yaml:%d:", strings.Count(config, "\n")+1); err == nil || !strings.Contains(out, line) {
		c.Errorf("an invalid config: %v\n%s", err, out)
	}
	if strings.Contains(string(c.files("configmap", "shop-parley")["parley.yaml"]), "unknown") {
		c.Error("an invalid config reached the hosts")
	}
	const lacksSecret = "  - {name: bad, queue: unserved, source: m.wasm, secrets: {KEY: 'env:NOT_SET'}}\n"
	if out, err := c.release(c.withConfig(config + lacksSecret)...); err == nil || !strings.Contains(out, "NOT_SET") {
		c.Errorf("a plugin that cannot start: %v\n%s", err, out)
	}
	withOutbox := c.withConfig(strings.Replace(config, `database-url"`, `database-url", outbox: on`, 1))
	for i, args := range [][]string{withOutbox, append([]string{"--set=host.lease=20s"}, withOutbox...)} {
		_, err := c.release(args...)
		c.must(err)
		if generation := c.field(deployment, ".metadata.generation"); generation != fmt.Sprint(i+2) {
			c.Errorf("upgrade %d did not replace the pods: generation %s", i, generation)
		}
	}
}

func TestChartRejectsValuesThatCannotWork(t *testing.T) {
	render := func(values string) (string, error) {
		helm := tool("helm", "template", "helm/parley", "--set=image.repository=r,image.tag=t", "--values=-")
		if !strings.Contains(values, "host:") || strings.HasPrefix(values, "config:") {
			values += "\nhost: {redis: 'redis://redis'}"
		}
		if !strings.Contains(values, "config:") {
			values += "\nconfig: 'plugins: []'"
		}
		helm.Stdin = strings.NewReader(values)
		out, err := helm.CombinedOutput()
		return string(out), err
	}
	for _, values := range []string{"", "api: {enabled: false}\nnoApply: true\npodDisruptionBudget: {maxUnavailable: 25%}", `config: "\ufeff---\r\nqueues: []\r\n# end"`} {
		if out, err := render(values); err != nil {
			t.Errorf("%s: %v\n%s", values, err, out)
		}
	}
	const scaled = "autoscaling: {enabled: true, prometheusUrl: 'http://p'}\n"
	for values, want := range map[string]string{
		"cache: {emptyDir: {}}\nhost: {redis: r, cache: /c}": "the chart sets host.cache",
		"replica: 3":                                              "replica",
		"host: {}":                                                "set host.redis",
		"host: {redis: 'redis://u:p@r'}":                          "has a password",
		"host: {redis: r, drain: 5s}":                             "use drainSeconds",
		"config: {queues: []}":                                    "want string",
		"config: ''":                                              "config is empty",
		"config: 'queues: ['":                                     "must be the text of a YAML file",
		"config: 'host: {lease: 5s}'":                             "move its settings",
		`config: '{"queues": []}'`:                                "JSON and indented files",
		"config: '  queues: []'":                                  "JSON and indented files",
		"config: 'namespace: 010'":                                "quote the namespace",
		"ingress: {enabled: true}":                                "needs ingress.host",
		"autoscaling: {enabled: true}":                            "needs autoscaling.prometheusUrl",
		"autoscaling: {minReplicas: 0}":                           "minReplicas",
		"files: {parley.yaml: x}":                                 "parley.yaml",
		scaled:                                                    "set autoscaling.queues",
		"host: {redis: r, redis_ca: /secrets/tls/ca.crt}":         "add tls to secrets",
		"config: 'plugins: [{name: p, source: ./p}]'":             "not in binaryFiles",
		"config: 'webhooks: [{name: w}]'\napi: {enabled: false}":  "need api.enabled",
		"migration: {ownerUrlSecrets: {shop: {name: s, key: k}}}": "not a database of config",
		scaled + "config: 'plugins: [{name: p, queue: no, source: /p.wasm}]'": "quote one",

		"host: {redis: r, console: {oidc: {client_id: p}}}":                        "set host.console.oidc.redirect_url",
		"host: {redis: r, console: {oidc: {client_secret: s}}}":                    "stored in a ConfigMap",
		"host: {redis: r, console: {oidc: {client_id: p}}}\napi: {enabled: false}": "needs api.enabled",
	} {
		if out, err := render(values); err == nil || !strings.Contains(out, want) {
			t.Errorf("%s: got %v, want %q:\n%.500s", values, err, want, out)
		}
	}
}
