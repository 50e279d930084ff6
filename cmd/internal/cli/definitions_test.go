package cli

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// teamA and teamB are two teams' files for one namespace.
const (
	teamA = `
queues: [{name: a}, {name: watched}]
services: [{name: //A, queue: a}]
priorities: [{name: fast, local_service: //A, level: 9}]
schedules: [{name: nightly, cron: "0 2 * * *", to: //A}]
event_notifications: [{event: queue_disabled, queue: watched, to: //A}]
message_types: [{name: //A/Ask}]
contracts: [{name: //A/Talk, messages: {//A/Ask: any}}]
`
	teamB = `
queues: [{name: b}]
services: [{name: //B, queue: b}]
priorities: [{name: slow, local_service: //B, level: 2}]
schedules: [{name: hourly, cron: "0 * * * *", to: //B}]
event_notifications: [{event: queue_disabled, queue: watched, to: //B}]
`
)

// names lists one word of each line of a command.
func (s cli) names(key string, args ...string) string {
	s.t.Helper()
	var all []string
	for _, l := range s.must(args...).lines(s.t) {
		all = append(all, fmt.Sprint(l[key]))
	}
	return strings.Join(all, " ")
}

// plan is what a command of apply says, without what stays as it is: action, kind and name, and the detail behind a colon.
func (r result) plan(t *testing.T) string {
	t.Helper()
	var all []string
	for _, l := range r.lines(t) {
		if l["action"] != "none" {
			all = append(all, fmt.Sprintf("%v %v %v: %v", l["action"], l["kind"], l["name"], l["detail"]))
		}
	}
	return strings.Join(all, "\n")
}

// TestASecondFileTakesNothingAway: every definition is an entity of its own.
func TestASecondFileTakesNothingAway(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(teamA)
	s.apply(teamB)
	for _, c := range [][3]string{
		{"schedule", "name", "hourly nightly"},
		{"priority", "name", "fast slow"},
		{"notification", "to", "//A //B"},
		{"service", "name", "//A //B"},
		{"contract", "name", "//A/Talk"},
		{"type", "name", "//A/Ask"},
	} {
		if got := s.names(c[1], c[0], "list"); got != c[2] {
			t.Errorf("%s list: %s, want %s", c[0], got, c[2])
		}
	}
}

// TestEveryKindCanBeTakenAway in an order that leaves nothing dangling.
func TestEveryKindCanBeTakenAway(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(teamA)
	s.refused(3, words("queue delete a --yes"), "DefinitionInUse", `service "//A"`)
	s.refused(3, words("service delete //A --yes"), `schedule "nightly"`, `priority "fast"`, `event notification "queue_disabled watched //A"`)
	s.refused(3, words("type delete //A/Ask"), `contract "//A/Talk"`)
	s.refused(2, words("service delete //A"), "pass --yes")
	if got := s.must("service", "show", "//A").object(t)["used_by"]; len(got.([]any)) != 3 {
		t.Errorf("the service is used by %v", got)
	}
	for _, line := range []string{
		"schedule delete nightly", "priority delete fast", "notification delete queue_disabled watched //A", "contract delete //A/Talk", "type delete //A/Ask",
		"service delete //A --yes", "queue delete a --yes", "queue delete watched --yes",
	} {
		s.must(words(line)...)
		s.refused(4, words(line), "MessagingEntityNotFound")
	}
	for _, kind := range []string{"schedule", "priority", "notification", "contract", "type", "service", "queue"} {
		if r := s.must(kind, "list"); r.out != "" {
			t.Errorf("%s list: %s", kind, r.out)
		}
	}
	s.apply(teamA) // all of it may come back
}

// TestAServiceTakesItsConversationsAlong: the far side hears of it (SV-3).
func TestAServiceTakesItsConversationsAlong(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply(dialogEntities)
	h := s.must("dialog", "begin", "--from", "//shop/Web", "--to", "//shop/Inventory").object(t)["conversation_handle"].(string)
	s.must("dialog", "send", h, "--body", "m")
	s.wantCount("inventory", "ready", 1)
	s.must("service", "delete", "//shop/Inventory", "--yes")
	s.wantCount("inventory", "total", 0)
	m := s.must("receive", "web").object(t)
	if !contains(fmt.Sprint(m["body"]), "<Code>-8470</Code>", "//shop/Inventory") {
		t.Errorf("the far side got %v", m)
	}
	s.must("audit")
}

// TestASchedulePausesAndResumes, whatever is applied meanwhile, and shows its runs.
func TestASchedulePausesAndResumes(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	file := writeFile(t, "f.yaml", "queues: [{name: q}]\nservices: [{name: //S, queue: q}]\nschedules: [{name: tick, cron: '@every 1s', to: //S}]\n")
	p := s.start("serve", "-f", file)
	p.ready()
	show := func() map[string]any { return s.must("schedule", "show", "tick").object(t) }
	redistest.Eventually(t, "a run", func() bool { return show()["last_run"] != nil })
	s.must("schedule", "pause", "tick")
	s.must("apply", "-f", file)
	if got := show(); got["paused"] != true || got["next_run"] != nil {
		t.Errorf("paused it is %v", got)
	}
	s.must("schedule", "resume", "tick")
	if got := show(); got["paused"] != false || got["next_run"] == nil {
		t.Errorf("resumed it is %v", got)
	}
	s.refused(4, words("schedule pause tock"), "tock")
	p.end()
}

// TestASpecIsShownByItsRuns: five of them, in the plan as in the schedule.
func TestASpecIsShownByItsRuns(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	file := writeFile(t, "f.yaml", "queues: [{name: q}]\nservices: [{name: //S, queue: q}]\nschedules: [{name: new-year, cron: '30 6 1 1 *', time_zone: Asia/Tokyo, to: //S}]\n")
	if plan := s.must("apply", "-f", file).plan(t); !contains(plan, "cron 30 6 1 1 *", "next runs ", "-01-01 06:30, ", " (Asia/Tokyo)") {
		t.Errorf("the plan is %s", plan)
	}
	runs := s.must("schedule", "show", "new-year").object(t)["next_runs"].([]any)
	for _, at := range runs {
		if !strings.HasSuffix(at.(string), "-12-31T21:30:00.000Z") {
			t.Errorf("it runs at %v", at)
		}
	}
	if len(runs) != 5 {
		t.Errorf("%d runs are shown", len(runs))
	}
}

// TestNobodyIsSentToNowhere: what a definition refers to is there, or it is refused, and nothing of its file is applied.
func TestNobodyIsSentToNowhere(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	for yaml, want := range map[string]string{
		"schedules: [{name: n, cron: '@every 1s', to: //Nowhere}]":                                                `service "//Nowhere"`,
		"event_notifications: [{event: queue_disabled, queue: q, to: //Nowhere}]":                                 `service "//Nowhere"`,
		"event_notifications: [{event: queue_disabled, queue: none, to: //S}]\nservices: [{name: //S, queue: q}]": `queue "none"`,
		"services: [{name: //S, queue: none}]":                                                                    `queue "none"`,
		"services: [{name: //S, queue: q, contracts: [//None]}]":                                                  `contract "//None"`,
		"priorities: [{name: p, local_service: //None, level: 3}]":                                                `service "//None"`,
		"contracts: [{name: //C, messages: {//None: any}}]":                                                       `message type "//None"`,
		"contracts: [{name: //C, messages: {'https://schemas.microsoft.com/SQL/ServiceBroker/Error': any}}]":      "is reserved for the system",
	} {
		file := writeFile(t, "f.yaml", "queues: [{name: q}]\n"+yaml+"\n")
		s.refused(2, []string{"apply", "-f", file}, "f.yaml:2: ", want)
		s.refused(2, []string{"serve", "-f", file}, "f.yaml:2: ", want)
	}
	if r := s.must("queue", "list"); r.out != "" {
		t.Errorf("a refused file left %s", r.out)
	}
}

// TestPlugThatIsRefusedAppliesNothing: a value that only a host looks at is refused before anything is applied.
func TestPlugThatIsRefusedAppliesNothing(t *testing.T) {
	tier.NoRace(t)
	t.Parallel()
	s := newCLI(t)
	file := writeFile(t, "f.yaml", "queues: [{name: q}]\nplugins: [{name: p, source: "+exampleModule(t, "github-triage")+", queue: q, max_queue_readers: 40000}]\n")
	s.refused(2, []string{"serve", "-f", file}, "f.yaml:2", "max_queue_readers", "32767", "40000")
	s.refused(2, []string{"apply", "-f", file}, "max_queue_readers")
	if r := s.must("queue", "list"); r.out != "" {
		t.Errorf("a refused file left %s", r.out)
	}
}

// TestTheFileAndTheEnvironmentDisagree about where things belong.
func TestTheFileAndTheEnvironmentDisagree(t *testing.T) {
	t.Parallel()
	redis, ns := redistest.Shared(t).URL(), redistest.Namespace(t)
	file := writeFile(t, "f.yaml", "namespace: "+ns+"\nhost: {redis: '"+redis+"'}\nqueues: [{name: q}]\n")
	exec := func(env map[string]string, args ...string) result {
		var out, errs bytes.Buffer
		a := &app{stdout: &out, stderr: &errs, stdin: strings.NewReader(""), getenv: func(k string) string { return env[k] }}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute) // a host that is not refused would go on for ever
		defer cancel()
		return result{a.run(ctx, args), out.String(), errs.String()}
	}
	for _, verb := range []string{"apply", "serve"} {
		args := []string{verb, "-f", file}
		checkRefusal(t, exec(map[string]string{"PARLEY_NAMESPACE": "ops"}, args...), 2, args, "f.yaml:1", ns, "PARLEY_NAMESPACE", "ops", "--namespace")
		checkRefusal(t, exec(map[string]string{"PARLEY_REDIS": "redis://u:secret@elsewhere:1"}, args...), 2, args, "f.yaml:2", "PARLEY_REDIS", "elsewhere", "--redis")
	}
	for _, c := range []struct {
		env  map[string]string
		args []string
		want string
	}{
		{nil, nil, "namespace " + ns + " (from the file) on " + redis + " (from the file)"},
		{map[string]string{"PARLEY_NAMESPACE": ns, "PARLEY_REDIS": redis + "/0"}, nil, "(from PARLEY_NAMESPACE) on " + redis + "/0 (from PARLEY_REDIS)"},
		{map[string]string{"PARLEY_NAMESPACE": "ops"}, []string{"--namespace", ns + "-flag"}, "namespace " + ns + "-flag (from --namespace)"},
	} {
		r := exec(c.env, append([]string{"apply", "-f", file}, c.args...)...)
		if r.code != 0 || !strings.Contains(r.err, c.want) {
			t.Errorf("apply %v: exit %d, %q, want %q", c.args, r.code, r.err, c.want)
		}
	}
}

// TestAnEmptyListIsSomething: it says that there is nothing of the kind, which a file without lists does not.
func TestAnEmptyListIsSomething(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	for yaml, want := range map[string]string{"schedules: []\n": "every list of the file is empty", "host: {}\n": "the file defines no entities"} {
		var out, errs bytes.Buffer
		args := []string{"apply", "-f", writeFile(t, "f.yaml", yaml), "--redis", s.redis, "--namespace", s.ns}
		if code := run(t.Context(), args, &out, &errs, strings.NewReader("")); code != 0 || !strings.Contains(out.String(), want) {
			t.Errorf("%q: exit %d, %s%s", yaml, code, out.String(), errs.String())
		}
	}
}
