package redisbroker

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"parley/broker/redisbroker/internal/record"
)

var (
	goldenKey   = regexp.MustCompile(`^    (hash|stream) \{ns/\w+\}:(?:[dt]:)?(lock|win|att|cv|ep|pk|s):?\w*$`)
	goldenValue = regexp.MustCompile(`^      [-+] (\S+) (?:= )?(.*)$`)
)

// forms reads what a key holds in a field, and writes it anew.
var forms = map[string]func(field, v string) string{
	"lock": func(_, v string) string { return formatLock(record.ParseLock(v)) },
	"ep":   func(_, v string) string { return formatEndpoint(record.ParseEndpoint(v)) },
	"cv": func(_, v string) string {
		c, _ := record.ParseConversation(v)
		return formatConversation(c)
	},
	"att": func(field, v string) string {
		if record.IsLastError(field) {
			return v
		}
		a, _ := record.ParseAttempts(v)
		return formatAttempts(a)
	},
	"win": func(reader, v string) string {
		if record.IsToken(reader) && !strings.HasPrefix(v, "#") { // a token of the first release has a reader's window
			return formatToken(record.ParseToken(v))
		}
		return formatWindow(record.ParseWindow(v))
	},
	"pk": func(_, v string) string {
		var all []string
		for _, p := range record.ParseParkings(v) {
			all = append(all, formatParking(p))
		}
		return strings.Join(all, " ")
	},
	"s": func(id, v string) string {
		head := headOf(v)
		if head == "" || !strings.Contains(id, "-") { // of others, or what the stream says of itself
			return v
		}
		h, _ := record.ParseHeader(head)
		return h.String() + v[len(head):]
	},
}

// headOf is the header in an entry that is shown as header=body, both of which may hold more of these characters: "" when it has none of ours.
func headOf(entry string) string {
	f := strings.Split(entry, "|")
	if len(f) < 9 {
		return ""
	}
	size, _ := strconv.Atoi(f[1])
	for i := range entry {
		if entry[i] == '=' && len(unquoted(entry[i+1:])) == size {
			return entry[:i]
		}
	}
	return ""
}

func unquoted(s string) string {
	if text, err := strconv.Unquote(s); err == nil {
		return text
	}
	return s
}

// TestRecordWritesWhatTheScriptsStore reads every value that the cases of testdata/scripts show, and writes it anew. So what a script writes
// out, without the functions of its parts, as append, plain and turn do, is held to the same form.
func TestRecordWritesWhatTheScriptsStore(t *testing.T) {
	files, err := filepath.Glob(scriptCases + "/*.txt")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]int{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		key := ""
		for line := range strings.SplitSeq(string(text), "\n") {
			for _, s := range shorthand {
				line = strings.ReplaceAll(line, s[0], s[1])
			}
			m := goldenValue.FindStringSubmatch(line)
			if m == nil {
				key = ""
				if k := goldenKey.FindStringSubmatch(line); k != nil {
					key = k[2]
				}
				continue
			}
			if write := forms[key]; write != nil {
				v := unquoted(m[2])
				if got := write(m[1], v); got != v {
					t.Errorf("%s: %s in %s is %q, and written anew %q", file, m[1], key, v, got)
				}
				seen[key]++
			}
		}
	}
	for key := range forms {
		if seen[key] < 10 {
			t.Errorf("the cases show %d values of %s: this test looks wrongly", seen[key], key)
		}
	}
}
