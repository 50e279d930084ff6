//go:build long

package deploy

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// The series are those that TestPanelsAndAlertsAreRightForTemplates finds on a real host.
func TestChartScalesOnTheBacklogOfATemplate(t *testing.T) {
	const plugin, templates = "plugins: [{name: p, queue: pay.v2, source: /p.wasm}]\n", `plugin_templates: [{name: "eu.tenant-*"}, {name: "idle-*", max_queue_readers: 0}]`
	queue := func(name string, off, ready, stopped int) map[string]int {
		labels := fmt.Sprintf(`service_namespace="default",messaging_destination_name=%q`, name)
		return map[string]int{
			"parley_queue_off{" + labels + "}": off, "parley_queue_messages{" + labels + `,parley_state="ready"}`: ready,
			"parley_queue_messages{" + labels + `,parley_state="stopped"}`: stopped, `parley_hosts{service_namespace="default"}`: 1,
		}
	}
	type object = map[string]any
	var tests []object
	for _, c := range []struct {
		name, config string
		queues       []map[string]int
		want         int // -1: no data
	}{
		{"a template", plugin + templates, []map[string]int{queue("eu.tenant-*", 0, 1368, 0), queue("pay.v2", 0, 2, 0), queue("pay-v2", 0, 40, 0), queue("idle-*", 0, 9, 0)}, 1370},
		{"one of its plugins is off", plugin + templates, []map[string]int{queue("eu.tenant-*", 1, 1368, 50), queue("pay.v2", 1, 2, 0)}, 1368},
		{"before its first plugin", templates, []map[string]int{queue("other", 0, 5, 0)}, 0},
		{"the only queue is off", plugin, []map[string]int{queue("pay.v2", 1, 2, 0)}, 0},
		{"Redis is down", plugin + templates, nil, -1},
	} {
		helm := tool("helm", "template", "helm/parley", "--set=image.repository=r,image.tag=t", "--values=-", "--show-only=templates/scaledobject.yaml")
		helm.Stdin = strings.NewReader(fmt.Sprintf("{host: {redis: r}, autoscaling: {enabled: true, prometheusUrl: 'http://p'}, config: %q}", c.config))
		out, err := helm.CombinedOutput()
		query := regexp.MustCompile(`(?s)query: \|-\n(.*)`).FindSubmatch(out)
		if err != nil || query == nil {
			t.Fatalf("%s: %v\n%s", c.name, err, out)
		}
		series, input, samples := map[string]int{}, []object{}, []object{}
		for _, q := range c.queues {
			for name, value := range q {
				series[strings.Replace(name, "{", `{instance="a",`, 1)], series[strings.Replace(name, "{", `{instance="b",`, 1)] = value, value
			}
		}
		for name, value := range series {
			input = append(input, object{"series": name, "values": fmt.Sprint(value)})
		}
		if c.want >= 0 {
			samples = append(samples, object{"labels": "{}", "value": c.want})
		}
		tests = append(tests, object{"name": c.name, "interval": "1m", "input_series": input, "promql_expr_test": []object{{"expr": string(query[1]), "exp_samples": samples}}})
	}
	text, err := json.Marshal(object{"tests": tests}) // JSON is YAML
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "scaling_test.yml")
	put(t, file, text, 0o600)
	if out, err := exec.Command("promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
