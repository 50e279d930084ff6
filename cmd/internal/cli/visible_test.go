package cli

import (
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode"

	"parley/cmd/internal/cli/term"
	"parley/internal/testkit/tier"
)

// hostile has one of each kind of what must not reach a terminal: C0, DEL, C1, direction, no width, line and paragraph ends, and tags.
const hostile = "a\x1b[2Jb\x7f\u009b31mc\u202ed\u200be\u2028f\u2029g\ufeffh\U000e0041i\nreason  forged\r\tj"

// wantVisible wants text to hold nothing hidden but the ends of its own lines.
func wantVisible(t *testing.T, what, text string) {
	t.Helper()
	for _, r := range text {
		if r != '\n' && (unicode.IsControl(r) || unicode.In(r, unicode.Cf, unicode.Zl, unicode.Zp)) {
			t.Errorf("%s: %U reaches the terminal in %q", what, r, text)
			return
		}
	}
	for _, line := range strings.Split(text, "\n") {
		if strings.HasPrefix(line, "reason  forged") {
			t.Errorf("%s: a line is forged in %q", what, text)
		}
	}
}

func TestVisible(t *testing.T) {
	t.Parallel()
	want := `a\u001b[2Jb\u007f\u009b31mc\u202ed\u200be\u2028f\u2029g\ufeffh\udb40\udc41i reason  forged  j`
	if got := term.Visible(hostile); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
	for _, text := range []string{"", "Förråd 値段 👍 a\\u001b", term.Visible(hostile)} {
		if got := term.Visible(text); got != text {
			t.Errorf("%q became %q", text, got)
		}
	}
	if got := term.Visible("a\x9bb"); got != "a\ufffdb" {
		t.Errorf("a byte that is no text became %q", got)
	}
}

// TestLogIsVisible: both forms of the log show what others wrote, and JSON keeps the value.
func TestLogIsVisible(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"table", "json"} {
		var out strings.Builder
		slog.New(term.LogHandler(&out, slog.LevelInfo, form == "json")).Info("x", "text", hostile)
		wantVisible(t, form, out.String())
		var line struct {
			Text string `json:"text"`
		}
		if err := json.Unmarshal([]byte(out.String()), &line); form == "json" && (err != nil || line.Text != hostile) {
			t.Errorf("the text became %q (%v)", line.Text, err)
		}
	}
}

// TestTextOfOthersIsVisible: whatever a sender writes, each command shows it on its own line, and JSON keeps the value.
func TestTextOfOthersIsVisible(t *testing.T) {
	tier.NoRace(t)
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: work}]\n")
	s.refused(2, []string{"send", "work", "--body", "x", "--prop", "a\u202eb=1"}, "InvalidName", "holds the character U+202E")
	s.must("send", "work", "--id", "a\u202eb\u200b\u2028", "--body", hostile, "--prop", "k="+hostile, "--prop", "traceparent="+hostile)
	for _, args := range [][]string{{"peek", "work"}, {"receive", "work", "--settle", "dead-letter", "--reason", "r", "--description", hostile}, {"deadletter", "list", "work"}, {"deadletter", "show", "work", "1"}} {
		if args[0] != "receive" {
			wantVisible(t, strings.Join(args, " "), s.table(args...))
		}
		out := s.must(args...).out
		wantVisible(t, "json of "+args[0], out)
		if args[0] == "deadletter" && args[1] == "show" {
			var m struct {
				Properties map[string]string `json:"properties"`
			}
			if err := json.Unmarshal([]byte(out), &m); err != nil || m.Properties["k"] != hostile {
				t.Errorf("the property became %q (%v)", m.Properties, err)
			}
		}
	}
	file := filepath.Join(t.TempDir(), "f.yaml")
	if err := os.WriteFile(file, []byte(`"a\x1b[2J\u202e\nreason  forged": 1`), 0o600); err != nil {
		t.Fatal(err)
	}
	wantVisible(t, "an unknown key", s.refused(2, []string{"apply", "-f", file}, `unknown key`).err)
	if err := os.WriteFile(file, []byte("queues: "+strings.Repeat("k", 1<<20)), 0o600); err != nil {
		t.Fatal(err)
	}
	if r := s.refused(2, []string{"apply", "-f", file}, "queues must be a sequence", "bytes)"); len(r.err) > term.MaxErrorBytes+100 {
		t.Errorf("%d bytes of an error are printed", len(r.err))
	}
	wantVisible(t, "an unknown queue", s.refused(4, []string{"peek", "q\u202e"}).err)
}

// TestNothingPrintsElsewhere: a printer that goes around visible.go would print the text of others as it is.
func TestNothingPrintsElsewhere(t *testing.T) {
	t.Parallel()
	around := regexp.MustCompile(`fmt\.(Fp|P)rint|io\.(WriteString|Copy)|json\.NewEncoder|(OutOrStdout|ErrOrStderr)\(\)\.|\.([sS]tdout|[sS]tderr)\.|\bprintln\(|bufio\.NewWriter|\btemplate\.`)
	files, err := filepath.Glob("*.go")
	if err != nil {
		t.Fatal(err)
	}
	nested, _ := filepath.Glob("*/*.go")
	files = append(files, nested...)
	found := 0
	for _, file := range files {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for n, line := range strings.Split(string(text), "\n") {
			switch {
			case !around.MatchString(line):
			case filepath.ToSlash(file) == "namespacecmd/files.go": // it moves binary exports, and never to a terminal
			case filepath.ToSlash(file) == "term/visible.go":
				found++
			default:
				t.Errorf("%s:%d prints by itself, use printf, writeJSON or a table: %s", file, n+1, strings.TrimSpace(line))
			}
		}
	}
	if found == 0 {
		t.Error("not even visible.go is found to print")
	}
}
