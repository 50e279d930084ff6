package jaegertest

import (
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
)

// panelTags returns the tags that a dashboard's panel of failed traces searches for, as JSON. Like Grafana, it expands no variables in them.
func panelTags(t *testing.T, file string) string {
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Tags string }
		}
	}
	text, err := os.ReadFile("../dashboards/" + file)
	if err == nil {
		err = json.Unmarshal(text, &dashboard)
	}
	if err != nil {
		t.Fatal(err)
	}
	tags := map[string]string{}
	for _, panel := range dashboard.Panels {
		if panel.Title != "Failed traces" || len(panel.Targets) == 0 { // its row has the same title
			continue
		}
		for pair := range strings.FieldsSeq(panel.Targets[0].Tags) {
			key, value, _ := strings.Cut(pair, "=")
			tags[key] = value
		}
	}
	text, _ = json.Marshal(tags) // strings always encode
	return string(text)
}

func TestThePanelFindsEachTerminalFailureAndNoSuccess(t *testing.T) {
	for _, spans := range []string{"full", "compact"} {
		t.Run(spans, func(t *testing.T) { testPanels(t, spans) })
	}
}

func testPanels(t *testing.T, spans string) {
	s := start(t, `
host: {telemetry: {spans: `+spans+`}}
queues:
  - {name: work, jobs: {}, max_delivery_count: 2, retry: {initial: 0s}}
  - {name: poisoned, poison_message_handling: {status: on, rollbacks: 1}}
  - {name: orders, jobs: {}, retry: {initial: 0s}}
  - {name: expiring, default_message_time_to_live: 1s, dead_lettering_on_message_expiration: on}
  - {name: manual}
plugins:
  - {name: work, source: ACTS, queue: work}
  - {name: poisoned, source: ACTS, queue: poisoned}
  - {name: order, source: ROOT/tracing/testdata/order, queue: orders}
`)
	for _, body := range []string{"error", "dead", "single", "commit", "once commit"} {
		s.parley("job", "start", "work", "--body", body)
	}
	for _, address := range []string{`"home"`, `"island"`, `"nowhere"`} {
		s.parley("job", "start", "orders", "--body", address)
	}
	for _, queue := range []string{"poisoned", "expiring", "manual"} {
		s.parley("send", queue, "--body", "error")
	}
	s.parley("message", "dead-letter", "manual", "1", "--reason", "Unwanted")
	failures := map[string]int{
		"work: dead_lettered": 2, "work: committed": 1, "poisoned: queue_turned_off": 1, "workflow failed": 1, "dead-letter expiring": 1, "dead-letter manual": 1,
	}
	hasAll := func(trees []string, lines map[string]int) bool {
		for line, want := range lines {
			if strings.Count(strings.Join(trees, ""), line) < want {
				return false
			}
		}
		return true
	}
	s.eventually("everything to end", func() bool {
		all := s.trees()
		return hasAll(all, failures) && hasAll(all, map[string]int{"work: committed": 3, "workflow completed": 2})
	})
	for _, file := range []string{"operations.json", "plugin.json"} {
		if found := s.search(panelTags(t, file)); len(found) != 7 || !hasAll(found, failures) {
			t.Errorf("%s finds %d traces, want the 7 with %v:\n%s", file, len(found), failures, strings.Join(found, "\n"))
		}
	}
	if !slices.ContainsFunc(s.search(`{"error": "true"}`), func(tree string) bool { return strings.Contains(tree, "workflow completed") }) {
		t.Error("the step whose failure was caught has lost its status")
	}
}

func TestAnUnsampledMessageThatFailsTwiceHasAllThreeAttempts(t *testing.T) {
	t.Setenv("OTEL_TRACES_SAMPLER", "parentbased_traceidratio")
	t.Setenv("OTEL_TRACES_SAMPLER_ARG", "0")
	s := start(t, `
queues: [{name: plain, retry: {initial: 0s}}, {name: jobs, jobs: {}, retry: {initial: 0s}}]
plugins: [{name: plain, source: ACTS, queue: plain}, {name: jobs, source: ACTS, queue: jobs}]
`)
	for _, body := range []string{"commit", "twice commit"} {
		s.parley("send", "plain", "--body", body)
		s.parley("job", "start", "jobs", "--body", body)
	}
	var all string
	defer func() { t.Log(all) }()
	s.eventually("the three attempts at each, and not the message that has committed at once", func() bool {
		all = strings.Join(s.trees(), "\n")
		return !slices.ContainsFunc([]string{"plain", "jobs"}, func(queue string) bool {
			return strings.Count(all, "process "+queue+": rolled_back") != 2 || strings.Count(all, "process "+queue+": committed") != 1
		})
	})
}
