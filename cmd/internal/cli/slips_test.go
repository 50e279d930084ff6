package cli

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
)

func TestAFileThatDefinesNothingPrunesNothing(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	path, writeAsIs := s.file("parley.yaml")
	write := func(text string) { writeAsIs("name: shop\n" + text) }
	write("queues: [{name: q}]\nschedules: []")
	s.must("apply", "-f", path)
	prune := []string{"apply", "-f", path, "--strict", "--prune", "--yes"}
	for _, text := range []string{"", "# nothing\n", "---\n", "{}"} {
		writeAsIs(text)
		s.refused(2, prune, "needs the key name")
	}
	for _, text := range []string{"", "queues:\n", "host: {lease: 10s}\nplugins:\n", "storage_format: 4\n"} {
		write(text)
		s.refused(2, prune, "defines no entities", "queues: []")
	}
	const queues, topics, templates = "queues: [{name: q}]\n", "topics: [{name: t, subscriptions: [{name: s}]}]\n", "plugin_templates: [{name: t-*}]\n"
	write(queues + topics + templates + "schedules:")
	s.must(prune...)
	wantContains(t, s.run("apply", "-f", path, "-f", writeFile(t, "other.yaml", "queues: []"), "--prune", "--yes").err, "-f is given twice")
	for text, want := range map[string]string{
		"schedules: []": "defines no entities", "topics: []\nplugin_templates: []": "defines no entities", "queues:\n" + topics + templates: "queues is blank",
		queues + "topics:\n" + templates: "topics is blank", queues + topics + "plugin_templates:": "plugin_templates is blank",
		queues + templates + "topics:\n- name: t\n  subscriptions:": "subscriptions is blank",
	} {
		write(text)
		s.refused(2, []string{"apply", "-f", path, "--prune", "--yes"}, want)
	}
	s.must("peek", "q")
	s.must("peek", "t/Subscriptions/s")
	write("queues: []\nplugins:")
	if did := s.must(prune...).plan(t); !strings.Contains(did, "remove queue q") {
		t.Errorf("a teardown did %s", did)
	}
}

func TestAFileWithABlankSafeguardDoesNotRun(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	path := writeFile(t, "f.yaml", "host:\n  require_signature:\nqueues: [{name: q}]")
	for _, command := range []string{"apply", "serve", "upgrade-format --dry-run"} {
		s.refused(2, append(strings.Fields(command), "-f", path), "f.yaml:2: require_signature is blank, so unsigned plugins run")
	}
	s.refused(4, []string{"queue", "show", "q"})
}

func TestSettingsWithoutEffectAreReported(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	path := writeFile(t, "f.yaml", "queues: [{name: a, retention: on}, {name: b, max_size: 1MiB, on_full_target: wait}]")
	r := s.run("apply", "--strict", "-f", path)
	if wantContains(t, r.err, `retention on queue \"a\" keeps nothing`, `on_full_target on queue \"b\" does nothing`); r.code != 0 {
		t.Errorf("exit %d, although another file or a program may follow", r.code)
	}
	s.apply("services: [{name: A, queue: a}, {name: B, queue: b}]")
	s.must("apply", "-f", path)
}

func TestAMoveLosesNoDeadLetterBehindAForward(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(`
queues:
  - {name: q}
  - {name: near, forward_to: far}
  - {name: far, forward_to: news}
  - {name: alias, forward_to: once}
  - {name: once, requires_duplicate_detection: on}
  - {name: old, forward_to: new}
  - {name: new}
  - {name: safe, forward_to: all}
topics: [{name: news, subscriptions: [{name: none, rules: []}]}, {name: all, subscriptions: [{name: s}]}]`)
	s.must("send", "q", "--id", "m", "--body", "x")
	s.must("send", "once", "--id", "m", "--body", "earlier")
	s.must("message", "dead-letter", "q", "1")
	for target, want := range map[string]string{"far": `the topic "news"`, "near": `the topic "news"`, "alias": "takes for duplicates", "all/Subscriptions/s": "its topic"} {
		s.refused(2, []string{"deadletter", "resubmit", "q", "--all", "--yes", "--to", target}, want)
	}
	s.wantCount("q", "dead_letter", 1)
	s.must("deadletter", "resubmit", "q", "1", "--to", "old")
	s.must("message", "dead-letter", "new", "1")
	s.must("deadletter", "resubmit", "new", "1", "--to", "safe")
	s.wantCount("all/Subscriptions/s", "ready", 1)
}

func TestAnEditLosesNoDeadLetterBehindAForward(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	path, write := s.file("f.yaml")
	for _, next := range []string{"news", "relay"} {
		write("queues: [{name: q}]")
		s.must("apply", "-f", path)
		s.must("send", "q", "--body", "x")
		seq := s.names("sequence_number", "peek", "q")
		s.must("message", "dead-letter", "q", seq)
		write(`{queues: [{name: q, forward_to: ` + next + `}, {name: relay, forward_to: news}], topics: [{name: news, subscriptions: [{name: s, rules: [{name: r, sql: "a = 'b'"}]}]}]}`)
		s.must("apply", "-f", path)
		s.refused(3, []string{"deadletter", "resubmit", "q", seq}, "no subscription")
		s.refused(3, []string{"deadletter", "edit", "q", seq, "--body", "y"}, "no subscription")
		s.must("deadletter", "edit", "q", seq, "--prop", "a=b")
	}
	s.wantCount("news/Subscriptions/s", "ready", 2)
}

func TestCommandsOnATopicNameTheDeadLettersOfItsSubscriptions(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("topics: [{name: news, subscriptions: [{name: all}]}]")
	s.must("send", "news", "--body", "x")
	s.must("message", "dead-letter", "news/Subscriptions/all", "1")
	for _, line := range []string{
		"deadletter list news", "deadletter groups news", "deadletter search news", "deadletter export news", "bulk resubmit news --yes", "bulk purge news --yes",
		"deadletter resubmit news --all --yes", "deadletter purge news --yes",
	} {
		if r := s.run(strings.Fields(line)...); !strings.Contains(r.err, "a subscription has 1 dead letter: parley deadletter list news/Subscriptions/all") {
			t.Errorf("%s: %+v", line, r)
		}
	}
}

func TestARepeatedResubmitNamesTheOpenOne(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: my q}]")
	s.must("send", "my q", "--count", "3", "--body", "x")
	s.must("receive", "my q", "--max", "3", "--settle", "dead-letter")
	killed := s.start("deadletter", "resubmit", "my q/$DeadLetterQueue", "--all", "--yes", "--rate", "1/m")
	redistest.Eventually(t, "the first is back", func() bool { return s.counts("my q")["ready"] == float64(1) })
	const advice = "parley deadletter resubmit 'my q/$DeadLetterQueue' --resume="
	wantContains(t, killed.end().err, advice)
	wantContains(t, s.run("deadletter", "resubmit", "my q/$DeadLetterQueue", "--all", "--yes").err, "has not finished (1 of 3)", advice)
	s.wantCount("my q", "ready", 3)
}

func TestClearingStateThatDoesNotExistIsReported(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}]")
	s.must("session", "state", "set", "q", "ada", "cart", "7")
	wantContains(t, s.run("session", "state", "clear", "q", "ada", "crat").err, `has no state \"crat\"`)
	wantContains(t, s.run("session", "state", "clear", "q", "dad").err, "nothing was cleared")
	s.must("session", "state", "clear", "q", "ada", "cart")
}

func TestPluginValuesAreNotMisread(t *testing.T) {
	t.Parallel()
	h, _ := newTemplateHost(t)
	h.shows("plugin set t-a --config a=1,b=2", `sets the one key "a" to "1,b=2"`)
	checkRefusal(t, h.remotely("plugin", "set", "t-a", "--config", "c = 3"), 2, nil, "without spaces around the key")
	h.with("KEY", "hunter22\r").shows("plugin set t-a --secret KEY=env:KEY", "the secret KEY begins or ends with a space or a line break")
	h.shows("plugin set t-a --remove-secret KYE --remove-config z", "a secret to remove does not exist", `no config value "z"`, "secrets KEY")
	if printed := h.shows("plugin set t-a --remove-secret KEY --config url=https://example.com/?a=1,2"); strings.Contains(printed, "warning") {
		t.Errorf("got %s", printed)
	}
}

func TestAHandleWorksInCapitals(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(talkingEntities)
	begun := s.must("dialog", "begin", "--from", "//Web", "--to", "//Stock").object(t)
	s.must("dialog", "send", strings.ToUpper(begun["conversation_handle"].(string)), "--body", "x")
	far := strings.ToUpper(s.names("conversation_handle", "peek", "stock"))
	if got := s.names("body", "peek", "stock", "--handle", far) + s.names("body", "dialog", "receive", "--handle", far); got != "xx" {
		t.Errorf("got %q", got)
	}
	s.must("dialog", "move", far, "--to-group", "00000000-0000-4000-8000-00000000000A")
	s.must("dialog", "end", far)
	s.refused(2, strings.Fields("peek web --retained --where a=1"), "--retained takes neither --from nor --where")
}

func TestTheNumberOfTemplatesIsLimited(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	file := func(name string, n int) []string {
		text := "name: " + name + "\nplugin_templates:\n"
		for i := range n {
			text += fmt.Sprintf("- {name: %s%d-*}\n", name, i)
		}
		return []string{"apply", "-f", writeFile(t, "f.yaml", text)}
	}
	s.refused(2, file("a", 1001), "a file can have 1000 plugin templates")
	s.must(file("a", 999)...)
	s.refused(2, file("b", 2), "a namespace can have 1000 plugin templates")
	for _, name := range []string{"a5-x*", "a5*", "a*"} {
		s.refused(2, []string{"apply", "-f", writeFile(t, "g.yaml", "plugin_templates: [{name: "+name+"}]")}, "overlaps")
	}
}

func TestDoctorFailsIfOneOfItsChecksIsRejected(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	proxy := redistest.NewProxy(t, redistest.Shared(t).Addr())
	proxy.Rewrite(func(words []string) {
		if strings.EqualFold(words[0], "SMEMBERS") && strings.HasSuffix(words[1], ":hosts") {
			words[0] = "NOSUCHCOMMAND"
		}
	})
	s.redis = "redis://" + proxy.Addr()
	r := s.run("doctor")
	if wantContains(t, r.out, `"check":"hosts","level":"error"`, "NOSUCHCOMMAND"); r.code != 2 {
		t.Errorf("exit %d", r.code)
	}
}
