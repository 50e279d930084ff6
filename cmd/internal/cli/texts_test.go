package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// written writes a file for a command and returns its path.
func (s cli) written(name, text string) string {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		s.t.Fatal(err)
	}
	return path
}

func TestNamesThatLookLikeNumbers(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("\ufeffmessage_types: [{name: 1.0}, {name: 1.00}]\nqueues:\n- name: 010\n- name: null\n- name: 2026-11-30\n- name: 1.10\n")
	var got []string
	for _, q := range s.must("queue", "list").lines(t) {
		got = append(got, q["queue"].(string))
	}
	if want := "010 1.10 2026-11-30 null"; strings.Join(got, " ") != want {
		t.Errorf("got the queues %q, want %s", got, want)
	}
	s.must("send", "010", "--body", "x")
	s.ns = ""
	file := s.written("f.yaml", "namespace: 0123\nqueues: [{name: 0x1F}]\n")
	s.must("apply", "-f", file)
	s.ns = "0123"
	s.must("send", "0x1F", "--body", "x")
	s.must("queue", "delete", "0x1F", "--yes")
}

// TestRefusalsOfFiles: whatever is wrong, it is said once, with its place, and nothing was applied.
func TestRefusalsOfFiles(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	circle := s.written("circle.json", `{"anyOf": [{"$ref": "#"}, {"type": "string"}]}`)
	for _, c := range []struct{ name, text, want string }{
		{"readers", "plugins:\n- {name: p, source: p, queue: q,\n   max_queue_readers: 40000}\n", ":4: max_queue_readers must be a number from 0 to 32767, got 40000"},
		{"a duration", "host:\n  drain: soon\n", `:3: drain must be a duration such as 500ms, 5s, 2h or 7d, got "soon"`},
		{"cron", "schedules:\n- {name: a, to: //s, cron: 0 0 * * 8}\n", `:3: cron "0 0 * * 8": day of week "8": 8 is not in 0-7, nor in sun-sat`},
		{"a zone", "schedules:\n- {name: a, to: //s, cron: '@daily', time_zone: Mars}\n", `:3: time zone "Mars" is not in the IANA database; name one such as Europe/Stockholm`},
		{"a name", "services:\n- {name: \"a\\u200bb\", queue: q}\n", `:3: the service name "a\u200bb" holds the character U+200B, which does not show or alters how the rest looks; leave it out`},
		{"a schema in a circle", "message_types:\n- {name: a, validation: json_schema,\n   schemas: [" + circle + "]}\n", `:4: schemas of "a": the schema at / refers to itself in a circle for one and the same value, so it says nothing; refer to it below properties or items`},
		{"a schema that is not there", "message_types:\n- {name: a, validation: json_schema, schemas: [none.json]}\n", `:3: schemas: none.json cannot be read: no such file or directory`},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := s
			s.t = t
			file := s.written("f.yaml", "queues: [{name: q}]\n"+c.text)
			got := s.refused(2, []string{"apply", "-f", file}, c.want).err
			if strings.Count(got, "refused") > 0 || strings.Count(got, "Invalid") != 1 || strings.Count(got, file) != 1 {
				t.Errorf("it is said more than once: %s", got)
			}
			if q := s.must("queue", "list").lines(t); len(q) != 0 {
				t.Errorf("the file was refused and applied: %v", q)
			}
		})
	}
}

func TestPlanShowsTheNextRuns(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	file := s.written("f.yaml", "queues: [{name: q}]\nservices: [{name: //s, queue: q}]\nschedules: [{name: odd, to: //s, cron: 0 5 */2 * 3, time_zone: Europe/Stockholm}]\n")
	for _, more := range [][]string{{"--dry-run"}, nil} {
		got := s.table(append([]string{"apply", "-f", file}, more...)...)
		if strings.Count(got, "Wed 2") != 5 || strings.Count(got, " 05:00") != 5 || !strings.Contains(got, "(Europe/Stockholm)") {
			t.Errorf("apply %v does not show five Wednesdays:\n%s", more, got)
		}
	}
}

// TestRefusalsOfFlags: each says once which flag, what it wants and what it has.
func TestRefusalsOfFlags(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}]\n")
	const handle = "00000001-0000-4000-8000-000000000000"
	for _, c := range []struct {
		args []string
		want string
	}{
		{[]string{"send", "q", "--ttl", "5"}, `InvalidValue: --ttl must be a duration such as 500ms, 5s, 2h or 7d, got "5"`},
		{[]string{"send", "q", "--count", "many"}, `InvalidValue: --count must be a whole number such as 10, got "many"`},
		{[]string{"send", "q", "--body", "x", "--prop", "a=1", "--prop", "a=2"}, `InvalidValue: --prop gives "a" twice: a property has one value`},
		{[]string{"send", "q", "--body", "x", "--prop", "a\u200bb=1"}, `InvalidName: the property name "a\u200bb" holds the character U+200B, which does not show or alters how the rest looks; leave it out`},
		{[]string{"send", "q", "--body", "x", "--at", "noon"}, `InvalidValue: --at must be a timestamp such as 2026-01-31T02:00:00Z, got "noon"`},
		{[]string{"dialog", "timer", handle, "--cron", "0 0 * * 8"}, `TimerOutOfRange: cron "0 0 * * 8": day of week "8": 8 is not in 0-7, nor in sun-sat`},
	} {
		code, text, _ := strings.Cut(c.want, ": ")
		s.refused(2, c.args, code, text)
	}
	s.wantCount("q", "total", 0)
	s.ns = "cafe\u0301"
	s.refused(2, []string{"queue", "list"}, "InvalidName", `the namespace name "cafe\u0301" is not in composed form (NFC)`)
}
