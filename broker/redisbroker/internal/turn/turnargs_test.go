package turn

import (
	"fmt"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/model"
)

// BenchmarkTurn is what a turn costs besides the server: it settles what the one before handed out.
func BenchmarkTurn(b *testing.B) {
	for _, kind := range []struct{ name, group string }{
		{"plain", ""},
		{"session", "s:x"},
	} {
		for _, n := range []int{1, 8} {
			b.Run(fmt.Sprint(kind.name, n), func(b *testing.B) {
				r, _ := reading()
				r.held = map[uint64]*held{}
				answer := []any{fmt.Sprint(replyHead, "0\n\n", n, "\n", noRange), strings.Repeat("5 9-0 "+kind.group+"\n", n), strings.Repeat("\n", n)}
				for range n {
					answer = append(answer, kind.group+"|3|||1000000|S|m9||", "a\nb")
				}
				req := &model.TurnRequest{Free: []int{5}, Empty: 1, Top: 1}
				var settle []model.Settlement
				b.ReportAllocs()
				for b.Loop() {
					q := r.request(req, settle)
					q.shorten()
					q.Args(&TurnLayout)
					t, ok := readTurn(answer, r.decode, false)
					rep, err := r.accept(q, t)
					if !ok || err != nil || len(rep.Units) != n {
						b.Fatal(ok, err, len(rep.Units))
					}
					settle = settle[:0]
					for _, u := range rep.Units {
						settle = append(settle, model.Settlement{Unit: u})
					}
				}
			})
		}
	}
}

// The script may delete all entries of a row, so only numbers that the reader knows to have none may be missing from it.
func TestARowHasNoOtherEntry(t *testing.T) {
	for _, c := range []struct {
		refs       string
		gaps       []gap
		start, end int64
	}{
		{refs: "9-0 5-0 6-0 12-0 8-0 7-0 10-0 11-0", start: 5, end: 12},
		{refs: "9-0 5-0 6-0 14-0 8-0 7-0 10-0 11-0"},
		{refs: "9-0 5-0 6-0 14-0 8-0 7-0 10-0 11-0", gaps: []gap{{12, 13}}, start: 5, end: 14},
		{refs: "9-0 5-0 6-0 14-0 8-0 7-0 10-0 11-0", gaps: []gap{{13, 13}, {4, 4}}},
		{refs: "9-0 5-0 6-1 12-0 8-0 7-0 10-0 11-0"},
		{refs: "9-0 5-0 6-0/7 12-0 8-0 7-0 10-0 11-0"},
		{refs: "5-0 6-0"},
		{},
	} {
		q := &Request{gaps: c.gaps}
		for i, ref := range strings.Fields(c.refs) {
			q.consume(&broker.Message{Ref: ref}, false, i%2 == 0)
		}
		if q.shorten(); q.RowStart != c.start || q.RowEnd != c.end {
			t.Errorf("%+v: got %d to %d", c, q.RowStart, q.RowEnd)
		}
	}
}
