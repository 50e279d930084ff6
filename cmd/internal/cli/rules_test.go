package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func (s cli) wantText(command string, want ...string) {
	s.t.Helper()
	out := s.text(strings.Fields(command)...)
	for _, w := range want {
		if absent, negated := strings.CutPrefix(w, "not "); strings.Contains(out, absent) == negated {
			s.t.Errorf("parley %s: want %s in\n%s", command, w, out)
		}
	}
}

func TestApplyRejectsRulesThatCannotDoWhatTheySay(t *testing.T) {
	t.Parallel()
	s, file := newCLI(t), filepath.Join(t.TempDir(), "rules.yaml")
	for rule, want := range map[string]string{
		`sql: ""`:                            "sql is empty",
		`correlation: {}`:                    "correlation is empty",
		`correlation: {draft: True}`:         "draft would be compared with the string",
		`sql: "sys.Lable = 'x'"`:             "sys.Lable does not exist",
		`action: SET sys.Size = 1`:           "is read-only",
		`action: SET sys.TimeToLive = 5`:     "give it a duration",
		`action: REMOVE sys.ViaPartitionKey`: "has no effect",
		`parameters: {spare: 1}`:             "@spare is not used",
	} {
		text := "topics:\n- name: t\n  subscriptions:\n  - name: s\n    rules:\n    - name: r\n      " + rule + "\n"
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		codes := map[string]int{"--strict": 2, "--dry-run": 2}
		if strings.HasPrefix(rule, "parameters") { // harmless, so only a warning
			codes["--dry-run"] = 0
		}
		for flag, code := range codes {
			if r := s.run("apply", "-f", file, flag); r.code != code || !strings.Contains(r.err, "rules.yaml:7") || !strings.Contains(r.err, want) {
				t.Errorf("%s with %s: exit %d, %s; want %d and %q", rule, flag, r.code, r.err, code, want)
			}
		}
	}
	s.wantText("topic list", "not active")
}

func TestParametersOfRulesAndWhere(t *testing.T) {
	t.Parallel()
	const file = `topics: [{name: t, subscriptions: [{name: s, rules: [{name: r, sql: "at + @grace < @end", action: "SET tag = @tag",
  parameters: {end: %s, grace: 1d, tag: "5m"}}]}]}]`
	s := newCLI(t)
	s.apply(fmt.Sprintf(file, "2020-01-01T00:00:00Z"))
	s.apply(fmt.Sprintf(file, "2030-01-01T00:00:00Z")) // a new value alone is a change
	s.must(words("send t --body early --prop at:=@2029-12-30T00:00:00Z")...)
	s.must(words("send t --body tardy --prop at:=@2029-12-31T12:00:00Z")...)
	s.wantText("peek t/Subscriptions/s --where tag=@tag --param tag=5m", "early", "not tardy")
	s.wantText("peek t/Subscriptions/s --where at+@d>@t --param d:=49h --param t:=@2030-01-01T00:00:00Z", "early")
	s.wantText("peek t/Subscriptions/s --where at+@d>@t --param d:=47h --param t:=@2030-01-01T00:00:00Z", "not early")
	s.refused(2, words("peek t --param a=1"), "--where")
	s.refused(2, words("peek t --where a=@a --param a=1 --param a=2"), "twice")
}

func TestATopicInTheAzureDialect(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(`topics: [{name: t, filter_dialect: azure, subscriptions: [{name: s, rules: [{name: r, sql: "sys.To <> 'x' AND sys.SequenceNumber % 2 = 1"}]}]}]`)
	for _, body := range []string{"first", "second", "third"} {
		s.must("send", "t", "--body", body)
	}
	s.wantText("peek t/Subscriptions/s", "first", "not second", "third")
	s.wantText("rule test t/Subscriptions/s", "a copy")
}

func TestDroppedFilterErrorsAreCounted(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(`topics: [{name: t, subscriptions: [{name: s, dead_lettering_on_filter_errors: off, rules: [{name: r, sql: "size > 8"}]}]}]`)
	s.must(words("send t --body x --prop size=nine --count 3")...)
	s.must(words("send t --body x --prop size:=9")...)
	s.wantText("subscription show t/Subscriptions/s", "3 messages, not dead-lettered")
}

func TestShowNamesBlockedMaintenance(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(`topics: [{name: t, max_message_size: 10, subscriptions: [{name: s, max_size: 10}]}]
queues: [{name: via, forward_to: t}]`)
	s.must(words("send via --body 1234567 --count 2")...)
	s.wantText("topic show t", "blocked", "fan-out", "t/Subscriptions/s is full")
	s.wantText("queue show t", "blocked", "raise its max_size")
	s.wantText("events", "fan-out is blocked")
}
