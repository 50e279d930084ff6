package catalog

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"parley/broker/redisbroker/internal/record"
)

func readWhole(t *testing.T, version string, entries map[string]string) *Known {
	t.Helper()
	d := NewDirectory(nil, nil)
	if err := d.fill(1, version, entries); err != nil {
		t.Fatal(err)
	}
	return d.Now()
}

func TestChangesGiveWhatAFullReadDoes(t *testing.T) {
	random, entries := rand.New(rand.NewPCG(1, 2)), map[string]string{}
	known, entriesOfKnown := readWhole(t, record.Stamp(0, ""), entries), map[string]string{}
	describe := func(k *Known) any {
		return []any{k.Version, k.queues, k.Topics, k.byNumber, k.marks, fmt.Sprint(k.plugins, k.declared)}
	}
	var list []string
	for n := range 300 {
		field := func() string { return fmt.Sprint([]string{"q/", "mark/q/"}[random.IntN(2)], random.IntN(5)) }
		value := fmt.Sprintf(`{"Number":"%08x","Revision":%[1]d,"IsPlugin":%t}`, n, random.IntN(2) == 0)
		c := Change{From: record.Stamp(int64(n), ""), To: record.Stamp(int64(n+1), ""), Unset: []string{field()}, Set: map[string]json.RawMessage{field(): []byte(value)}}
		delete(entries, c.Unset[0])
		for field := range c.Set {
			entries[field] = value
		}
		if list = slices.Insert(list, 0, c.Encode()); random.IntN(3) > 0 {
			continue
		}
		next := known.after(chain(list, known.Version, c.To))
		if got, want := describe(next), describe(readWhole(t, c.To, entries)); !reflect.DeepEqual(got, want) {
			t.Fatalf("got %v, want %v", got, want)
		}
		if !reflect.DeepEqual(describe(known), describe(readWhole(t, known.Version, entriesOfKnown))) {
			t.Fatalf("version %s has changed", known.Version)
		}
		known, entriesOfKnown = next, maps.Clone(entries)
	}
}

func TestAChainWithAGapIsNotFollowed(t *testing.T) {
	list := []string{`{"From":"4","To":"5"}`, `{"From":"3","To":"4"}`, "damaged", `{"From":"1","To":"2"}`}
	for _, c := range []struct {
		from, to string
		want     int
	}{{"3", "5", 2}, {"3", "4", 1}, {"1", "5", 0}, {"4", "6", 0}, {"5", "4", 0}} {
		if got := chain(list, c.from, c.to); len(got) != c.want {
			t.Errorf("from %s to %s: got %v, want %d changes", c.from, c.to, got, c.want)
		}
	}
}

func TestOnlySmallChangesOfQueuesAreListed(t *testing.T) {
	for name, c := range map[string]Change{
		"another kind":   {From: "1", To: "2", Unset: []string{"mark/schedule/a"}},
		"another format": {From: "1", To: "2|3|v", Unset: []string{"q/a"}},
		"the first":      {To: "2", Unset: []string{"q/a"}},
		"a large one":    {From: "1", To: "2", Unset: []string{"q/" + strings.Repeat("a", maxChangeBytes)}},
	} {
		if got := c.Encode(); got != "" {
			t.Errorf("%s: got %.80s", name, got)
		}
	}
}

func TestARotationVisitsEachPluginInTurn(t *testing.T) {
	known := &Known{plugins: []string{"a", "b", "c", "d", "e"}}
	var r Rotation
	if got := fmt.Sprint(r.Next(known, 2), r.Next(known, 2), r.Next(known, 2), r.Next(known, 9)); got != "[a b] [c d] [e] [a b c d e]" {
		t.Errorf("got %s", got)
	}
}
