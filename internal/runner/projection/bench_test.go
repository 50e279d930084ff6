package projection

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// BenchmarkWebhooks cuts each of the 273 real webhook bodies down to three members, and decodes the same with encoding/json for comparison.
func BenchmarkWebhooks(b *testing.B) {
	files, _ := filepath.Glob("../../../plugins/examples/github-triage/testdata/*.json")
	var bodies [][]byte
	size := 0
	for _, name := range files {
		body, err := os.ReadFile(name)
		if err != nil {
			b.Fatal(err)
		}
		bodies, size = append(bodies, body), size+len(body)
	}
	all := func(b *testing.B, read func(body []byte) error) {
		b.SetBytes(int64(size))
		b.ReportAllocs()
		for b.Loop() {
			for _, body := range bodies {
				if err := read(body); err != nil {
					b.Fatal(err)
				}
			}
		}
		b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N*len(bodies)), "µs/body")
	}
	p, _ := Parse("{action repository{full_name} sender{login}}")
	var buf []byte
	b.Run("projection", func(b *testing.B) {
		all(b, func(body []byte) (err error) {
			buf, err = p.Append(buf[:0], body)
			return err
		})
	})
	b.Run("encoding-json", func(b *testing.B) {
		all(b, func(body []byte) error {
			var v struct {
				Action     string
				Repository struct {
					FullName string `json:"full_name"`
				}
				Sender struct{ Login string }
			}
			return json.Unmarshal(body, &v)
		})
	})
}

// BenchmarkHostile looks for documents of a megabyte that are dear by the byte, with specs that want much of them.
func BenchmarkHostile(b *testing.B) {
	deep := strings.Repeat("[", 5000) + strings.Repeat("]", 5000) + ","
	deepObjects := strings.Repeat(`{"":`, 5000) + "1" + strings.Repeat("}", 5000) + ","
	for _, tc := range []struct{ name, spec, open, piece, shut string }{
		{"empty arrays", "{*}", "[", "[],", "1]"},
		{"empty objects", "{*{*}}", "[", "{},", "1]"},
		{"digits", "{*}", "[", "1,", "1]"},
		{"empty names that are wanted", `{""{a}}`, "{", `"":1,`, `"":1}`},
		{"empty names that are not", `{a}`, "{", `"":1,`, `"":1}`},
		{"names that are nearly wanted", `{aa}`, "{", `"a":1,`, `"":1}`},
		{"escaped names", `{aaaaaaaa}`, "{", `"\u0061":1,`, `"":1}`},
		{"names of capitals that are no ASCII", "{" + strings.Repeat("É", 100) + "}", "{", `"` + strings.Repeat("É", 500) + `":1,`, `"":1}`},
		{"names of invalid UTF-8", "{" + strings.Repeat("É", 100) + "}", "{", `"` + strings.Repeat("\xff", 500) + `":1,`, `"":1}`},
		{"names of three bytes a letter", "{" + strings.Repeat("É", 100) + "}", "{", `"` + strings.Repeat("Ẁ", 300) + `":1,`, `"":1}`},
		{"names of a letter", "{É}", "{", `"é":1,`, `"":1}`},
		{"deep arrays", "{*}", "[", deep, "1]"},
		{"deep arrays, unread", "", "[", deep, "1]"},
		{"deep objects, unread", "", "[", deepObjects, "1]"},
		{"invalid UTF-8", "", `"`, "\xff", `"`},
		{"line ends", "", `"`, `\n`, `"`},
		{"cut off in the depth", "", "[", deep, strings.Repeat(`{"":`, 5000)},
	} {
		b.Run(tc.name, func(b *testing.B) {
			p, err := Parse(tc.spec)
			if err != nil {
				b.Fatal(err)
			}
			document := []byte(tc.open + strings.Repeat(tc.piece, (1<<20)/len(tc.piece)) + tc.shut)
			var buf []byte
			for b.Loop() {
				got, err := p.Append(buf[:0], document)
				if err == nil {
					buf = got
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(document)), "ns/byte")
		})
	}
}

// BenchmarkSpecs looks for specs that are dear by the byte.
func BenchmarkSpecs(b *testing.B) {
	var names, objects strings.Builder
	for i := range 10000 {
		fmt.Fprintf(&names, "%x ", i)
		fmt.Fprintf(&objects, "%x{a}", i)
	}
	for _, tc := range []struct{ name, spec string }{
		{"names", "{" + names.String() + "}"},
		{"objects", "{" + objects.String()[:40000] + "}"},
		{"a name of capitals that are no ASCII", "{" + strings.Repeat("É", 30000) + "}"},
	} {
		b.Run(tc.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				_, _ = Parse(tc.spec)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(tc.spec)), "ns/byte")
		})
	}
}
