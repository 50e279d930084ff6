package cli

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/internal/testkit/redistest"
)

const someHandle = "00000000-0000-4000-8000-000000000001"

// changingCommands has each command that deletes, consumes, moves, starts or grants. It is written independently of cmdutil.Changes.
// A row has the command, its arguments, its selecting flags, and its other flags that take a value.
var changingCommands = [][4]string{
	{"apply", "", "", "file"}, // a blank file is missing, and a repeated one has a warning that fails --strict
	{"upgrade-format", "", "", "file"},
	{"deploy", "", "canary", "file note git-commit wait min-attempts trial-timeout"},
	{"rollback", "20270108-180709.123", "", "file wait"},
	{"audit", "q", "", ""},
	{"namespace import", "backup", "", ""},
	{"database migrate", "db", "file owner-url db-role", "text-index"},
	{"database lift-fence", "db", "", ""},
	{"token create", "ci", "role ttl", "entity plugin"}, // the use case rejects a blank pattern; see below
	{"token rotate", "ci", "overlap ttl", ""},
	{"token revoke", "ci", "", ""},
	{"plugin deploy", "p", "file dir from canary", "note git-commit wait min-attempts trial-timeout"},
	{"plugin set", "p", "plan config secret remove-config remove-secret", "wait"},
	{"plugin try", "p", "digest body-file", "id session state " + messageContent},
	{"plugin rollback", "p", "to", "wait"},
	{"plugin promote", "p", "", "wait"},
	{"plugin delete", "p", "", ""},
	{"plugin replay", "p 1", "deadletter job uid digest file config id", ""},
	{"send", "q", "at delay ttl body-file from-ndjson", "id session count " + messageContent},
	{"receive", "q", "seq id session settle mode delay", "max wait reason description prop prop-remove"},
	{"settle", "q token complete", "delay result-file", "reason description prop prop-remove result progress"},
	{"message cancel", "q 1", "id", ""},
	{"message delete", "q 1", "id", ""},
	{"message dead-letter", "q 1", "id", "reason description prop prop-remove"},
	{"message edit", "q 1", "id body-file", "remove-prop session " + messageContent},
	{"deadletter edit", "q 1", "id body-file", "remove-prop session " + messageContent},
	{"deadletter purge", "q", deadLetterFilters, ""},
	{"deadletter resubmit", "q", deadLetterFilters + " id to resume", "rate"},
	{"bulk purge", "q", deadLetterFilters + " reason type text", ""},
	{"bulk resubmit", "q", deadLetterFilters + " reason type text", "rate"},
	{"bulk cancel", "id", "", ""},
	{"bulk resume", "id", "file", ""},
	{"job start", "jobs", "id at delay debounce signal signal-key body-file", "priority wait signal-body " + messageContent},
	{"job signal", "jobs j go", "uid key body-file", "body"},
	{"job cancel", "jobs j", "uid", ""},
	{"job retry", "jobs j", "uid result-file", "result"},
	{"job rerun", "jobs j", "uid from body body-file file", ""},
	{"job forget", "jobs j", "uid file", ""},
	{"job upgrade", "jobs j", "module config", ""},
	{"job bulk", "cancel jobs", "where param status type id-prefix version since until search file", "rate"},
	{"queue delete", "q", "", ""},
	{"queue purge", "q", "", ""},
	{"queue enable", "q", "", ""},
	{"queue disable", "q", "what", ""},
	{"session state set", "q s k VALUE", "", ""},
	{"session state clear", "q s k", "", ""},
	{"dialog begin", "", "from to contract group lifetime", ""},
	{"dialog send", someHandle, "body-file", messageContent},
	{"dialog receive", "q", "handle group", "top wait"},
	{"dialog end", someHandle, "error", "description wait"},
	{"dialog timer", someHandle, "after cron time-zone", "wait"},
	{"dialog move", someHandle, "to-group", "wait"},
	{"dialog forget", someHandle, "file", ""},
	{"schedule set", "s", "cron time-zone queue overlap", "body type prop"},
	{"schedule delete", "s", "", ""},
	{"schedule pause", "s", "", ""},
	{"schedule resume", "s", "", ""},
	{"schedule run", "s", "", ""},
	{"service delete", "s", "", ""},
	{"contract delete", "c", "", ""},
	{"type delete", "t", "", ""},
	{"priority delete", "p", "", ""},
	{"notification delete", "queue_disabled q s", "", ""},
}

const (
	messageContent    = "body type prop subject content-type correlation-id to reply-to reply-to-session partition-key"
	deadLetterFilters = "where param since until version group"
)

// The other commands only read, work on local files, or run a host from its file.
var (
	readingVerbs  = strings.Fields("list show search groups export history logs trial test inspect verify get retained archive wait output stuck memory usage")
	otherCommands = strings.Split("peek, events, monitor, workers, trace, doctor, console, serve, dev, demo, init, sdk, build, docs, version, sample-config, "+
		"plugin new, plugin sdk, plugin build, plugin push, plugin pull, plugin sign, plugin signing-key", ", ")
)

// twoValues returns different values that a flag accepts.
func twoValues(f *pflag.Flag) [2]string {
	switch {
	case f.Name == "canary":
		return [2]string{"10%", "20%"}
	case f.Name == "version":
		return [2]string{"aaaa", "bbbb"}
	case f.Value.Type() == "duration":
		return [2]string{"1h", "2h"}
	}
	return [2]string{"1", "2"}
}

func eachCommand(cmd *cobra.Command, visit func(name string, cmd *cobra.Command)) {
	if !cmd.HasSubCommands() {
		visit(strings.TrimPrefix(cmd.CommandPath(), "parley "), cmd)
	}
	for _, sub := range cmd.Commands() {
		eachCommand(sub, visit)
	}
}

func TestNoBlankOrRepeatedValueChangesAnything(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}, {name: jobs, jobs: {}}]")
	s.must("send", "q", "--count", "3", "--body", "x")
	s.must("message", "dead-letter", "q", "2")
	s.must("job", "start", "jobs", "--id", "j", "--body", "x")
	s.must("session", "state", "set", "q", "s", "k", "v")
	rdb := redistest.Shared(t).Client(t)
	for _, key := range rdb.Keys(t.Context(), "*"+s.ns+"*").Val() { // so that none expires during a slow run
		rdb.Persist(t.Context(), key)
	}
	before := redistest.Dump(t, rdb, "*"+s.ns+"*")
	eachCommand(rootCommand((&app{getenv: os.Getenv}).deps()), func(name string, cmd *cobra.Command) {
		at := slices.IndexFunc(changingCommands, func(row [4]string) bool { return row[0] == name })
		if at < 0 {
			if !slices.Contains(readingVerbs, cmd.Name()) && !slices.Contains(otherCommands, name) {
				t.Errorf("%s: add it to changingCommands, or to the commands that change nothing", name)
			}
			return
		}
		row := changingCommands[at]
		rejects := func(arguments []string, want string, flags ...string) {
			t.Helper()
			args := slices.Concat(strings.Fields(name), arguments, []string{"--redis", s.redis, "--namespace", s.ns})
			if cmd.Flags().Lookup("yes") != nil {
				args = append(args, "--yes")
			}
			args = append(args, flags...)
			checkRefusal(t, runIn(t, nil, args...), 2, args, want)
		}
		arguments := strings.Fields(row[1])
		for _, blank := range []string{"", " \t"} {
			for i := range arguments {
				if arguments[i] != "VALUE" {
					rejects(slices.Replace(slices.Clone(arguments), i, i+1, blank), "is empty")
				}
			}
			if name == "token create" {
				rejects(arguments, "cannot match", "--role", "read", "--entity", "q", "--entity", blank)
				rejects(arguments, "plugin name", "--role", "deploy", "--plugin", blank)
			}
			for _, target := range []string{"--namespace", "--remote", "--env"} {
				rejects(arguments, target+" is empty", target, blank)
			}
		}
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			flag, values := "--"+f.Name, twoValues(f)
			if !slices.Contains(strings.Fields(row[2]), f.Name) {
				if f.Value.Type() != "bool" && !slices.Contains(strings.Fields(row[3]), f.Name) {
					t.Errorf("%s: say in changingCommands whether %s selects", name, flag)
				}
				return
			}
			for _, blank := range []string{"", " \t"} {
				want := flag + " is empty"
				if f.Value.Set(blank) != nil {
					want = flag + " must be"
				}
				rejects(arguments, want, flag+"="+blank)
			}
			if _, takesSeveral := f.Value.(pflag.SliceValue); takesSeveral {
				rejects(arguments, flag+" is empty", flag+"="+values[0], flag+"=")
			} else if f.Name == "version" {
				rejects(arguments, "only once", flag+"="+values[0], flag+"="+values[1])
			} else {
				rejects(arguments, flag+" is given twice", flag+"="+values[0], flag+"="+values[1])
			}
		})
		if after := redistest.Dump(t, rdb, "*"+s.ns+"*"); after != before {
			t.Errorf("%s has changed Redis", name)
			before = after
		}
	})
}

// runIn runs a command with only these variables.
func runIn(t *testing.T, env map[string]string, args ...string) result {
	var out, errs bytes.Buffer
	a := app{stdout: &out, stderr: &errs, stdin: strings.NewReader(""), getenv: func(name string) string { return env[name] }}
	return result{a.run(t.Context(), args), out.String(), errs.String()}
}

func TestAFlagThatSwallowsAnotherIsRejected(t *testing.T) {
	t.Parallel()
	eachCommand(rootCommand((&app{getenv: os.Getenv}).deps()), func(name string, cmd *cobra.Command) {
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if f.NoOptDefVal == "" {
				args := append(strings.Fields(name), "--"+f.Name, "--wide", "--help") // without the guard, nothing must run
				checkRefusal(t, runIn(t, nil, args...), 2, args, fmt.Sprintf("--%s=--wide", f.Name))
			}
		})
	})
	s := newCLI(t)
	s.apply("queues: [{name: q}]")
	for line, want := range map[string]string{
		"plugin deploy p --file m.wasm --note --shadow": "--note=--shadow", "plugin deploy p --note --canary=10%": "--note=--canary",
		"apply -f --dry-run": "--file=--dry-run", "send q --body -o json": "--body=-o", "send q --redis-password --redis-ca=secret": "--redis-password=--redis-ca ",
	} {
		s.refused(2, strings.Fields(line), want)
	}
	for _, args := range [][]string{{"--body=--wide", "--wide"}, {"--body", "--no-such-flag"}, {"--body", "-1"}, {"--body", "-other"}} {
		s.must(append([]string{"send", "q"}, args...)...)
	}
	if got := s.names("body", "peek", "q"); got != "--wide --no-such-flag -1 -other" {
		t.Errorf("the bodies are %s", got)
	}
}

func TestHarmlessBlanksAndRepeatsStillWork(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: q}, {name: jobs, jobs: {}}]")
	env := map[string]string{"PARLEY_REDIS": s.redis, "PARLEY_NAMESPACE": s.ns, "PARLEY_GROUP": "", "PARLEY_ENV": "", "PARLEY_REMOTE": ""}
	for _, args := range [][]string{
		{"send", "q", "--body", "", "--id", "", "--session", "", "--type", "", "-o", "table", "-o", "json"},
		{"message", "dead-letter", "q", "1", "--reason", "", "--description", "", "--namespace", "other", "--namespace", s.ns},
		{"deadletter", "list", "q", "--group", "", "--until", " ", "--where", ""},
		{"deadletter", "search", "", "--text", ""},
		{"job", "list", "jobs", "--status", ""},
		{"session", "state", "set", "q", "s", "k", ""},
		{"deadletter", "purge", "q", "--since", "1h", "--since", "1h", "--yes"},
	} {
		if r := runIn(t, env, args...); r.code != 0 {
			t.Errorf("parley %q: %+v", args, r)
		}
	}
	s.wantCount("q", "dead_letter", 0)
	if r := runIn(t, nil, "queue", "list", "--namespace", "", "--redis", s.redis); r.code != 0 {
		t.Errorf("a listing of the default namespace: %+v", r)
	}
}

func TestABlankValueDoesNotHideItsVariable(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	env := map[string]string{"PARLEY_REDIS": s.redis, "PARLEY_NAMESPACE": s.ns, "PARLEY_UNTIL": " "}
	checkRefusal(t, runIn(t, env, "queue", "list", "--namespace", ""), 2, nil, "--namespace is empty")
	checkRefusal(t, runIn(t, env, "version", "--redis", ""), 2, nil, "--redis is empty") // it would not connect to the default
	checkRefusal(t, runIn(t, env, "deadletter", "purge", "q", "--yes"), 2, nil, "PARLEY_UNTIL is empty")
}
