package filter_test

import (
	"sync"
	"testing"

	"parley/internal/model/filter"
)

// simple are filters as most subscriptions have them.
var simple = []string{
	"color = 'red'",
	"color = 'red' AND quantity > 3",
	"sys.Label = 'orders'",
	"color IN ('blue', 'green', 'red')",
	"color LIKE '%e%' AND NOT price > 10",
	"missing = 5 OR quantity + 1 = 6",
}

func TestFiltersAllocateNothing(t *testing.T) {
	m := order()
	for _, text := range simple {
		f := compile(t, text)
		if n := testing.AllocsPerRun(100, func() { _, _ = f.Evaluate(m) }); n != 0 {
			t.Errorf("%s: %v allocations a message, want none", text, n)
		}
	}
}

// TestRulesAreSharedByGoroutines shows its worth under the race detector.
func TestRulesAreSharedByGoroutines(t *testing.T) {
	m, change := order(), action(t, "SET quantity = quantity + 1; REMOVE color")
	var rules []filter.Rule
	for _, text := range simple {
		rules = append(rules, filter.Rule{Name: text, Filter: compile(t, text)}, filter.Rule{Name: text, Filter: compile(t, text), Action: change})
	}
	var all sync.WaitGroup
	for range 8 {
		all.Go(func() {
			for range 100 {
				copies, refused := filter.Route(rules, m)
				if len(copies) != 1+len(simple) || len(refused) != 0 || copies[1].Message.Get("quantity") != filter.Int(6) {
					t.Errorf("got %d copies and %v, want %d", len(copies), refused, 1+len(simple))
				}
				_ = rules[0].Filter.Explain(m).String()
			}
		})
	}
	all.Wait()
}

// BenchmarkFilters is the time of one filter on one message.
func BenchmarkFilters(b *testing.B) {
	m := order()
	for _, text := range simple {
		f := compile(b, text)
		b.Run(text, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				_, _ = f.Evaluate(m)
			}
		})
	}
}
