package redisbroker

import (
	"strconv"
	"testing"
	"time"
	"unicode/utf8"

	"pgregory.net/rapid"

	"parley/broker"
	"parley/broker/redisbroker/internal/record"
	"parley/broker/redisbroker/internal/scripts"
	"parley/internal/testkit/redistest"
)

// TestScriptsSayTheSizeThatGoSays holds size_of of scripts/lib/entry.lua to the sizes of package broker, with properties of any bytes.
func TestScriptsSayTheSizeThatGoSays(t *testing.T) {
	source, err := scripts.JoinParts([]string{"names", "base", "entry"}, "return size_of(ARGV[1], ARGV[2])\n")
	if err != nil {
		t.Fatal(err)
	}
	odd := rapid.SliceOfN(rapid.OneOf(rapid.SampledFrom([]byte("%|&=,{}$. \x00\n\x7f\xff41")), rapid.Byte()), 0, 12)
	text := rapid.Custom(func(t *rapid.T) string { return string(odd.Draw(t, "bytes")) })
	name := rapid.OneOf(
		text.Filter(func(s string) bool { return s != "" && utf8.ValidString(s) }),
		rapid.SampledFrom([]string{broker.PropertyTraceparent, broker.PropertyTracestate, broker.PropertyBaggage, "Traceparent", "parley", "parley.x", "parley%x", "$x", "%24x"}),
	)
	value := rapid.OneOf(
		rapid.Int64().AsAny(), rapid.Bool().AsAny(), rapid.Float64Range(-1e300, 1e300).AsAny(),
		rapid.Custom(func(t *rapid.T) time.Time { return time.UnixMilli(rapid.Int64Range(0, 1e14).Draw(t, "ms")) }).AsAny(),
	)
	for server, url := range map[string]string{"real": redistest.Shared(t).URL(), "embedded": redistest.StartEmbedded(t).URL()} {
		b, err := Open(t.Context(), Options{URL: url, Namespace: redistest.Namespace(t)})
		if err != nil {
			t.Fatal(err)
		}
		rapid.Check(t, func(t *rapid.T) {
			m := broker.Outgoing{Properties: rapid.MapOfN(name, text, 0, 5).Draw(t, "properties"), Body: []byte(text.Draw(t, "body"))}
			for i, v := range rapid.SliceOfN(value, 0, 3).Draw(t, "values") {
				if err := m.SetProperty("typed "+strconv.Itoa(i), v); err != nil {
					t.Fatal(err)
				}
			}
			for _, standard := range rapid.SliceOfN(rapid.SampledFrom(broker.StandardNames[:]), 0, 3).Draw(t, "standard") {
				*m.Standard(standard) = text.Draw(t, standard)
			}
			head := "|" + strconv.Itoa(len(m.Body)) + "|||1000|S|" + record.RestOf(&m, "m")
			dead := head + "|s:x||7|Mine|a=b%26|1000|0|0|e=f||q"
			for _, h := range []string{head, dead, record.WithUID(head, "0123456789abcdef")} {
				stored, ok := b.dir.Decode("1-0", h, m.Body)
				got, err := b.conn.Redis().Eval(t.Context(), source, []string{b.conn.Keys().Key("size")}, h, m.Body).Int()
				if err != nil || !ok || got != m.Size() || stored.Size() != m.Size() {
					t.Fatalf("%s: %q: the scripts say %d (%v), the stored message %d (%v), its sender %d", server, h, got, err, stored.Size(), ok, m.Size())
				}
			}
		})
		_ = b.Close()
	}
}
