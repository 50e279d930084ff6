package pages

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
)

func TestHiddenStepsAreRead(t *testing.T) {
	t.Parallel()
	parse := func(text string) (*page, error) {
		path := filepath.Join(t.TempDir(), "page.md")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return readPage(path)
	}
	p, err := parse("<!-- test\n$ a\n1\n-->\n<!-- a remark -->\n<!-- output of: b -->\n```text\n2\n```\n```console\n$ c\n3\n```\n")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, s := range p.steps {
		got = append(got, s.command+p.shown(s))
	}
	if !slices.Equal(got, []string{"a1", "b2", "c3"}) {
		t.Errorf("got %q", got)
	}
	for _, broken := range []string{"<!-- test\n$ a\n", "<!-- output of: b -->", "<!-- output of: b -->\n\n```text\n```"} {
		if _, err := parse(broken); err == nil {
			t.Errorf("%q was accepted", broken)
		}
	}
}
