package pages

import (
	"regexp"
	"strings"
	"testing"
)

// varying is what differs from run to run, and what stands for it.
var varying = []struct {
	what *regexp.Regexp
	is   string
}{
	{regexp.MustCompile(`\(from PARLEY_REDIS\)`), "(the default)"},    // a reader's Redis is the default one
	{regexp.MustCompile(`(?m)^\S+: line \d+: +\d+ Killed .*\n?`), ""}, // an interactive shell says it elsewhere
	{regexp.MustCompile(`((Mon|Tue|Wed|Thu|Fri|Sat|Sun) )?\d{4}-\d\d-\d\d([T ]\d\d:\d\d(:\d\d)?(\.\d+)?)?`), "TIME"},
	{regexp.MustCompile(`\b\d\d:\d\d:\d\d(\.\d+)?\b`), "TIME"},
	{regexp.MustCompile(`\b[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}\b`), "UUID"},
	{regexp.MustCompile(`\b([0-9a-f]{64}|[0-9a-f]{12})\b`), "SHA256"}, // whole, or as much as people need
	{regexp.MustCompile(`\b([0-9A-Z]{11}|[2-7A-Z]{14})\b`), "ID"},     // of a message, from a client or a handler
	{regexp.MustCompile(`\b\d{13}-\d+\b`), "ID"},                      // of an event
	{regexp.MustCompile(`\b[\w.-]+:\d{3,}\b`), "HOST"},
	{regexp.MustCompile(`\b(\d+(\.\d+)?(µs|ms|s|m|h))+\b`), "SPAN"},
	{regexp.MustCompile(`(?m)[ \t]+$`), ""},
	{regexp.MustCompile(` {2,}`), " "},
}

func plain(text string) string {
	for _, v := range varying {
		text = v.what.ReplaceAllString(text, v.is)
	}
	return strings.TrimSpace(text)
}

// matches reports whether a command printed what a page shows.
func matches(shown, printed string) bool {
	var pattern strings.Builder
	pattern.WriteString(`^`)
	for _, line := range strings.Split(plain(shown), "\n") { // each with the line break in front of it
		if line == "…" {
			pattern.WriteString(`(\n.*)*`)
			continue
		}
		pattern.WriteString(`\n` + strings.ReplaceAll(regexp.QuoteMeta(line), "…", `.*`))
	}
	return regexp.MustCompile(pattern.String() + `$`).MatchString("\n" + plain(printed))
}

func TestMatches(t *testing.T) {
	for _, tc := range []struct {
		name, shown, printed string
		want                 bool
	}{
		{"the same", "a\nb", "a\nb\n", true},
		{"another word", "sent 1", "sent 2", false},
		{"a line more", "a", "a\nb", false},
		{"a line less", "a\nb", "a", false},
		{"times, ids and ports", "id OXYK7WGD3K1 at 2026-12-21 10:41:54.384 UTC on 127.0.0.1:6379, 2.1s", "id OVVT5FWMHD1 at 2027-01-02 00:00:00.001 UTC on 127.0.0.1:40123, 900ms", true},
		{"versions of a plugin", "version 14228ec480fa", "version 8e0630a87f94", true},
		{"wider columns", "A  B\n1  2", "A     B\n1     2", true},
		{"any text in a line", "error: …, stopped", "error: x, stopped", true},
		{"no text of another line", "error: …", "error: x\ny", false},
		{"any lines", "a\n…\nd", "a\nb\nc\nd", true},
		{"no lines are any lines", "a\n…\nd", "a\nd", true},
		{"any lines first", "…\nc", "a\nb\nc", true},
		{"a dot is a dot", "a.b", "axb", false},
	} {
		if got := matches(tc.shown, tc.printed); got != tc.want {
			t.Errorf("%s: got %v", tc.name, got)
		}
	}
}
