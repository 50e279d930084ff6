package filter

import (
	"strings"
	"testing"
	"time"
	"unicode/utf8"
)

var fuzzed = map[string]Value{"n": Int(3), "s": String("red"), "d": Duration(time.Hour), "t": Time(time.Unix(0, 0))}

func sample() *Message {
	m := &Message{}
	m.Set("a", Int(5))
	m.Set("b", String("red"))
	m.Set("c", Float(2.5))
	m.SetSystem(To, String("shop"))
	return m
}

// FuzzFilter holds that any text is read or refused, with work in proportion to its length, and that what a filter prints reads again as the same
// filter.
func FuzzFilter(f *testing.F) {
	for _, text := range []string{
		"a = 5 AND (b = 'red' OR NOT c > 1.5E3)", "a-1 - -(2 - 3) * -c <> +4 / (5 % 3)", "sys.To IN ('it''s', @s) AND user.[a]]b] NOT IN (1)",
		`b NOT LIKE '%\_' ESCAPE '\' OR "x" IS NOT NULL OR EXISTS(p('and'))`, "p(b + newid()) = NULL", "((((", "NOT NOT (a) = TRUE", "--9223372036854775808 = -(-0)", "a = '",
		"body.a.0.[x y].in-1 = body._b OR EXISTS(body.\"c]\")",
	} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var filter *Filter
		var err error
		if work := testing.AllocsPerRun(1, func() { filter, err = CompileSQL(text, fuzzed) }); work > float64(500+20*len(text)) {
			t.Errorf("%.0f allocations for %d bytes", work, len(text))
		}
		if err != nil {
			return
		}
		printed := filter.String()
		p, err := startParser(printed, fuzzed) // it may be longer than a rule
		if err != nil {
			t.Fatalf("%q prints as %q: %v", text, printed, err)
		}
		root, err := p.condition()
		if err != nil {
			t.Fatalf("%q prints as %q: %v", text, printed, err)
		}
		if again := root.String(); again != printed {
			t.Fatalf("%q prints as %q and then as %q", text, printed, again)
		}
		if strings.Contains(printed, "newid") {
			return // it is never the same
		}
		m := sample()
		v, failure := filter.Evaluate(m)
		w, failureAgain := (&Filter{root}).Evaluate(m)
		if v != w || (failure == nil) != (failureAgain == nil) {
			t.Fatalf("%q says %v, %v and printed, as %q, %v, %v", text, v, failure, printed, w, failureAgain)
		}
		if e := filter.Explain(m); e[0].Verdict != v || e.String() == "" {
			t.Fatalf("%q says %v and explains %v", text, v, e)
		}
	})
}

// FuzzAction holds the same of actions, and that one leaves the message as it was.
func FuzzAction(f *testing.F) {
	for _, text := range []string{"SET a = a + 1; REMOVE b", "SET sys.To = b REMOVE sys.[To], SET [x]]y] = @d", "SET a = 'x'; SET", "REMOVE p('a')"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		action, err := CompileAction(text, fuzzed)
		if err != nil {
			return
		}
		printed := action.String()
		p, err := startParser(printed, fuzzed)
		if err != nil {
			t.Fatalf("%q prints as %q: %v", text, printed, err)
		}
		if again, err := p.action(); err != nil || again.String() != printed {
			t.Fatalf("%q prints as %q and then as %v, %v", text, printed, again, err)
		}
		m := sample()
		_, _ = action.Apply(m)
		if m.Get("a") != Int(5) || m.Get("b") != String("red") || m.System(To) != String("shop") || len(m.user) != 3 {
			t.Fatalf("%q changed the message itself", text)
		}
	})
}

// characters are the characters of a text; a byte that is no UTF-8 is one.
func characters(text string) []string {
	var all []string
	for text != "" {
		_, size := utf8.DecodeRuneInString(text)
		all, text = append(all, text[:size]), text[size:]
	}
	return all
}

// fits is LIKE as its definition says it, by trying everything: slow, and easy to see right.
func fits(text, pattern []string, escape string) bool {
	switch {
	case len(pattern) == 0:
		return len(text) == 0
	case pattern[0] == escape:
		return len(text) > 0 && text[0] == pattern[1] && fits(text[1:], pattern[2:], escape)
	case pattern[0] == "%":
		return fits(text, pattern[1:], escape) || len(text) > 0 && fits(text[1:], pattern, escape)
	}
	return len(text) > 0 && (pattern[0] == "_" || pattern[0] == text[0]) && fits(text[1:], pattern[1:], escape)
}

// FuzzLike holds LIKE to that definition.
func FuzzLike(f *testing.F) {
	for _, seed := range [][3]string{
		{"red", "r%d", ""},
		{"aaab", "%a_b%", ""},
		{"a%b", "a!%b", "!"},
		{"öäü", "_ä%", ""},
		{"abcabd", "%ab_", ""},
		{"a\xffb", "a_b", ""},
		{"\xff", "\ufffd", ""},
		{"\ufffd", "\ufffd", ""},
		{"xayaz", "%a%a%", "%"},
		{"€", "%\x82%", ""},
	} {
		f.Add(seed[0], seed[1], seed[2])
	}
	f.Fuzz(func(t *testing.T, text, pattern, escape string) {
		if len(text) > 12 || len(pattern) > 10 || utf8.RuneCountInString(escape) > 1 {
			return // the definition takes too long
		}
		p, problem := newPattern(pattern, escape)
		if problem != "" {
			return
		}
		if got, want := p.matches(text), fits(characters(text), characters(pattern), escape); got != want {
			t.Errorf("%q LIKE %q ESCAPE %q is %v, want %v", text, pattern, escape, got, want)
		}
	})
}
