package importrule

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	// eventEntry is an event as the recorded runs of scripts show what they wrote.
	eventEntry = regexp.MustCompile(`(?m)^\s*\+ \* (type=(\w+) queue=.*)$`)
	eventField = regexp.MustCompile(`(?:^| )(\w+)=(\w*)`)
	// eventRow is a row of docs/reference/events.md: type, what happened, fields.
	eventRow = regexp.MustCompile("(?m)^\\| `(\\w+)` \\|.*\\| (.*) \\|$")
	codeWord = regexp.MustCompile("`(\\w+)`")
)

// eventWords are, by type of event, the names of its fields, and their values, such as that of reason.
func eventWords(recorded string) (fields, values map[string][]string) {
	fields, values = map[string][]string{}, map[string][]string{}
	for _, entry := range eventEntry.FindAllStringSubmatch(recorded, -1) {
		kind := entry[2]
		for _, f := range eventField.FindAllStringSubmatch(entry[1], -1) {
			switch name := f[1]; name {
			case "type", "queue", "time": // each has them
			case "group": // the name of a lock is told as one of two
				fields[kind] = append(fields[kind], "session_id", "conversation_group_id")
			default:
				fields[kind], values[kind] = append(fields[kind], name), append(values[kind], f[2])
			}
		}
	}
	return fields, values
}

// wrongEventFields compares the fields that scripts wrote with those that the page tells.
func wrongEventFields(recorded, page string) (wrong []string) {
	fields, values := eventWords(recorded)
	for _, row := range eventRow.FindAllStringSubmatch(page, -1) {
		kind, told := row[1], codeWord.FindAllStringSubmatch(row[2], -1)
		if fields[kind] == nil { // not written by a script
			continue
		}
		for _, w := range told {
			if !slices.Contains(fields[kind], w[1]) && !slices.Contains(values[kind], w[1]) {
				wrong = append(wrong, kind+" never has "+w[1])
			}
		}
		for _, f := range slices.Compact(slices.Sorted(slices.Values(fields[kind]))) {
			if !strings.Contains(row[2], "`"+f+"`") {
				wrong = append(wrong, kind+" has "+f)
			}
		}
	}
	return wrong
}

// TestEventsHaveTheFieldsThatAreTold: docs/reference/events.md tells the fields that the recorded runs of scripts show, and no others. Types are
// compared in cmd/internal/cli.
func TestEventsHaveTheFieldsThatAreTold(t *testing.T) {
	var recorded strings.Builder
	err := filepath.WalkDir(filepath.Join(root(t), "broker"), func(p string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || !strings.Contains(filepath.ToSlash(p), "/testdata/scripts/") {
			return err
		}
		text, err := os.ReadFile(p)
		recorded.Write(text)
		return err
	})
	if fields, _ := eventWords(recorded.String()); err != nil || len(fields) < 10 {
		t.Fatalf("found %d types of events in the recorded runs, %v", len(fields), err)
	}
	for _, wrong := range wrongEventFields(recorded.String(), page(t, "reference/events.md")) {
		t.Errorf("docs/reference/events.md: %s", wrong)
	}
	const entry = "      + * type=purged queue=q time=1 path=q reason=poison group=s:a\n"
	for row, want := range map[string]int{
		"| `purged` | x | `path` and `reason`, `poison`; `session_id` or `conversation_group_id` |": 0,
		"| `purged` | x | `path`, `reason`, `session_id`, `conversation_group_id`, `client` |":      1,
		"| `purged` | x | `path`, `session_id`, `conversation_group_id` |":                          1,
		"| `other` | x | `anything` |": 0,
	} {
		if got := wrongEventFields(entry, row); len(got) != want {
			t.Errorf("%s: got %q, want %d", row, got, want)
		}
	}
}
