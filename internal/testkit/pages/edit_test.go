package pages

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// edit is a change that the reader makes in an editor.
type edit struct {
	file   string
	text   string // the whole file, or hunks with a line "@@" between them
	isDiff bool
}

// fileHeader matches the first line of a block that names its file.
var fileHeader = regexp.MustCompile(`^(?://|#|---?) ([\w/]+\.[\w.]+)$`)

// readEdit returns nil for a block that names no file.
func readEdit(kind string, lines []string) *edit {
	first, rest, _ := strings.Cut(strings.Join(lines, "\n"), "\n")
	header := fileHeader.FindStringSubmatch(first)
	if header == nil {
		return nil
	}
	return &edit{file: header[1], text: rest + "\n", isDiff: kind == "diff"}
}

func (e *edit) apply(dir string) error {
	path, text := filepath.Join(dir, e.file), e.text
	if e.isDiff {
		old, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		if text, err = patch(string(old), e.text); err != nil {
			return fmt.Errorf("%s: %w", e.file, err)
		}
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o750); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(text), 0o600)
}

// patch applies hunks without line numbers. Each must match in exactly one place, or a reader could not tell where it goes.
func patch(text, hunks string) (string, error) {
	text = "\n" + text // so that only whole lines match
	for hunk := range strings.SplitSeq(hunks, "@@\n") {
		before, after := "\n", "\n"
		for line := range strings.Lines(hunk) {
			if line[0] != '+' {
				before += line[1:]
			}
			if line[0] != '-' {
				after += line[1:]
			}
		}
		if n := strings.Count(text, before); n != 1 {
			return "", fmt.Errorf("these lines occur %d times, want once:%s", n, before)
		}
		text = strings.Replace(text, before, after, 1)
	}
	return text[1:], nil
}

func TestPatch(t *testing.T) {
	for _, tc := range []struct{ name, text, hunks, want string }{
		{"two hunks", "a\nb\nc\n", " a\n+x\n@@\n-c\n+y\n", "a\nx\nb\ny\n"},
		{"part of a line", "ab\n", "-b\n", ""},
		{"two places", "a\nb\na\n", " a\n+x\n", ""},
	} {
		if got, err := patch(tc.text, tc.hunks); got != tc.want || (err != nil) != (tc.want == "") {
			t.Errorf("%s: got %q, %v; want %q", tc.name, got, err, tc.want)
		}
	}
}
