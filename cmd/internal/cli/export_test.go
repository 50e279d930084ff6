package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"parley/cmd/internal/cli/term"
)

// TestExportedDeadLettersAreSentAgain: a file has all of them, byte for byte, and send makes new messages of it.
func TestExportedDeadLettersAreSentAgain(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: hooks}, {name: again}]\n")
	binary := filepath.Join(t.TempDir(), "body")
	if err := os.WriteFile(binary, []byte("\x00\xff\xfe\r\n\x80"), 0o600); err != nil {
		t.Fatal(err)
	}
	s.must("send", "hooks", "--body-file", binary, "--prop", "raw=\xff", "--prop", "qty:=9", "--prop", "price:=2.0", "--prop", "on:=true", "--prop", "due:=@2026-11-30T00:00:00Z",
		"--prop", "nine=9", "--subject", "order", "--reply-to", "answers", "--ttl", "90m", "--id", "o-1", "--type", "//shop/Order")
	s.must("send", "hooks", "--body", "line\nand \u2028 more", "--session", "s|1")
	s.must("send", "hooks", "--body", "")
	s.dieOf("R", "")
	s.dieOf("R", "")
	s.dieOf("R", "")
	said := func(queue string) (all []map[string]any) {
		t.Helper()
		for _, m := range s.must("deadletter", "export", queue, "-o", "table").lines(t) {
			kept := map[string]any{}
			for _, name := range []string{
				"message_id", "session_id", "message_type", "properties", "properties_base64", "property_types", "body", "body_base64", "subject", "reply_to", "time_to_live",
			} {
				kept[name] = m[name]
			}
			all = append(all, kept)
		}
		return all
	}
	before := said("hooks")
	if len(before) != 3 || before[0]["body_base64"] != "AP/+DQqA" || before[0]["time_to_live"] != "1h30m0s" {
		t.Fatalf("exported: %v", before)
	}
	file := writeFile(t, "dead.ndjson", s.must("deadletter", "export", "hooks").out+"\n")
	if got := s.must("send", "again", "--from-ndjson", file).object(t); got["count"] != 3.0 || got["sequence_number"] != 1.0 || got["last_sequence_number"] != 3.0 {
		t.Errorf("sent: %v", got)
	}
	s.wantCount("hooks", "dead_letter", 3)
	for seq := range 3 {
		s.must("message", "dead-letter", "again", fmt.Sprint(seq+1))
	}
	if d := cmp.Diff(before, said("again")); d != "" {
		t.Errorf("sent again (-exported +sent):\n%s", d)
	}
}

// TestBadLinesOfAFile: each names its number and what to do. Of a file nothing is sent, of a stream what stands before.
func TestBadLinesOfAFile(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	good := `{"body":"x"}` + "\n"
	for bad, why := range map[string]string{
		`{"body":`:                          "it is not a JSON object",
		`{"bdy":"x"}`:                       `no field "bdy"; did you mean "body"?`,
		`{"body":"x","body_base64":"eQ=="}`: "remove one of them",
		`{"body":7}`:                        "body",
		`{"properties":{"k":[1]}}`:          `the property "k"`,
		`{"properties":{"k":"x"},"property_types":{"k":"time"}}`: `the property "k"`,
		`{"time_to_live":"soon"}`:                                "time_to_live",
		`{"message_type":"parley/x"}`:                            "belongs to the system",
		`{"raw_fields":[]}`:                                      "remove the line",
	} {
		file := writeFile(t, "m.ndjson", good+"\n"+good+bad+"\n"+good)
		r := s.run("send", "hooks", "--from-ndjson", file)
		var line term.ErrorLine
		if err := json.Unmarshal([]byte(r.err), &line); err != nil || r.code != 2 || !strings.Contains(line.Error.Message, "line 4 of") ||
			!strings.Contains(line.Error.Message, why) || !strings.Contains(line.Error.Message, "nothing was sent") {
			t.Errorf("%s: exit %d, %s", bad, r.code, r.err)
		}
	}
	s.wantCount("hooks", "ready", 0)
	r := s.pipe(good+good+"{\n"+good, "send", "hooks", "--from-ndjson", "-")
	checkRefusal(t, r, 2, []string{"send"}, "2 messages of - were accepted, up to line 2", "line 3 of -")
	s.wantCount("hooks", "ready", 2)
	if got := s.must("peek", "hooks").lines(t); got[0]["body"] != "x" {
		t.Errorf("it has %v", got)
	}
}
