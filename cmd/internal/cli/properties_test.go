package cli

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestTypedProperties: what --prop says is what peek, the dead-letter queue and a resubmitted message show, with its type (RU-7, RU-15).
func TestTypedProperties(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: hooks}]\n")
	s.must("send", "hooks", "--body", "x", "--prop", "text=9", "--prop", "quoted:=\"9\"", "--prop", "odd::=1", "--prop", "qty:=9", "--prop", "large:=9007199254740993",
		"--prop", "price:=2.0", "--prop", "on:=false", "--prop", "due:=@2026-11-30T01:00:00+01:00", "--subject", "order", "--content-type", "text/plain",
		"--correlation-id", "q-1", "--to", "shop", "--reply-to", "answers", "--reply-to-session", "s-1", "--partition-key", "p")
	want := map[string]string{
		"properties":     `{"due":"2026-11-30T00:00:00Z","large":9007199254740993,"odd:":1,"on":false,"price":2.0,"qty":9,"quoted":"9","text":"9"}`,
		"property_types": `{"due":"time","large":"integer","odd:":"integer","on":"boolean","price":"float","qty":"integer"}`,
		"subject":        `"order"`, "content_type": `"text/plain"`, "correlation_id": `"q-1"`, "to": `"shop"`, "reply_to": `"answers"`,
		"reply_to_session_id": `"s-1"`, "partition_key": `"p"`,
	}
	check := func(args ...string) {
		t.Helper()
		var got map[string]json.RawMessage
		if err := json.Unmarshal([]byte(s.must(args...).out), &got); err != nil {
			t.Fatal(err)
		}
		said := map[string]string{}
		for k := range want {
			said[k] = strings.Replace(string(got[k]), `,"parley.resubmit_count":"1","parley.resubmitted":"1"`, "", 1)
		}
		if d := cmp.Diff(want, said); d != "" {
			t.Errorf("%v (-want +got):\n%s", args, d)
		}
	}
	check("peek", "hooks")
	if out := s.must("receive", "hooks", "--settle", "dead-letter", "-o", "table").out; !strings.Contains(out, "x") {
		t.Errorf("dead-lettered: %s", out)
	}
	check("deadletter", "list", "hooks")
	s.must("deadletter", "resubmit", "hooks", "1")
	check("receive", "hooks")
}

func TestPropertiesThatAreNoValues(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: hooks}]\n")
	for prop, want := range map[string]string{
		"k:=nine": "key=text", "k:=": "key=text", "k:=1 2": "key=text", "k:=1]": "key=text", ":=1": "must be key=value",
		"k:=null": "not a scalar", "k:=[1]": "not a scalar", `k:={"a":1}`: "not a scalar",
		"k:=9223372036854775808": "send it as a string", "k:=1e999": "out of range", "k:=@tomorrow": "2026-11-30T00:00:00Z",
	} {
		s.refused(2, []string{"send", "hooks", "--body", "x", "--prop", prop}, want)
	}
	s.refused(1, []string{"send", "hooks", "--body", "x", "--subject", strings.Repeat("s", 32<<10)}, `"Subject" has 32776 bytes`)
	s.wantCount("hooks", "total", 0)
}
