package view

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/model"
)

func TestAChartShowsRatesAndGaps(t *testing.T) {
	t.Parallel()
	history := broker.TrafficHistory{Step: time.Minute, Sampled: []time.Duration{time.Minute, 0, time.Minute, 15 * time.Second}}
	c := newChart("", "", &history, []broker.Traffic{{Enqueued: 60}, {}, {Enqueued: 120}, {Enqueued: 60}}, time.Second, enqueued)
	if s := c.Series[0]; c.Top != "4" || s.Latest != "4" || s.Line != "M 0 75.0h0M 2 50.0 3 0.0h0" {
		t.Errorf("top %s, latest %s, line %s", c.Top, s.Latest, s.Line)
	}
}

func TestTheMapDrawsACycleWithoutOverlap(t *testing.T) {
	t.Parallel()
	m := &Map{}
	node := func(name string) *Node { return m.Add("queue", &Node{Name: name}) }
	for _, edge := range []string{"ab", "ac", "bd", "cd", "db", "xy"} {
		m.Connect(node(edge[:1]), node(edge[1:]), "", "")
	}
	m.LayOut(func(n *Node) bool { return n.Name == "c" })
	places := map[[2]int]bool{}
	for _, n := range m.Nodes {
		places[[2]int{n.X, n.Y}] = true
	}
	if len(m.Nodes) != 4 || len(places) != 4 || len(m.Edges) != 5 {
		t.Errorf("%d nodes in %d places, and %d edges", len(m.Nodes), len(places), len(m.Edges))
	}
}

func TestAWaterfallPlacesBarsOnOneAxis(t *testing.T) {
	t.Parallel()
	at := func(ms int) api.Time { return api.Time(time.UnixMilli(1e12 + int64(ms))) }
	p := NewWaterfall([]api.TraceStep{
		{Step: "send", Time: at(100), Duration: 100 * time.Millisecond},
		{Depth: 1, Step: "message"},
		{Depth: 2, Step: "attempt", Time: at(1000), Duration: 500 * time.Millisecond},
	})
	for i, want := range []time.Duration{0, 100 * time.Millisecond, 500 * time.Millisecond} {
		if row := p.Rows[i]; row.Offset != want || i > 0 && int(row.X+row.Width+0.5) != 100 {
			t.Errorf("row %d starts at %v and ends at %.1f %%", i, row.Offset, row.X+row.Width)
		}
	}
}

func TestBodyViews(t *testing.T) {
	t.Parallel()
	deep := strings.Repeat("[", 5000) + strings.Repeat("]", 5000)
	for _, c := range []struct{ body, format, want string }{
		{`{"b":12345678901234567890.10,"a":["\"x\":"]}`, "json", "{\n  \"b\": 12345678901234567890.10,\n  \"a\": [\n    \"\\\"x\\\":\"\n  ]\n}"},
		{`<a x='1'><b>1 &amp; 2</b><c/></a>`, "xml", "<a x='1'>\n  <b>1 &amp; 2</b>\n  <c/>\n</a>"},
		{"\xff\xfe<\x00a\x00/\x00>\x00", "xml", "<a/>"},
		{`<a><b></a>`, "text", `<a><b></a>`},
		{`{"cut":`, "text", `{"cut":`},
		{deep, "text", deep},
		{"\x00\xff", "hex", "00000000  00 ff                                             |..|\n"},
	} {
		view, got := NewBody([]byte(c.body), ""), ""
		for _, token := range view.Tokens {
			got += token.Text
		}
		if view.Format != c.format || got != c.want {
			t.Errorf("%.40q is shown as %s:\n%.200s", c.body, view.Format, got)
		}
	}
}

func FuzzBodyView(f *testing.F) {
	for _, seed := range []string{`{"a":[1,"b"]}`, `<?xml version="1.0"?><a><b c="d">e</b></a>`, "\xfe\xff\x00a"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		view, shown := NewBody(body, ""), ""
		for _, token := range view.Tokens {
			shown += token.Text
		}
		text, _ := asText(body)
		bare := func(s string) string { return strings.Join(strings.Fields(strings.ReplaceAll(s, "\ufeff", "")), "") }
		if view.Format != "hex" && !view.Truncated && bare(shown) != bare(text) || view.Format == "json" && !view.Truncated && !json.Valid([]byte(shown)) {
			t.Errorf("%q is shown as %q", body, shown)
		}
	})
}

func TestAWaterfallLeadsToTheTraceOfItsFailure(t *testing.T) {
	steps := []api.TraceStep{
		{Step: model.StepAttempt, Outcome: "rolled_back", TraceID: "first"},
		{Step: model.StepAttempt, Outcome: "dead_lettered", TraceID: "final"},
		{Step: model.StepAttempt, Outcome: "committed", TraceID: "sibling"},
	}
	if got := NewWaterfall(steps).TraceID; got != "final" {
		t.Errorf("got the trace %q", got)
	}
}
