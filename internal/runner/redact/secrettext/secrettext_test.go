package secrettext

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

func TestEachByteMayBeEscaped(t *testing.T) {
	f := NewFinder([]string{"Tr@in!2030x", "a/b c%25é"})
	for text, want := range map[string]string{
		"?key=Tr%40in!2030x&":  "?key=***&", // encodeURIComponent
		"%54r%2540in%212030x":  "***",
		`"Tr\u0040in\x212030x`: `"***`,
		`a\/b+c%2525%c3%A9`:    "***",
		"a%252Fb%2Bc%25é":      "***",
		"Tr%41in!2030x 100%":   "Tr%41in!2030x 100%",
	} {
		if got := f.RedactExcerpt(text, false, false); got != want {
			t.Errorf("%s became %s, want %s", text, got, want)
		}
	}
	if got := f.RedactExcerpt("0in%212030x and Tr%40in%2", true, true); got != "*** and ***" {
		t.Errorf("an excerpt became %s", got)
	}
}

func FuzzRedact(f *testing.F) {
	for seed := range uint64(20) {
		f.Add([]string{"Tr@in!2030x", `%25%%\\x41\`, "+ %2B é%"}[seed%3], seed)
	}
	f.Fuzz(func(t *testing.T, secret string, seed uint64) {
		secret = "<" + secret[:min(len(secret), 100)] + ">"
		random, text := rand.New(rand.NewPCG(seed, 0)), "z"
		for _, b := range []byte(secret) {
			forms := []string{string([]byte{b}), fmt.Sprintf("%%%02X", b), fmt.Sprintf("%%25%02x", b), fmt.Sprintf(`\u%04x`, b)}
			text += forms[random.IntN(len(forms))]
		}
		text += "z"
		finder := NewFinder([]string{secret})
		for cut := range len(text) {
			first, held := finder.Redact(text[:cut], true)
			second, _ := finder.Redact(held+text[cut:], false)
			if first+second != "z***z" {
				t.Fatalf("%q, cut at %d, became %q", text, cut, first+second)
			}
		}
	})
}

func TestAmbiguousEscapesDoNotBacktrack(t *testing.T) {
	text := strings.Repeat(`\`, 100)
	if got := NewFinder([]string{text[:50] + "!"}).RedactExcerpt(text, false, false); got != text {
		t.Errorf("got %s", got)
	}
}
