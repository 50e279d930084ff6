package hostsettings

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"parley/internal/config"
)

func report(t *testing.T, host, text string) Report {
	t.Helper()
	f, err := config.Parse(host+"/f.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	r := Of(f)
	r.Host = host
	return r
}

const shop = "name: shop\nrevision: 1\nhost: {http: ':1', cache: cache}\nplugins: [{name: p, queue: q, source: p, capabilities: [clock, random], config: {a: b}}]\n"

func TestFilesAreCompared(t *testing.T) {
	const reload, restart = "not applied until you reload 1 host (a) with this file: ", "not applied until you restart 1 host (a) with this file: "
	for _, tc := range []struct{ old, new, differences, pending string }{
		{"clock, random", "random, clock", "", ""},
		{"source: p", "source: ./p.wasm", "", ""},
		{"revision: 1", "revision: 2", "{revision [{1 [a]} {2 [b]}]}", ""},
		{":1", ":2", "", restart + "host.http (changed)"},
		{"cache: cache", "cache: cache, lease: 9s", "{host.lease [{absent [a]} {9s [b]}]}", restart + "host.lease (added)"},
		{"clock, ", "", "{plugin p: capability clock [{granted [a]} {absent [b]}]}", reload + "plugin p: capability clock (removed)"},
		{"a: b", "a: c", "{plugin p: config.a [{set [a]} {set differently [b]}]}", reload + "plugin p: config.a (changed)"},
		{"queue: q", "queue: r", "{plugin p: queue [{q [a]} {r [b]}]}", reload + "plugin p: queue (q → r)"},
		{"queue: q", "queue: q, max_queue_readers: 0", "{plugin p: max_queue_readers [{absent [a]} {0 [b]}]}", reload + "plugin p: max_queue_readers (added)"},
		{"}}]", "}}, {name: n, queue: n, source: n}]", "{plugin n [{absent [a]} {defined [b]}]}", reload + "plugin n (added)"},
		{shop, "name: billing\nrevision: 7\nplugins: [{name: n, queue: n, source: n}]", "", "not applied until a host runs this file: plugin n"},
		{shop, "queues: [{name: q}]", "", ""},
	} {
		a, b := report(t, "a", shop), report(t, "b", strings.Replace(shop, tc.old, tc.new, 1))
		if got := fmt.Sprint(Differences([]Report{a, b, {Host: "older"}})); got != "["+tc.differences+"]" {
			t.Errorf("with %q, the differences are %s, want %s", tc.new, got, tc.differences)
		}
		if got := strings.Join(Pending(b, []Report{a}), "\n"); got != tc.pending {
			t.Errorf("with %q, pending is %q, want %q", tc.new, got, tc.pending)
		}
	}
	if got := fmt.Sprint(Pending(report(t, "a", shop), Decode(map[string]string{"older": ""}))); !strings.Contains(got, "(older) are unknown") {
		t.Errorf("with an older host: %s", got)
	}
}

func TestEveryKeyIsDescribedAlikeTwice(t *testing.T) {
	if got := Differences([]Report{report(t, "a", config.Sample), report(t, "b", config.Sample)}); len(got) > 0 {
		t.Errorf("the sample differs from itself: %v", got)
	}
}

func TestAReportHasNoFreeText(t *testing.T) {
	text, _ := json.Marshal(report(t, "a", `host: {redis: "redis://:hunter2@r", outbound: {proxy: "http://u:hunter2@p:1"}}
plugins:
- {name: p, queue: q, source: p, config: {queue: hunter2}, env: {A: hunter2}, args: [hunter2], secrets: {B: "env:hunter2"}}
- {name: n, queue: n, push: {url: "https://example.com/hunter2", headers: {X-Key: hunter2}}}`))
	if strings.Contains(string(text), "hunter2") || !strings.Contains(string(text), "push.headers.X-Key") {
		t.Errorf("got %s", text)
	}
}
