package guest

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

// TestSDKJSON: in a guest Message.JSON does what json.Unmarshal does, also with what is no JSON and what is deeper than anybody reads.
func TestSDKJSON(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	p := load(t, goGuest(t, "testdata/decode"), Options{})
	all := webhooks(t)
	for _, body := range []string{
		"", " ", "null", `{"action":1}`, `{"action":"a","x":[1,]}`, `{"ACTION":"a","\u017fender":{"login":"b"}}`, `[{"item":"a","quantity":"b"},{}]`,
		`{"x":` + strings.Repeat("[", 10_000) + strings.Repeat("]", 10_000) + "}", order(2_000),
	} {
		all = append(all, invocation(plain(body)))
	}
	for _, inv := range all {
		wantCommit(t, p.Run(t.Context(), inv))
	}
}

// order is a body of which everything is wanted.
func order(lines int) string {
	list := make([]string, lines)
	for i := range list {
		list[i] = fmt.Sprintf(`{"item": "chair %d", "quantity": %d, "price": %d.95, "labels": ["wood", "new"], "note": null}`, i, i%9, i)
	}
	return "[\n  " + strings.Join(list, ",\n  ") + "\n]"
}

// decoding is a way to decode a body, and how long that took.
type decoding struct {
	name   string
	run    func(body int)
	rounds []float64 // seconds for all bodies
	best   []float64 // least seconds for each
}

// guestDecodings are the ways by which a guest decodes the bodies of messages, named by their type.
func guestDecodings(b *testing.B, p *Plugin, invs []*host.Invocation, names ...string) []*decoding {
	b.Helper()
	ways := make([]*decoding, len(names))
	for i, name := range names {
		own := make([]*host.Invocation, len(invs))
		for k, inv := range invs {
			m := inv.Unit.Messages[0]
			m.Type = name
			own[k] = invocation(m)
		}
		ways[i] = &decoding{name: name, run: func(body int) {
			if r := p.Run(context.Background(), own[body]); r.Settlement.Verdict != model.VerdictCommit {
				b.Fatalf("%s: %+v", name, r.Settlement)
			}
		}}
	}
	return ways
}

// round decodes each body in each way, body by body.
func round(ways []*decoding, bodies int) {
	for _, w := range ways {
		w.rounds = append(w.rounds, 0)
		if w.best == nil {
			w.best = slices.Repeat([]float64{math.MaxFloat64}, bodies)
		}
	}
	for body := range bodies {
		for _, w := range ways {
			start := time.Now()
			w.run(body)
			took := time.Since(start).Seconds()
			w.rounds[len(w.rounds)-1] += took
			w.best[body] = min(w.best[body], took)
		}
	}
}

// BenchmarkDecode compares Message.JSON with what it stands in for: where little is wanted with json.Unmarshal outside of the sandbox, where
// everything is with json.Unmarshal in the guest. One round an iteration.
func BenchmarkDecode(b *testing.B) {
	p := load(b, goGuest(b, "testdata/decode"), Options{})
	hooks, orders := webhooks(b), []*host.Invocation{invocation(plain(order(120)))}
	few := append(guestDecodings(b, p, hooks, "hook by JSON", "hook by Unmarshal"), &decoding{name: "hook by Unmarshal, native", run: func(body int) {
		var hook struct {
			Action     string `json:"action"`
			Repository struct {
				FullName string `json:"full_name"`
			} `json:"repository"`
			Sender struct {
				Login string `json:"login"`
			} `json:"sender"`
		}
		if err := json.Unmarshal(hooks[body].Unit.Messages[0].Body, &hook); err != nil {
			b.Fatal(err)
		}
	}})
	all := guestDecodings(b, p, orders, "order by JSON", "order by Unmarshal")
	for b.Loop() {
		round(few, len(hooks))
		for range 50 {
			round(all, len(orders))
		}
	}
	b.ReportMetric(0, "ns/op")
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "\ndecoding JSON (%d interleaved rounds)\tmedian\tby the minimum of each\tat most\tverdict\n", len(few[0].rounds))
	few[0].row(table, few[2], 1)
	few[1].row(table, few[2], 0)
	all[0].row(table, all[1], 1.05)
	if err := table.Flush(); err != nil {
		b.Fatal(err)
	}
}

// row prints how long d took of the time of another way.
func (d *decoding) row(table *tabwriter.Writer, of *decoding, most float64) {
	ratios := make([]float64, len(d.rounds))
	for i := range ratios {
		ratios[i] = d.rounds[i] / of.rounds[i]
	}
	byMedian, byMinimum := median(ratios), total(d.best)/total(of.best)
	limit, verdict := "-", "-"
	if most > 0 {
		limit, verdict = fmt.Sprintf("%.2f x", most), judge(byMedian <= most, byMinimum <= most)
	}
	fmt.Fprintf(table, "%s, of %s\t%s %.2f x\t%s %.2f x\t%s\t%s\n", d.name, of.name, duration(1e9*median(d.rounds)/float64(len(d.best))), byMedian,
		duration(1e9*total(d.best)/float64(len(d.best))), byMinimum, limit, verdict)
}
