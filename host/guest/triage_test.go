package guest

import (
	"context"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"text/tabwriter"
	"time"

	"parley/host"
	"parley/internal/model"
	"parley/internal/testkit/tier"
)

const triage = "../../plugins/examples/github-triage"

// webhooks is an invocation for each of the real webhook bodies.
func webhooks(t testing.TB) []*host.Invocation {
	t.Helper()
	files, err := filepath.Glob(triage + "/testdata/*.json")
	if err != nil || len(files) != 273 {
		t.Fatalf("%d files, %v", len(files), err)
	}
	all := make([]*host.Invocation, len(files))
	for i, file := range files {
		body, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		m := plain(string(body))
		event, _, _ := strings.Cut(filepath.Base(file), "__")
		m.Properties = map[string]string{"event": event}
		all[i] = invocation(m)
	}
	return all
}

// unmetered makes attempts with one instance in a mode other than metered, as Run does it otherwise.
type unmetered struct{ caller }

func newUnmetered(t testing.TB, m mode, wasm []byte) *unmetered {
	return &unmetered{*newCaller(t, m, wasm)}
}

func (u *unmetered) run(inv *host.Invocation) (res host.Result) {
	if u.in == nil {
		u.in = instantiated(u.t, u.plugin)
	}
	in := u.in
	in.reset(inv)
	in.begin(context.Background(), 0, 0)
	err := u.once(func(ctx context.Context) error { return in.handle.CallWithStack(ctx, in.stack[:]) })
	_, res.Elapsed = in.end()
	res.Settlement.Unit = inv.Unit
	keep := false
	if err != nil {
		in.settleError(&res, err)
	} else {
		keep = in.settle(&res, int32(in.stack[0]))
	}
	in.collect(&res)
	if !keep {
		in.close()
		u.in = nil
	}
	return res
}

// TestTriageIsTheSameMetered: metering changes nothing of what github-triage does with 273 real webhooks.
func TestTriageIsTheSameMetered(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	wasm := goGuest(t, triage)
	p, u := load(t, wasm, Options{}), newUnmetered(t, bare, wasm)
	count := make(map[model.Verdict]int)
	for _, inv := range webhooks(t) {
		got, want := p.Run(t.Context(), inv), u.run(inv)
		if !reflect.DeepEqual(got.Settlement, want.Settlement) {
			t.Errorf("%s: metered\n%+v, bare\n%+v", inv.Unit.Messages[0].Properties["event"], got.Settlement, want.Settlement)
		}
		if got.Fuel == 0 {
			t.Error("no fuel was counted")
		}
		count[got.Settlement.Verdict]++
	}
	if count[model.VerdictCommit] != 235 || count[model.VerdictDeadLetter] != 38 {
		t.Errorf("counts by verdict: %v, want 235 commits and 38 dead letters", count)
	}
}

// BenchmarkTriage compares how fast a guest decodes the 273 webhooks by itself: bare, metered as in production, and with wazero's
// interruption. One round an iteration, the modes interleaved webhook by webhook.
func BenchmarkTriage(b *testing.B) {
	wasm := goGuest(b, "testdata/decode")
	p := load(b, wasm, Options{})
	runs := [modes]func(*host.Invocation) host.Result{
		bare:    newUnmetered(b, bare, wasm).run,
		metered: func(inv *host.Invocation) host.Result { return p.Run(context.Background(), inv) },
		closing: newUnmetered(b, closing, wasm).run,
	}
	hooks := webhooks(b)
	for _, inv := range hooks {
		inv.Unit.Messages[0].Type = "hook by Unmarshal"
	}
	var rounds [modes][]float64 // seconds for all webhooks
	var best [modes][]float64   // least seconds for each of them
	for m := range modes {
		best[m] = slices.Repeat([]float64{math.MaxFloat64}, len(hooks))
	}
	for b.Loop() {
		var sum [modes]float64
		for i, inv := range hooks {
			for m, run := range runs {
				start := time.Now()
				if r := run(inv); r.Settlement.Verdict == model.VerdictRollback {
					b.Fatalf("%s: %+v", mode(m), r.Settlement)
				}
				took := time.Since(start).Seconds()
				sum[m] += took
				best[m][i] = min(best[m][i], took)
			}
		}
		for m := range modes {
			rounds[m] = append(rounds[m], sum[m])
		}
	}
	b.ReportMetric(0, "ns/op")
	if err := printTriage(rounds, best); err != nil {
		b.Fatal(err)
	}
}

func printTriage(rounds, best [modes][]float64) error {
	const least = 3
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	n := float64(len(best[bare]))
	fmt.Fprintf(table, "\n273 webhooks, decoded in the guest (%d interleaved rounds)\tmedian\tby the minimum of each\n", len(rounds[bare]))
	for m := range modes {
		fmt.Fprintf(table, "%s\t%.0f/s\t%.0f/s\n", m, n/median(rounds[m]), n/total(best[m]))
	}
	ratios := make([]float64, len(rounds[bare]))
	for i := range ratios {
		ratios[i] = rounds[closing][i] / rounds[metered][i]
	}
	byMedian, byMinimum := median(ratios), total(best[closing])/total(best[metered])
	fmt.Fprintf(table, "metered over CloseOnContextDone, at least %d x\t%.2f x\t%.2f x\t%s\n", least, byMedian, byMinimum,
		judge(byMedian >= least, byMinimum >= least))
	return table.Flush()
}

func total(of []float64) (sum float64) {
	for _, v := range of {
		sum += v
	}
	return sum
}
