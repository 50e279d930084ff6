package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/broker"
)

// chain defines n anchors of which each has the one before it twice.
func chain(n int, first, format string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "plugins:\n- name: &x0 %s\n", first)
	for i := 1; i <= n; i++ {
		fmt.Fprintf(&b, format+"\n", i, i-1, i-1)
	}
	return b.String()
}

func TestFilesThatWouldTakeTooLong(t *testing.T) {
	deep := func(n int) string {
		var b strings.Builder
		for i := range n {
			b.WriteString(strings.Repeat(" ", i) + "a:\n")
		}
		return b.String()
	}
	for _, c := range []struct{ name, src, want string }{
		{"brackets", strings.Repeat("[", 20_000), "f.yaml:1: nested more than 32 deep"},
		{"many more", strings.Repeat("[", MaxFileBytes), "lines, commas and brackets; split it"},
		{"closed brackets", strings.Repeat("[", 20_000) + strings.Repeat("]", 20_000), "nested more than 32 deep"},
		{"braces", strings.Repeat("{a: ", 20_000), "nested more than 32 deep"},
		{"braces in brackets", "queues:\n" + strings.Repeat("[{a: ", 20_000), "f.yaml:2: a key must be followed by a colon"},
		{"dashes", strings.Repeat("- ", 20_000) + "a", "nested more than 32 deep"},
		{"questions", strings.Repeat("? ", 20_000) + "a", "nested more than 32 deep"},
		{"lines", deep(33), "f.yaml:33: nested more than 32 deep"},
		{"items", "[" + strings.Repeat("a,", MaxValues+1) + "]", "more than 500000 lines, commas and brackets; split it"},
		{"aliases of aliases", chain(40, "[a]", "- config: &x%d [*x%d, *x%d]"), "expanded, the file has more than 500000 values"},
		{"merged keys", chain(40, "{a: b}", "- config: &x%d {<<: *x%d, k: *x%d}"), "expanded, the file has more than 500000 values"},
		{"merged lists", chain(40, "{a: b}", "- config: &x%d {<<: [*x%d, *x%d]}"), "expanded, the file has more than 500000 values"},
		{"merged lines", chain(40, "{a: b}", "- config: &x%d\n    <<: *x%d\n    k: *x%d"), "expanded, the file has more than 500000 values"},
		{"an alias in itself", "queues: &a [*a]", "refers to itself"},
		{"a merge of itself", "plugins:\n- config: &a\n    <<: *a\n", "refers to itself"},
	} {
		t.Run(c.name, func(t *testing.T) {
			_, err := Parse("f.yaml", []byte(c.src))
			if broker.ExitCode(err) != broker.ExitUsage || !strings.Contains(err.Error(), "f.yaml") || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %.300v, want %q", err, c.want)
			}
		})
	}
}

// What real files do stays allowed: shared settings, and many queues.
func TestLargeFilesAreAccepted(t *testing.T) {
	var b strings.Builder
	b.WriteString("queues:\n- {name: first, retry: &r {initial: 1s, max: 5s}}\n")
	for i := range 5000 {
		fmt.Fprintf(&b, "- name: q%d\n  retry:\n    <<: *r\n    jitter: 0.5\n  durable: 1\n", i)
	}
	f, err := Parse("f.yaml", []byte(b.String()))
	if err != nil {
		t.Fatal(err)
	}
	if q := f.Queues[5000]; len(f.Queues) != 5001 || q.Retry.Max == nil || *q.Retry.Jitter != 0.5 {
		t.Errorf("%d queues, the last is %+v", len(f.Queues), q)
	}
}

func TestEndlessFiles(t *testing.T) {
	if _, err := Load("/dev/zero"); broker.ExitCode(err) != broker.ExitUsage || !strings.Contains(err.Error(), "/dev/zero") || !strings.Contains(err.Error(), "larger than the limit of 4194304 bytes") {
		t.Errorf("got %v", err)
	}
	file := filepath.Join(t.TempDir(), "f.yaml")
	if err := os.WriteFile(file, []byte("message_types:\n- {name: a, validation: json_schema, schemas: [/dev/zero]}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := Load(file)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := f.Definitions(nil); err == nil || !strings.Contains(err.Error(), "f.yaml:2: schemas: /dev/zero cannot be read: it is larger than the limit of 4194304 bytes") {
		t.Errorf("got %v", err)
	}
	data, err := ReadFile(file, 1000)
	if err != nil || !strings.HasPrefix(string(data), "message_types") {
		t.Errorf("got %q, %v", data, err)
	}
}
