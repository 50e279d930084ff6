//go:build compat

package compat

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/system/buildinfo"
)

// A breakage is something of the last release's manual that worked there, and does not on this build.
type breakage struct {
	name  string // of the command, flag, key or Go identifier
	where string
	why   string
}

// snippet is a block or an inline code span of a page.
type snippet struct {
	page, language, text string // language is "inline" for a span
}

// TestTheManualOfTheLastRelease compiles its Go programs, parses its commands and plans its config files, with that release and with this
// build. Only what fails with this build alone counts, so a placeholder or a fragment needs no exception.
func TestTheManualOfTheLastRelease(t *testing.T) {
	onlyWith(t, last)
	snippets := userSnippets(t, need(t, last.source))
	steps := changelogEntry(t, need(t, current.source))
	for kind, try := range map[string]func(*testing.T, []snippet) []breakage{"Go": goBreakages, "commands": commandBreakages, "config": configBreakages} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			for _, b := range try(t, snippets) {
				if !namesInBackticks(steps, b.name) {
					t.Errorf("%s: %s\nKeep it working, or name `%s` in an upgrade step of %s in CHANGELOG.md.", b.where, b.why, b.name, buildinfo.Release)
				}
			}
		})
	}
}

var (
	fencedBlock = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	htmlComment = regexp.MustCompile(`<!--.*?-->`) // no reader sees it
	codeSpan    = regexp.MustCompile("`([^`\n]+)`")
)

// userSnippets reads the README, and the pages outside docs/internals.
func userSnippets(t *testing.T, source string) (all []snippet) {
	pages := []string{"README.md"}
	check(t, fs.WalkDir(os.DirFS(source), "docs", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") && !strings.HasPrefix(path, "docs/internals/") {
			pages = append(pages, path)
		}
		return err
	}))
	for _, page := range pages {
		text := htmlComment.ReplaceAllString(string(readFile(t, filepath.Join(source, page))), "")
		for _, block := range fencedBlock.FindAllStringSubmatch(text, -1) {
			all = append(all, snippet{page, block[1], block[2]})
		}
		for _, span := range codeSpan.FindAllStringSubmatch(fencedBlock.ReplaceAllString(text, ""), -1) {
			all = append(all, snippet{page, "inline", strings.ReplaceAll(span[1], `\|`, "|")})
		}
	}
	return all
}

// changelogEntry returns the section of this build's release.
func changelogEntry(t *testing.T, source string) string {
	_, entry, _ := strings.Cut(string(readFile(t, filepath.Join(source, "CHANGELOG.md"))), "\n## "+buildinfo.Release+"\n")
	entry, _, _ = strings.Cut(entry, "\n## ")
	return entry
}

// namesInBackticks reports whether a code span of text has name as a whole word.
func namesInBackticks(text, name string) bool {
	word := regexp.MustCompile(`(^|[^\w-])` + regexp.QuoteMeta(name) + `($|[^\w-])`)
	return slices.ContainsFunc(codeSpan.FindAllStringSubmatch(text, -1), func(span []string) bool { return word.MatchString(span[1]) })
}

func TestOnlyAWholeNameInBackticksExcusesABreakage(t *testing.T) {
	const steps = "Replace `broker.OldName` and `parley send --at-once`. Plain is gone, and so is `x`. Between `y`."
	for name, want := range map[string]bool{"OldName": true, "--at-once": true, "parley send": true, "Old": false, "--at": false, "Plain": false, "Between": false} {
		if namesInBackticks(steps, name) != want {
			t.Errorf("%s: want %v", name, want)
		}
	}
}

// wantAtLeast guards against a change of the manual's style that would leave nothing to try.
func wantAtLeast(t *testing.T, least, found int, what string) {
	t.Helper()
	if t.Logf("%d %s", found, what); found < least {
		t.Errorf("found only %d %s, want at least %d", found, what, least)
	}
}
