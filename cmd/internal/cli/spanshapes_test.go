package cli

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"
	otlp "go.opentelemetry.io/proto/otlp/trace/v1"

	"parley/broker"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// actsYAML serves queues whose messages say what their handler does.
const actsYAML = `
queues:
  - {name: acts, retry: {initial: 1h, max: 1h}}
  - {name: slow, retry: {initial: 1h, max: 1h}}
  - {name: soon, retry: {initial: 0s}}
  - {name: last, max_delivery_count: 1}
  - {name: fragile, poison_message_handling: {status: on, rollbacks: 1}}
  - {name: forwards, forward_to: soon}
  - {name: front}
  - {name: work, max_delivery_count: 3}
  - {name: sink}
  - {name: late}
services:
  - {name: late, queue: late, contracts: [DEFAULT]}
  - {name: front, queue: front}
  - {name: work, queue: work, contracts: [DEFAULT]}
topics:
  - {name: news, subscriptions: [{name: a}, {name: b}]}
plugins:
`

// serveActs runs the plugin acts on every queue of actsYAML but sink. An attempt may take as long as limit says; at the queue slow a minute.
func serveActs(t *testing.T, s cli, lease, limit string) *process {
	t.Helper()
	source, err := filepath.Abs("testdata/acts")
	if err != nil {
		t.Fatal(err)
	}
	yaml := "host: {lease: " + lease + ", drain: 0s, telemetry: {spans: full}}" + actsYAML
	for _, queue := range []string{"acts", "slow", "soon", "last", "fragile", "front", "work", "late", "news/Subscriptions/a", "news/Subscriptions/b"} {
		time := limit
		if queue == "slow" {
			time = "1m"
		}
		yaml += "  - {name: " + strings.ReplaceAll(queue, "/", "-") + ", source: " + source + ", queue: " + queue + ", limits: {memory: 64MiB, effects: 10, time: " + time + "}}\n"
	}
	p := s.start("serve", "-f", writeFile(t, "acts.yaml", yaml))
	p.ready()
	return p
}

// ways are all that can become of an attempt. The attempt is the one at the queue with these attributes, once do has brought it about.
var ways = []struct {
	name, queue string
	do          func(s cli, id string)
	with        []string // attributes beside the message id
	conversed   bool     // the message came on a conversation, so its id is not the test's
	repeats     bool     // more such attempts follow
}{
	{name: "it commits", queue: "acts", do: sends("acts", "commit")},
	{name: "it commits, and has sent a message", queue: "acts", do: sends("acts", "send sink x")},
	{name: "it logs, and has a span of its own", queue: "acts", do: sends("acts", "log hello")},
	{name: "it defers its message", queue: "acts", do: sends("acts", "defer")},
	{name: "it makes a dead letter of one message, and commits", queue: "acts", do: sends("acts", "single")},
	{name: "the handler returns an error", queue: "acts", do: sends("acts", "error")},
	{name: "the next attempt, after an error", queue: "soon", do: sends("soon", "once"), with: []string{"parley.attempt", "2"}},
	{name: "the handler panics", queue: "acts", do: sends("acts", "panic")},
	{name: "it takes too long", queue: "acts", do: sends("acts", "loop")},
	{name: "it needs too much memory", queue: "acts", do: sends("acts", "fill")},
	{name: "it sends too much", queue: "acts", do: sends("acts", "flood")},
	{name: "the handler asks for a dead letter", queue: "acts", do: sends("acts", "dead")},
	{name: "it was the last delivery", queue: "last", do: sends("last", "error")},
	{name: "a resubmitted message", queue: "last", do: resubmits, with: []string{"parley.outcome", "committed"}},
	{name: "it turns the queue OFF", queue: "fragile", do: sends("fragile", "error")},
	{name: "a forwarded message", queue: "soon", do: sends("forwards", "commit")},
	{name: "the copy of a topic", queue: "news/Subscriptions/a", do: sends("news", "commit")},
	{name: "a message of a dialog", queue: "work", do: sends("front", "ask work commit"), conversed: true, with: []string{"parley.message_type", "DEFAULT"}},
	{name: "a message of a dialog that waited in transmission", queue: "late", do: waits, conversed: true},
	{name: "a timer", queue: "work", do: sends("front", "ask work timer"), conversed: true, with: []string{"parley.message_type", broker.TypeDialogTimer}},
	{name: "a timer that repeats", queue: "late", do: sends("front", "ask late repeat"), conversed: true, repeats: true, with: []string{"parley.message_type", broker.TypeDialogTimer}},
	{name: "the end of a dialog", queue: "front", do: sends("front", "ask work end"), conversed: true, with: []string{"parley.message_type", broker.TypeEndDialog}},
	{name: "an Error", queue: "front", do: sends("front", "ask work refuse"), conversed: true, with: []string{"parley.message_type", broker.TypeError}},
	{name: "its reader lost the lease", queue: "slow", do: losesTheLease, with: []string{"parley.outcome", "lost"}},
	{name: "its host died, as the next host tells", queue: "slow", with: []string{"error.type", "HostCrash"}}, // of the same message
	{name: "its host ended before it did", queue: "slow", do: sends("slow", "sleep 50s"), with: []string{"parley.outcome", "released"}},
}

func sends(queue, body string) func(s cli, id string) {
	return func(s cli, id string) { s.must("send", queue, "--id", id, "--body", body) }
}

func waits(s cli, id string) {
	s.must("queue", "disable", "late")
	s.must("send", "front", "--id", id, "--body", "ask late commit")
	redistest.Eventually(s.t, "a message in transmission", func() bool { return s.counts("front")["transmission"] == 1.0 })
	s.must("queue", "enable", "late")
}

func resubmits(s cli, id string) {
	s.must("send", "last", "--id", id, "--body", "once")
	var dead []map[string]any
	redistest.Eventually(s.t, "a dead letter", func() bool {
		dead = s.must("deadletter", "list", "last", "--where", "sys.MessageId = '"+id+"'").lines(s.t)
		return len(dead) == 1
	})
	s.must("deadletter", "resubmit", "last", jsonNumber(dead[0]["sequence_number"]))
}

// losesTheLease has the server say that the lease of every reader of the queue has ended, while a handler runs.
func losesTheLease(s cli, id string) {
	s.must("send", "slow", "--id", id, "--body", "sleep 50s")
	allRun(s)
	opt, err := redis.ParseURL(s.redis)
	if err != nil {
		s.t.Fatal(err)
	}
	db := redis.NewClient(opt)
	defer db.Close()
	readers := "{" + s.ns + "/slow}:rd"
	names, err := db.ZRange(s.t.Context(), readers, 0, -1).Result()
	if err != nil || len(names) != 1 {
		s.t.Fatal(names, err)
	}
	redistest.Eventually(s.t, "the reader to be forgotten", func() bool { // it may just renew its lease
		err := db.ZAddXX(s.t.Context(), readers, redis.Z{Score: 1, Member: names[0]}).Err()
		return err == nil && errors.Is(db.ZScore(s.t.Context(), readers, names[0]).Err(), redis.Nil)
	})
}

// allRun waits until handlers have all messages of the queue slow: a lost one comes again at once.
func allRun(s cli) {
	redistest.Eventually(s.t, "the handlers to run", func() bool { n := s.counts("slow"); return n["ready"] == 0.0 && n["locked"] != 0.0 })
}

// TestSpanShapes brings about every way that an attempt can go, and holds the table in testdata/spanshapes.golden to the spans that come of it.
func TestSpanShapes(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	c := newCollector(t)
	s := newCLI(t)
	p := serveActs(t, s, "2s", "4s")
	attempts := make([]*otlp.Span, len(ways))
	id := ""
	for i, w := range ways {
		if w.do != nil {
			id = "way-" + string(rune('a'+i))
			w.do(s, id)
		}
		with := w.with
		if !w.conversed {
			with = append([]string{"messaging.message.id", id}, with...)
		}
		if slices.Contains(with, "released") {
			// What is only locked is given back without an attempt.
			redistest.Eventually(t, "a line of the handler", func() bool { return strings.Contains(p.err.String(), `"message_id":"`+id+`"`) })
			p.end()
		}
		found := c.await("process "+w.queue, with...)
		if len(found) != 1 && !w.repeats {
			t.Fatalf("%s: %d spans, want 1", w.name, len(found))
		}
		attempts[i] = found[0]
	}
	rows := make([]string, len(ways))
	for i, w := range ways {
		rows[i] = c.row(w.name, attempts[i])
	}
	got := strings.Join(rows, "\n") + "\n"
	page := filepath.Join("testdata", "spanshapes.golden")
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	table := regexp.MustCompile(`(\| Attempt \|[^\n]*\n\|[-|]+\|\n)((?:\|[^\n]*\n)*)`)
	found := table.FindSubmatch(text)
	if found == nil {
		t.Fatal("testdata/spanshapes.golden has no table of attempts")
	}
	if string(found[2]) == got {
		return
	}
	if *update {
		if err := os.WriteFile(page, table.ReplaceAll(text, []byte("${1}"+strings.ReplaceAll(got, "$", "$$"))), 0o600); err != nil {
			t.Fatal(err)
		}
		return
	}
	t.Errorf("testdata/spanshapes.golden has other spans (-update writes them):\n%s\nthe spans are:\n%s", found[2], got)
}

// row describes the spans of an attempt: what it is below, what it links to, its own attributes, and what is below it.
func (c *otlpCollector) row(way string, s *otlp.Span) string {
	byID := map[string]*otlp.Span{}
	for _, other := range c.all() {
		byID[spanKey(other.TraceId, other.SpanId)] = other
	}
	kind := func(s *otlp.Span) string {
		if s == nil {
			return "?"
		}
		first, _, _ := strings.Cut(s.Name, " ")
		return first
	}
	parent := "none: a new trace"
	if len(s.ParentSpanId) > 0 {
		parent = "`" + kind(byID[spanKey(s.TraceId, s.ParentSpanId)]) + "`"
	}
	var links, below []string
	for _, l := range s.Links {
		to := strings.ReplaceAll(attributeOf(l.Attributes, "parley.link"), "_", " ")
		if byID[spanKey(l.TraceId, l.SpanId)] == nil {
			to += " (which was not exported)"
		}
		links = append(links, to)
	}
	for _, other := range c.all() {
		if string(other.TraceId) == string(s.TraceId) && string(other.ParentSpanId) == string(s.SpanId) {
			below = append(below, "`"+kind(other)+"`")
		}
	}
	slices.Sort(below)
	status := "unset"
	if s.Status.GetCode() == otlp.Status_STATUS_CODE_ERROR {
		status = "error"
	}
	cells := []string{way, parent, strings.Join(links, ", "), code(attributeOf(s.Attributes, "parley.outcome")), code(attributeOf(s.Attributes, "error.type")), status, strings.Join(below, ", ")}
	for i := range cells {
		if cells[i] == "" {
			cells[i] = "-"
		}
	}
	return "| " + strings.Join(cells, " | ") + " |"
}

func code(s string) string {
	if s == "" {
		return ""
	}
	return "`" + s + "`"
}

// jsonNumber writes a whole number that was read from JSON.
func jsonNumber(v any) string {
	n, _ := v.(float64)
	return strconv.FormatInt(int64(n), 10)
}
