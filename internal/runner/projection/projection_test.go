package projection

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"parley/internal/testkit/tier"
)

// TestAppend: what each form of a spec takes, and how it is written.
func TestAppend(t *testing.T) {
	for _, tc := range []struct{ name, spec, document, want string }{
		{"members by name", `{action repository{full_name}}`, ` { "id":1, "action" : "opened", "repository":{"id":2,"full_name":"a/b"} } `, `{"action":"opened","repository":{"full_name":"a/b"}}`},
		{"whole document", ``, " [1, 2]\n", `[1, 2]`},
		{"no member", `{}`, `{"a":1}`, `{}`},
		{"white space inside of a whole value", `{a}`, "{\"a\": { \"b\" :\t1 } }", "{\"a\":{ \"b\" :\t1 }}"},
		{"duplicates stay, in order", `{a b}`, `{"a":1,"b":2,"a":3}`, `{"a":1,"b":2,"a":3}`},
		{"capitals count for nothing", `{Name}`, `{"NAME":1,"name":2,"nam":3}`, `{"NAME":1,"name":2}`},
		{"ſ and the Kelvin sign are letters", `{sk}`, `{"ſK":1,"SK":2}`, `{"ſK":1,"SK":2}`},
		{"and in a spec, too", `{ſK}`, `{"sk":1}`, `{"sk":1}`},
		{"escaped names", `{a é}`, `{"\u0061":1,"\u00E9":2,"\u0062":3}`, `{"\u0061":1,"\u00E9":2}`},
		{"a name of escapes only", `{abc}`, `{"\u0061\u0062\u0063":1}`, `{"\u0061\u0062\u0063":1}`},
		{"quoted names", `{"a b" "*" "\u0063" ""}`, `{"a b":1,"*":2,"c":3,"":4,"d":5}`, `{"a b":1,"*":2,"c":3,"":4}`},
		{"others", `{a{b} *{c}}`, `{"a":{"b":1,"c":2},"x":{"b":3,"c":4}}`, `{"a":{"b":1},"x":{"c":4}}`},
		{"others by the first letter of a name", `{ab *{c}}`, `{"ax":{"b":3,"c":4}}`, `{"ax":{"c":4}}`},
		{"each element", `{a{b}}`, `{"a":[{"b":1,"c":2}, 3, [ {"c":4} ,[]]]}`, `{"a":[{"b":1},3,[{},[]]]}`},
		{"an array at the top", `{b}`, `[ {"b":1,"c":2} ]`, `[{"b":1}]`},
		{"values without members", `{a{b} c{b} d{b}}`, `{"a":null,"c":"x","d":-1.5E+3}`, `{"a":null,"c":"x","d":-1.5E+3}`},
		{"invalid UTF-8", `{a b}`, "{\"a\":\"\xff\",\"\xfe\":1}", "{\"a\":\"\xff\"}"},
		{"invalid UTF-8 in a name is U+FFFD", "{\uFFFD}", "{\"\xfe\":1,\"\\ud800\":2}", "{\"\xfe\":1,\"\\ud800\":2}"},
		{"lone surrogates", `{a}`, `{"a":"\ud800\udbff"}`, `{"a":"\ud800\udbff"}`},
	} {
		t.Run(tc.name, func(t *testing.T) {
			p, err := Parse(tc.spec)
			if err != nil {
				t.Fatal(err)
			}
			got, err := p.Append([]byte("before "), []byte(tc.document))
			if err != nil || string(got) != "before "+tc.want {
				t.Errorf("got %s, %v, want %s", got, err, tc.want)
			}
		})
	}
}

// TestAppendAllocatesNothing once its buffers are there: it runs for each message.
func TestAppendAllocatesNothing(t *testing.T) {
	tier.NoRace(t)
	p, _ := Parse("{action repository{full_name}}")
	document, buf := []byte(`{"action":"opened","repository":{"id":1,"full_name":"a/b"},"x":[1,{}]}`), make([]byte, 0, 100)
	if n := testing.AllocsPerRun(1000, func() { _, _ = p.Append(buf, document) }); n > 0 {
		t.Errorf("got %v allocations a document", n)
	}
}

// TestSpecs: which specs there are.
func TestSpecs(t *testing.T) {
	nested := func(levels int) string { return strings.Repeat("{a", levels) + strings.Repeat("}", levels) }
	for _, spec := range []string{
		"", " \t\r\n", "{}", "{a}", "{a,b}", `{a"b"c}`, "{a{}b}", "{*}", "{a*}", `{* "*"}`, " { a , } ", `{"a\"}"}`, `{"\ud800"}`, "{a:b}", "{a{b}c{b}}", "{\x00}",
		nested(MaxLevel), "{" + strings.Repeat("a", MaxSpec-2) + "}",
	} {
		if _, err := Parse(spec); err != nil {
			t.Errorf("%.40q is refused: %v", spec, err)
		}
	}
	for _, spec := range []string{
		"a", "\x00", "{}\x00{", "{", "}", "{}}", "{}{}", "{a", "{{}}", "{a{}{}}", "*", `"a"`, "{a a}", "{a A}", "{s ſ}", `{a "\u0061"}`, "{* *}", `{"a}`, `{"a\"}`, `{"\x"}`, "{\"\n\"}",
		"{\xff}", "{a{b b}}", nested(MaxLevel + 1), "{" + strings.Repeat("a", MaxSpec-1) + "}",
	} {
		if _, err := Parse(spec); !errors.Is(err, ErrSpec) {
			t.Errorf("%.40q gives %v, want ErrSpec", spec, err)
		}
	}
}

// TestOffset: where a document stops being JSON.
func TestOffset(t *testing.T) {
	for _, tc := range []struct {
		document string
		want     int
	}{
		{"", 0},
		{"x", 0},
		{` {"a":1,}`, 8},
		{"{}{", 2},
		{`0"`, 1},
		{`{"a":[1`, 7}, // it ends too early
		{`{"a":[1x`, 7},
		{"tru", 3},
		{"trx", 2},
		{"Ê", 0},
		{`{“a”:1}`, 1},
		{`"C:\users"`, 5},
		{"[1e", 3},
		{`"\`, 2},
		{`{"a":1} `, 8}, // nothing is wrong
		{"12", 2},
		{strings.Repeat("[", 10001), 10000}, // a level too many
	} {
		if got := Offset([]byte(tc.document)); got != tc.want {
			t.Errorf("%.20s: got %d, want %d", tc.document, got, tc.want)
		}
	}
}

// TestErrors: what is no JSON, and what is nested too deep, whether it is wanted or not. encoding/json is the judge of both.
func TestErrors(t *testing.T) {
	nested := func(open, shut string, levels int) string {
		return strings.Repeat(open, levels) + "1" + strings.Repeat(shut, levels)
	}
	for _, tc := range []struct {
		name, document string
		want           error
	}{
		{"empty", "", ErrFormat},
		{"white space", " ", ErrFormat},
		{"two documents", "{} {}", ErrFormat},
		{"text behind it", "{}x", ErrFormat},
		{"cut off", `{"a":[1`, ErrFormat},
		{"a comma too many", `{"a":[1,]}`, ErrFormat},
		{"behind what is wanted", `{"a":1,"b":01}`, ErrFormat},
		{"no string for a name", `{1:1}`, ErrFormat},
		{"10,000 arrays", nested("[", "]", 10000), nil},
		{"10,001 arrays", nested("[", "]", 10001), ErrTooDeep},
		{"1,000,000 arrays", nested("[", "]", 1000000), ErrTooDeep},
		{"10,000 wanted objects", nested(`{"a":`, "}", 10000), nil},
		{"10,001 wanted objects", nested(`{"a":`, "}", 10001), ErrTooDeep},
		{"10,000 other objects", nested(`{"b":`, "}", 10000), nil},
		{"10,001 other objects", nested(`{"b":`, "}", 10001), ErrTooDeep},
		{"wrong before it is too deep", "[x" + nested("[", "]", 10001), ErrFormat},
		{"wrong at the greatest depth", strings.Repeat("[", 10000) + "1[", ErrFormat},
		{"a number of a megabyte", strings.Repeat("1", 1<<20), nil},
		{"a name of a megabyte", `{"` + strings.Repeat("a", 1<<20) + `":1}`, nil},
		{"a wanted name 100,000 times", `{"a":1` + strings.Repeat(`,"a":1`, 100000) + "}", nil},
	} {
		for _, spec := range []string{"", "{a}", "{a{a}}", "{*{*{*}}}"} {
			p, _ := Parse(spec)
			got, err := p.Append(nil, []byte(tc.document))
			if !errors.Is(err, tc.want) || len(got) > len(tc.document) || err != nil && got != nil {
				t.Errorf("%s, spec %q: %d bytes, %v, want %v", tc.name, spec, len(got), err, tc.want)
			}
		}
		if json.Valid([]byte(tc.document)) != (tc.want == nil) {
			t.Errorf("%s: encoding/json disagrees", tc.name)
		}
	}
}
