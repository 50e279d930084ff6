// Package dashboards has no code: its tests hold the dashboards and alarms to a real Prometheus and a running host.
package dashboards

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

// promtool runs it here, and fails the test when it is not content.
func promtool(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.Command(program(t, "promtool"), args...).CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

// program is the path of promtool or prometheus.
func program(t *testing.T, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		t.Fatalf("%s is missing: make tools installs it (Debian: apt-get install prometheus)", name)
	}
	return path
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestAlarms runs the unit tests of the rules, and wants two of each at least: one where it fires and one where it is silent.
func TestAlarms(t *testing.T) {
	tier.Slow(t)
	promtool(t, "check", "rules", "alerts.yml")
	promtool(t, "test", "rules", "alerts_test.yml")
	tests := read(t, "alerts_test.yml")
	alarms := regexp.MustCompile(`- alert: (\w+)`).FindAllStringSubmatch(read(t, "alerts.yml"), -1)
	if len(alarms) < 7 {
		t.Errorf("got %d alarms", len(alarms))
	}
	for _, a := range alarms {
		for _, name := range []string{a[1] + " fires", a[1] + " is silent: "} {
			if !strings.Contains(tests, name) {
				t.Errorf("alerts_test.yml has no test %q", name)
			}
		}
	}
}

// TestAlarmsLeadSomewhere: each names a section of docs/operations/runbook.md, whose table names the alarm.
func TestAlarmsLeadSomewhere(t *testing.T) {
	page := read(t, filepath.Join("..", "..", "docs", "operations", "runbook.md"))
	rules := regexp.MustCompile(`(?s)- alert: (\w+).*?runbook: docs/operations/runbook.md#([\w-]+)`).FindAllStringSubmatch(read(t, "alerts.yml"), -1)
	var sections []string
	for _, heading := range regexp.MustCompile(`(?m)^#+ (.*)$`).FindAllStringSubmatch(page, -1) {
		sections = append(sections, strings.ReplaceAll(strings.ToLower(heading[1]), " ", "-"))
	}
	for _, r := range rules {
		if !slices.Contains(sections, r[2]) {
			t.Errorf("%s leads to #%s, which docs/operations/runbook.md does not have", r[1], r[2])
		}
		if !strings.Contains(page, "`"+r[1]+"`") {
			t.Errorf("docs/operations/runbook.md does not name %s", r[1])
		}
	}
}

// board is what the tests want to know of a dashboard.
type board struct {
	Title      string
	Templating struct {
		List []variable
	}
	Panels []struct {
		Title   string
		Targets []struct {
			Expr       string
			Datasource struct{ Type string }
		}
	}
}

func boards(t *testing.T) []board {
	t.Helper()
	var all []board
	for _, name := range []string{"operations.json", "plugin.json"} {
		var b board
		if err := json.Unmarshal([]byte(read(t, name)), &b); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		all = append(all, b)
	}
	return all
}

// The chart has the files and this folder the links, because a symbolic link breaks when the chart is copied.
func TestTheChartHasTheseFiles(t *testing.T) {
	for _, name := range []string{"alerts.yml", "operations.json", "plugin.json"} {
		if read(t, name) != read(t, "../../deploy/helm/parley/dashboards/"+name) {
			t.Errorf("%s must be a link to the file in deploy/helm/parley/dashboards", name)
		}
	}
}
