package filter_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"parley/internal/model/filter"
)

// TestThePageIsRight reads docs/reference/filters.md: its examples compile, and its verdicts and its explanation are those of the code.
func TestThePageIsRight(t *testing.T) {
	text, err := os.ReadFile("../../../docs/reference/filters.md")
	if err != nil {
		t.Fatal(err)
	}
	page := string(text)
	examples := 0
	for _, block := range regexp.MustCompile("(?s)```sql\n(.*?)```").FindAllStringSubmatch(page, -1) {
		for line := range strings.Lines(block[1]) {
			_, err := filter.CompileSQL(line, map[string]filter.Value{"limit": filter.Int(1)})
			if strings.HasPrefix(line, "SET") {
				_, err = filter.CompileAction(line, nil)
			}
			if err != nil {
				t.Errorf("%s: %v", line, err)
			}
			examples++
		}
	}
	for _, r := range regexp.MustCompile("(?m)^\\| `(.+)` \\| `(.+)` \\| (true|false|unknown|error) \\|$").FindAllStringSubmatch(page, -1) {
		v, err := compile(t, r[1]).Evaluate(message(t, r[2]))
		if got := v.String(); (err != nil) != (r[3] == "error") || err == nil && got != r[3] {
			t.Errorf("%s, for a message with %s: got %s, %v; the page says %s", r[1], r[2], got, err, r[3])
		}
		examples++
	}
	if examples < 12 {
		t.Errorf("found %d examples only", examples)
	}
	why := compile(t, "color = 'red' AND (quantity > 5 OR NOT weight > 20)").Explain(message(t, "color = 'red', quantity = 3")).String()
	if !strings.Contains(page, "```\n"+why+"```") {
		t.Errorf("the page has another explanation than\n%s", why)
	}
}

// message has the properties of a text such as color = 'red', quantity = 3.
func message(t *testing.T, properties string) *filter.Message {
	t.Helper()
	m, err := action(t, "SET "+strings.ReplaceAll(properties, ", ", "; SET ")).Apply(&filter.Message{})
	if err != nil {
		t.Fatal(err)
	}
	return m
}
