package cli

import (
	"bytes"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/internal/testkit/redistest"
)

func TestPeekedMessagesKeepTheirTimesWhenSentAgain(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: a}, {name: b}]\n")
	s.must("send", "a", "--body", "now", "--ttl", "90m")
	s.must("send", "a", "--body", "later", "--ttl", "1h", "--at", "2099-01-01T00:00:00Z")
	s.pipe(s.must("peek", "a").out, "send", "b", "--from-ndjson", "-")
	got := s.must("peek", "b").lines(t)
	if len(got) != 2 {
		t.Fatalf("got %v", got)
	}
	at := func(i int, field string) time.Time {
		text, _ := got[i][field].(string)
		parsed, _ := time.Parse(time.RFC3339, text)
		return parsed
	}
	if at(0, "expires_at").Sub(at(0, "enqueued_time")) != 90*time.Minute {
		t.Errorf("want a TTL of 90m: %v", got[0])
	}
	due := time.Date(2099, 1, 1, 0, 0, 0, 0, time.UTC)
	if got[1]["status"] != "scheduled" || !at(1, "scheduled_time").Equal(due) || !at(1, "expires_at").Equal(due.Add(time.Hour)) {
		t.Errorf("want it scheduled for %v with a TTL of 1h: %v", due, got[1])
	}
	s.must("audit")
}

func TestNDJSONThatCannotBeKeptIsRejected(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		`{"body":{"a":1}}`:                      "body must be a string",
		`{"subject":7}`:                         "subject must be a string",
		`{"properties":[]}`:                     "properties must be an object",
		`{"body_base64":"?"}`:                   "is not valid base64",
		`[{"body":"x"}]`:                        "one object per line",
		`null`:                                  "one object per line",
		"{\"body\":\"\xff\"}":                   "not UTF-8",
		`{"body":"\ud83d"}`:                     "surrogate",
		`{"body":"a","body":"b"}`:               "duplicate",
		`{"scheduled_time":"tomorrow"}`:         "scheduled_time must be a timestamp",
		`{"expires_at":"2001-01-01T00:00:00Z"}`: "would expire before",
		`{"properties":{"k":"x"},"property_types":{"k":"integer"}}`: `the property "k"`,
	} {
		if _, err := new(api.MessageInput).Parse([]byte(line)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", line, err, want)
		}
	}
}

// jq rewrites 2.0 as 2, so the declared type has to win.
func TestNDJSONKeepsDeclaredPropertyTypes(t *testing.T) {
	t.Parallel()
	m, err := new(api.MessageInput).Parse([]byte(`{"properties":{"price":2},"property_types":{"price":"float"}}`))
	if err != nil || m.PropertyTypes["price"].String() != "float" {
		t.Errorf("got %v, %v", m.PropertyTypes, err)
	}
}

func TestNDJSONEncodings(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	line := `{"body":"x"}` + "\r\n"
	utf16 := "\xff\xfe" + strings.Join(strings.Split(line, ""), "\x00") + "\x00"
	for _, text := range []string{"\ufeff" + line + "\ufeff" + line, utf16} {
		s.must("send", "hooks", "--from-ndjson", writeFile(t, "m.ndjson", text))
	}
	s.wantCount("hooks", "ready", 3)
}

func TestNDJSONFromAnOpenPipeIsSentAtOnce(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	in, feed := io.Pipe()
	defer func() { _ = feed.Close() }()
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	var stderr bytes.Buffer
	exit := make(chan int, 1)
	go func() {
		exit <- run(ctx, []string{"send", "hooks", "--from-ndjson", "-", "--redis", s.redis, "--namespace", s.ns}, io.Discard, &stderr, in)
	}()
	_, _ = io.WriteString(feed, `{"body":"1"}`+"\n"+`{"body":`)
	redistest.Eventually(t, "the first line is sent", func() bool { return s.counts("hooks")["ready"] == 1.0 })
	_, _ = io.WriteString(feed, `"2"}`+"\n"+strings.Repeat(`{"body":"x"}`+"\n", 498))
	interrupt()
	if code := <-exit; code == 0 || !strings.Contains(stderr.String(), "up to line 500") {
		t.Errorf("exit %d: %s", code, &stderr)
	}
	s.wantCount("hooks", "ready", 500)
}

func TestAnUnconfirmedSendWarnsOfDuplicates(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q, durable: 1}]\n")
	s.refused(1, []string{"send", "q", "--body", "x"}, "may store them twice", "requires_duplicate_detection")
}

func TestNDJSONWarnsThatDialogMessagesBecomePlain(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(plainQueues)
	line := `{"body":"x","conversation_handle":"h","priority":9}` + "\n"
	if r := s.run("send", "hooks", "--from-ndjson", writeFile(t, "m.ndjson", line+line)); r.code != 0 || strings.Count(r.err, "plain messages") != 1 {
		t.Errorf("exit %d, want one warning: %s", r.code, r.err)
	}
}
