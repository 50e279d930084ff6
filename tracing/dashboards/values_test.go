package dashboards

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

// dashboard is the part of a dashboard that decides which values it shows.
type dashboard struct {
	Templating struct {
		List []struct{ Name, AllValue string }
	}
	Panels []struct {
		Title, Type string
		Targets     []struct {
			Expr           string
			Instant, Range bool
		}
	}
}

func readDashboard(t *testing.T, name string) (d dashboard) {
	t.Helper()
	if err := json.Unmarshal([]byte(read(t, name)), &d); err != nil {
		t.Fatal(err)
	}
	return d
}

// panelQuery returns a panel's first query as Grafana sends it for the plugin shop, whose queue is orders.
func panelQuery(t *testing.T, file, title string) string {
	t.Helper()
	d, queues := readDashboard(t, file), "(orders)" // "All" lists the variable's values unless allValue replaces them
	for _, v := range d.Templating.List {
		if v.Name == "queue" && v.AllValue != "" {
			queues = v.AllValue
		}
	}
	for _, p := range d.Panels {
		if p.Title == title && len(p.Targets) > 0 {
			return strings.NewReplacer("$__rate_interval_ms", "240000", "$__rate_interval", "4m", "$namespace", "ns", "$plugin", "shop", "$queue", queues).Replace(p.Targets[0].Expr)
		}
	}
	t.Fatalf("%s has no panel %q", file, title)
	return ""
}

// TestPanelValues evaluates panels at minute 70 of series with one sample a minute.
func TestPanelValues(t *testing.T) {
	tier.Slow(t)
	const (
		orders    = `service_namespace="ns",instance="a",messaging_destination_name="orders"`
		host      = `parley_build_info{service_namespace="ns",instance="a"}`
		committed = `parley_deliveries_total{` + orders + `,parley_plugin="shop",parley_outcome="committed"}`
		failed    = `parley_deliveries_total{` + orders + `,parley_plugin="shop",parley_outcome="rolled_back"}`
		crashed   = `parley_attempts_total{` + orders + `,parley_plugin="shop",error_type="HostCrash"}`
		added     = `parley_queue_dead_letters_added_total{` + orders + `}`
		traps     = `parley_queue_dead_letters_reasons_total{` + orders + `,parley_reason="Trap"}`
		newDead   = "New dead letters by reason"
		byReason  = `{messaging_destination_name="orders",parley_reason="Trap"}`
	)
	type object = map[string]any
	var tests []object
	for _, tc := range []struct {
		name, file, panel string
		series            map[string]string
		labels            string // "": no data
		want              float64
	}{
		{"only the plugin's queues count", "plugin.json", "Dead letters", map[string]string{
			`parley_queue_messages{` + orders + `,parley_state="dead_letter"}`:                                            "3x70",
			`parley_queue_messages{service_namespace="ns",messaging_destination_name="bills",parley_state="dead_letter"}`: "50x70",
		}, "{}", 3},
		{"a healthy plugin", "plugin.json", "Failures", map[string]string{host: "1x70", committed: "0+10x70"}, "{}", 0},
		{"an idle plugin", "plugin.json", "Failures", map[string]string{host: "1x70", committed: "0x70"}, "{}", 0},
		{"steady failures", "plugin.json", "Failures", map[string]string{host: "1x70", committed: "0+30x70", failed: "0+10x70"}, "{}", 0.25},
		{"the first failures", "plugin.json", "Failures", map[string]string{host: "1x70", committed: "0x70", failed: "_x69 5 5"}, "{}", 1},
		{"no host", "plugin.json", "Failures", map[string]string{host: "1x10", committed: "0+10x10"}, "", 0},
		{"the first failures of a reason", "plugin.json", "Failures by reason", map[string]string{host: "1x70", strings.Replace(crashed, "attempts", "deliveries", 1): "_x69 120 120"}, `{error_type="HostCrash"}`, 0.5},
		{"the first crash", "operations.json", "Lost leases", map[string]string{host: "1x70", crashed: "_x69 3 3"}, `{messaging_destination_name="orders",error_type="HostCrash"}`, 3},
		{"the first dead letters", "operations.json", newDead, map[string]string{added: "0x59 20x10", traps: "_x60 20x10"}, byReason, 20},
		{"more dead letters", "operations.json", newDead, map[string]string{added: "20x59 25x10", traps: "20x59 25x10"}, byReason, 5},
		{"a new host sees old dead letters", "operations.json", newDead, map[string]string{added: "_x60 20x10", traps: "_x60 20x10"}, byReason, 0},
	} {
		input, samples := []object{}, []object{}
		for series, values := range tc.series {
			input = append(input, object{"series": series, "values": values})
		}
		if tc.labels != "" {
			samples = append(samples, object{"labels": tc.labels, "value": tc.want})
		}
		// Rounding hides how versions of Prometheus extrapolate to the ends of a range.
		query := "round(" + panelQuery(t, tc.file, tc.panel) + ", " + map[bool]string{true: "1", false: "0.25"}[tc.want > 1] + ")"
		tests = append(tests, object{
			"name": tc.name, "interval": "1m", "input_series": input,
			"promql_expr_test": []object{{"expr": query, "eval_time": "70m", "exp_samples": samples}},
		})
	}
	text, err := json.Marshal(object{"tests": tests}) // JSON is YAML
	file := filepath.Join(t.TempDir(), "panels_test.yml")
	if err == nil {
		err = os.WriteFile(file, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	promtool(t, "test", "rules", file)
}

// TestStatPanelsShowThePresent: over a range, Grafana shows the last value of a series that has ended, such as one host when none is left.
func TestStatPanelsShowThePresent(t *testing.T) {
	for _, file := range []string{"operations.json", "plugin.json"} {
		for _, p := range readDashboard(t, file).Panels {
			if p.Type == "stat" && (!p.Targets[0].Instant || p.Targets[0].Range) {
				t.Errorf("%s: %q is not an instant query", file, p.Title)
			}
		}
	}
}
