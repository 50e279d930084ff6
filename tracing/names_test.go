package tracing

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.opentelemetry.io/otel/attribute"

	"parley/broker"
	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/errorbody"
	"parley/internal/workflow"
)

// everything is a host that has told all that there is to tell.
func everything(t *testing.T) *bundle { return everythingWith(t, false) }

func everythingWith(t *testing.T, compact bool) *bundle {
	t.Helper()
	b := setup(t, func(o *PipelineOptions) {
		o.Instance, o.CompactSpans = "anna:7", compact
		o.Prometheus, o.GroupOf = "127.0.0.1:0", groupOfTenants
		o.Measure = func(context.Context) (model.Measures, error) {
			q := broker.QueueInfo{Transmit: []broker.TransmitInfo{{Waiting: 1}}, DeadReasons: []broker.ReasonCount{{Reason: "NoPrice", Ever: 1}}}
			q.RateLimit.Rate = broker.Rate{Count: 1, Per: time.Second}
			q.MaxSize, q.Counts.Retrying = 1<<20, 1
			q.Status, q.Counts.Ready, q.Oldest, q.At = broker.QueueActive, 1, time.Unix(1, 0), time.Now() // held back, since nothing receives
			q.FinishedJobs.EvictedEarly = map[string]int64{"maxmemory": 1}
			paused := broker.QueueInfo{QueueSettings: broker.QueueSettings{Name: "paused", Topic: &broker.Topic{}}, Status: broker.QueueDisabled, Expired: 1}
			searched := model.QueueMeasures{QueueInfo: q, JobCounts: map[broker.JobStatus]int64{broker.JobQueued: 1}, UnansweredRequests: new(int64), IsStalled: new(bool)}
			searched.UnsentRuns, searched.HasBlockedSchedule, searched.HasLoneFailure = map[string]int64{"missed": 1}, new(bool), new(bool)
			tenant := broker.QueueInfo{QueueSettings: broker.QueueSettings{Name: "t-a"}}
			held := broker.QueueInfo{QueueSettings: broker.QueueSettings{Name: "held"}, Status: broker.QueueActive, Holds: []broker.Hold{{Reason: "full_target", Target: "paused"}}}
			held.Counts.Ready = 1
			return model.Measures{Queues: []model.QueueMeasures{searched, {QueueInfo: paused}, {QueueInfo: held}, {QueueInfo: tenant}}, Servers: []model.ServerMemory{{Addr: "redis:6379", Limit: 1}}, Masters: map[string]bool{"redis:6379": true}, Databases: []model.DatabaseReport{{Name: "shop"}}}, nil
		}
	})
	b.Watch(func() []host.MonitorInfo {
		return []host.MonitorInfo{{Queue: "orders", Plugin: "stock", Compilation: &model.Compilation{}}}
	})
	b.WatchPools(func() []model.PoolInfo { return []model.PoolInfo{{Database: "shop"}} })
	b.metrics.clientSent("orders", 1, epoch, broker.ErrInvalid)
	b.metrics.clientSent("t-a", 1, epoch, nil)
	b.deliverTo("t-a", []broker.Message{message("m0", 0, nil)}, host.Result{}, model.Committed)
	b.ScriptObserver()("turn", time.Millisecond)
	b.ObserveRequest(httptest.NewRequest("GET", "/v1/queues/orders", nil), "/v1/queues/{queue}")(503)
	b.ObserveRejectedWebhook("gh", "SignatureMismatch")
	sent := broker.Outgoing{}
	b.Produce("orders", &sent).End(model.Receipt{MessageID: "m1", SequenceNumber: 7, Unrouted: true}, nil)
	two := b.Produce("orders", &broker.Outgoing{})
	two.add(&broker.Outgoing{})
	two.End(model.Receipt{}, nil)
	sent.Properties["Tracestate"] = "malformed"
	m := message("m1", 0, sent.Properties)
	m.Conversation, m.Group, m.SessionID, m.Type = targetHandle, "order-17", "session", "type"
	m.WaitingSince, m.Kind, m.Body = epoch, broker.KindError, errorbody.Encode(409, "no stock")
	res := failed(model.ReasonTrap, "unreachable")
	res.Trap, res.Fuel, res.Logs = "unreachable", 10, make([]model.LogLine, maxEvents+1)
	res.Telemetry = &host.GuestTelemetry{Dropped: 1}
	res.Calls = []model.HTTPCall{{Method: "POST", Scheme: "https", Host: "api.test", Port: 443, Status: 503, Path: "/charges", SpanID: [8]byte{1}}}
	res.Statements = []model.SQLCall{{Database: "shop", Text: "update parts set n = $1", State: "23514"}}
	b.deliver([]broker.Message{m}, res, model.RolledBack)
	ends := []model.Effect{{Kind: model.EffectBegin, Conversation: targetHandle, Group: "order-17"}, {Kind: model.EffectSend, Conversation: targetHandle, Message: broker.Outgoing{Type: "answer"}}, {Kind: model.EffectEnd, Conversation: targetHandle, Code: 409}}
	b.deliverTo("news/Subscriptions/a", []broker.Message{message("m2", 0, nil)}, host.Result{Settlement: model.Settlement{Effects: ends}}, model.Committed)
	m.DeliveryCount = 1
	b.deliver([]broker.Message{m, m}, host.Result{Settlement: model.Settlement{Effects: []model.Effect{{Kind: model.EffectDeadLetter, Index: 1, Reason: "Unwanted"}}}}, model.Committed)
	b.Died(&model.DeadAttempt{Queue: "orders", Message: m, Uncertain: true})
	b.deliver(jobMessage("j1"), host.Result{}, model.Committed)
	b.deliver(jobMessage("j2"), host.Result{Workflow: &workflow.Report{
		Kind: "step", Step: "charge", Outcome: broker.JobFailed, Began: epoch,
		Waits: []workflow.Wait{{Kind: "child", Status: "failed"}, {Kind: "signal", Status: "timed_out"}, {Kind: "sleep", Status: "cancelled"}},
	}}, model.Committed)
	onTrial := b.Attempt(&host.Attempt{Queue: "orders", Plugin: "stock", Number: 1, Unit: &model.Unit{Messages: jobMessage("j3")}, Start: epoch, Trial: "canary"})
	onTrial.Ran(&host.Result{})
	onTrial.Settled(host.Settled{Consequence: model.Committed})
	b.LeaseLost("orders", "r", 1)
	b.queue(&deadLetterEvent{b.Pipeline, broker.Event{Queue: "orders"}})
	return b
}

// operations has the rows of docs/reference/metrics.md whose first cell is such a name, by that name. No cell has its marks.
func operations(t *testing.T, cells int) map[string][]string {
	t.Helper()
	rows := map[string][]string{}
	for line := range strings.Lines(operationsPage(t)) {
		row := strings.Split(strings.ReplaceAll(strings.Trim(line, "| \n"), "`", ""), " | ")
		if strings.HasPrefix(line, "| `") && strings.Contains(row[0], ".") && len(row) == cells {
			rows[row[0]] = row[1:]
		}
	}
	return rows
}

// operationsPage is docs/reference/metrics.md.
func operationsPage(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "docs", "reference", "metrics.md"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// fields are the values of a struct of names.
func fields(of any) []string {
	var all []string
	for v := reflect.ValueOf(of); len(all) < v.NumField(); {
		all = append(all, v.Field(len(all)).String())
	}
	slices.Sort(all)
	return all
}

// list is a set as the page writes it.
func list(set map[string]bool) string { return strings.Join(slices.Sorted(maps.Keys(set)), ", ") }

// TestOperationsTellsEveryMetric: its name here and on the metrics page, what kind it is, and its attributes.
func TestOperationsTellsEveryMetric(t *testing.T) {
	exported, attributes := map[string]string{}, map[string]map[string]bool{}
	for line := range strings.Lines(page(t, everything(t))) {
		if kind := regexp.MustCompile(`^# TYPE (\S+) (\S+)`).FindStringSubmatch(line); kind != nil && kind[1] != "target_info" {
			exported[kind[1]], attributes[kind[1]] = kind[2], map[string]bool{}
		}
		name, labels, _ := strings.Cut(line, "{")
		name = strings.TrimSuffix(name, "_count") // of a histogram
		for _, label := range regexp.MustCompile(`(\w+)="`).FindAllStringSubmatch(labels, -1) {
			if attributes[name] != nil && label[1] != "service_namespace" {
				attributes[name][label[1]] = true
			}
		}
	}
	told, rows := map[string]string{}, operations(t, 5)
	for name, row := range rows {
		told[row[0]] = row[1]
		if !strings.HasPrefix(row[0], strings.ReplaceAll(name, ".", "_")) {
			t.Errorf("%s is not %s on the metrics page", name, row[0])
		}
		if d := cmp.Diff(list(attributes[row[0]]), strings.ReplaceAll(row[2], ".", "_")); d != "" {
			t.Errorf("attributes of %s (-exported +in docs/reference/metrics.md):\n%s", name, d)
		}
	}
	if d := cmp.Diff(exported, told); d != "" {
		t.Errorf("metrics (-exported +in docs/reference/metrics.md):\n%s", d)
	}
	if d := cmp.Diff(fields(metricNames), slices.Sorted(maps.Keys(rows))); d != "" {
		t.Errorf("metrics (-in names.go +in docs/reference/metrics.md):\n%s", d)
	}
	for _, word := range regexp.MustCompile(`parley_\w+`).FindAllString(operationsPage(t), -1) { // of a rule for an alarm
		if exported[word] == "" && !slices.Contains(fields(attr), strings.Replace(word, "_", ".", 1)) {
			t.Errorf("docs/reference/metrics.md uses %s, which nothing exports", word)
		}
	}
}

// TestOperationsTellsEveryAttribute, and what has it: a kind of span, named by its first word, a log line, a link, a metric, or all.
func TestOperationsTellsEveryAttribute(t *testing.T) {
	has := map[string]map[string]bool{}
	note := func(what string, all []attribute.KeyValue) {
		for _, a := range all {
			if has[string(a.Key)] == nil {
				has[string(a.Key)] = map[string]bool{}
			}
			has[string(a.Key)][what] = true
		}
	}
	b := everything(t)
	for _, s := range append(b.spans(), everythingWith(t, true).spans()...) {
		note("all", s.Resource.Attributes())
		what, _, _ := strings.Cut(strings.NewReplacer("POST", "call", "GET", "request", "UPDATE", "statement").Replace(s.Name), " ")
		note(what, s.Attributes)
		for _, e := range s.Events {
			note(map[bool]string{true: "log line", false: "event"}[e.Name == "log"], e.Attributes)
		}
		for _, l := range s.Links {
			note("link", l.Attributes)
		}
	}
	for i := range maxSeriesOfMetric + 1 {
		b.metrics.guests.record("orders", "stock", &host.GuestTelemetry{Metrics: []host.GuestSeries{measured("counter", "paid", 1, attribute.Int("id", i))}})
	}
	metrics := page(t, b)
	for _, name := range fields(attr) {
		if strings.Contains(metrics, strings.ReplaceAll(name, ".", "_")+`="`) && has[name]["all"] == false {
			note("metric", []attribute.KeyValue{attribute.String(name, "")})
		}
	}
	exported, told := map[string]string{}, map[string]string{}
	for name, set := range has {
		exported[name] = list(set)
	}
	for name, row := range operations(t, 3) {
		told[name] = row[0]
	}
	if d := cmp.Diff(exported, told); d != "" {
		t.Errorf("attributes (-exported +in docs/reference/metrics.md):\n%s", d)
	}
	if d := cmp.Diff(fields(attr), slices.Sorted(maps.Keys(has))); d != "" {
		t.Errorf("attributes (-in names.go +exported by this test, which must show all):\n%s", d)
	}
}

// TestOperationsTellsEveryOutcomeAndState: the values that rules for alarms use.
func TestOperationsTellsEveryOutcomeAndState(t *testing.T) {
	rows := operations(t, 3)
	for name, values := range map[attribute.Key][]string{attr.Outcome: outcomes[:], attr.State: slices.Sorted(maps.Keys(states(&broker.Counts{})))} {
		for _, value := range values {
			if !slices.Contains(regexp.MustCompile(`\w+`).FindAllString(rows[string(name)][1], -1), value) {
				t.Errorf("docs/reference/metrics.md does not tell the value %s of %s", value, name)
			}
		}
	}
}

// TestNamesHaveOneHome: what is exported under a name that is not in names.go, the tests above could miss.
func TestNamesHaveOneHome(t *testing.T) {
	files, err := filepath.Glob("*.go")
	if err != nil || len(files) < 10 {
		t.Fatal(files, err)
	}
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") || name == "names.go" {
			continue
		}
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range strays(t, string(text)) {
			t.Errorf("%s: %s: take the name from names.go", name, found)
		}
	}
	const stray = "package p\nimport \"go.opentelemetry.io/otel/semconv/v1.43.0\"\nvar a, b, c = attribute.String(\"x\", v), attr.X.String(\"x\"), \"parley.x\"\n"
	if got := strays(t, stray); len(got) != 3 {
		t.Errorf("got %q, want the import, attribute.String and parley.x", got)
	}
}

// strays are the places where a file makes a name of its own.
func strays(t *testing.T, text string) (found []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), "", text, 0)
	if err != nil {
		t.Fatal(err)
	}
	ast.Inspect(file, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.BasicLit:
			if regexp.MustCompile(`/semconv/|^"[a-z_]+(\.[a-z_]+)+"$`).MatchString(n.Value) {
				found = append(found, n.Value)
			}
		case *ast.CallExpr:
			if len(n.Args) == 0 {
				break
			}
			f, ok := n.Fun.(*ast.SelectorExpr)
			if _, literal := n.Args[0].(*ast.BasicLit); ok && literal && fmt.Sprint(f.X) == "attribute" {
				found = append(found, "attribute."+f.Sel.Name)
			}
		}
		return true
	})
	return found
}
