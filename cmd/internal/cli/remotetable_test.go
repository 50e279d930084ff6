package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"parley/admin"
	"parley/api"
	"parley/client"
	"parley/internal/model/convert"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// sameEverywhere runs in order on two equal namespaces: on one through Redis, and on the other through a host. Each row has its exit code first.
// A row with "until" is repeated until its output has that word.
// HANDLE and TOKEN stand for the last conversation handle and lock token in a row's JSON.
var sameEverywhere = strings.Split(`0 apply -f DIR/more.yaml --dry-run
0 apply -f DIR/more.yaml
0 apply -f DIR/f.yaml --allow-rollback
0 apply -f DIR/f.yaml --prune --yes
0 send plain --id m1 --body é --prop n:=1
0 send plain --count 3 --body x
0 send plain --from-ndjson DIR/lines.ndjson
2 send plain --from-ndjson DIR/f.yaml
4 send plian --body x
0 peek plain --max 1
0 peek plain --where n=1 -o json
0 queue show plain
0 dialog archive plain --since 1h
4 dialog archive plain --conversation absent
0 queue disable plain doomed
3 send plain --body x
0 queue enable plain
4 queue enable plain absent
0 queue delete doomed --yes
0 queue purge plain --yes
0 schedule set nightly --cron @yearly --queue plain --body x
0 schedule pause nightly
0 schedule show nightly -o json
0 schedule resume nightly
0 schedule list
0 schedule run nightly
0 schedule delete nightly
0 job start reports --id a --body {"n":1} --prop customer=ada
0 job start reports --id a --body x --signal go --signal-body 1 -o json
0 job signal reports a go --body 2
0 job show reports a -o json
0 job list reports --version abcd
0 job list reports --where customer='ada'
8 job wait reports a --wait 1ms
0 job output reports a
3 job retry reports a
0 job cancel reports a
7 job wait reports a
7 job output reports a --follow
0 job show reports a --as-case
0 plugin replay --job reports a --file DIR/source.wasm
0 job rerun reports a --dry-run
0 job rerun reports a
0 job bulk cancel reports --yes
0 job bulk forget reports --search nobody --yes
2 job bulk forget reports --yes
0 job forget reports a --yes
4 dialog forget 00000000-0000-4000-8000-000000000002 --yes
4 job show reports a
2 job upgrade reports --module DIR/source.wasm
0 job upgrade reports --dry-run --module DIR/source.wasm
0 job upgrade reports --dry-run --module DIR/source.wasm --config DIR/jobs.yaml
0 send q --id bad --body u
0 deadletter list q -o json until bad
0 deadletter show q 1 -o json until stack_trace
0 deadletter show q 1 --as-case
0 deadletter groups q
0 deadletter search --text bad
0 deadletter export q
0 trace bad until unreachable
0 plugin logs shop until failed
0 plugin replay --deadletter q 1 --file DIR/source.wasm
0 queue disable q --what receive
0 deadletter edit q 1 --body x
0 send plain --count 4 --body x
0 message dead-letter plain 8
0 message dead-letter plain 9
0 message dead-letter plain 10
0 message dead-letter plain 11
0 message edit plain 7 --body y
4 deadletter resubmit plain 8 99 --yes
0 deadletter resubmit plain --all --dry-run
4 deadletter resubmit plain --all --to absent --yes
0 deadletter resubmit plain --all --to reports --dry-run
0 deadletter resubmit plain 9 --to reports
0 deadletter resubmit plain --all --yes
0 deadletter purge plain --yes
0 bulk resubmit plain --yes
0 bulk purge plain --yes
0 bulk list
4 bulk show absent00
4 bulk cancel absent00
4 bulk resume absent00
0 plugin deploy shop --file DIR/two.wasm --note why --git-commit abcdef12
1 plugin deploy shop --file DIR/three.wasm --canary 10% --promote --trial-timeout 1ms
1 plugin deploy shop --file DIR/trap.wasm --canary 10%
0 plugin deploy shop --file DIR/three.wasm --canary 10%
0 plugin trial shop
0 plugin promote shop
0 plugin rollback shop
0 plugin history shop
0 deploy -f DIR/f.yaml --dry-run
4 rollback -f DIR/f.yaml
0 plugin list -o json
0 plugin list --search SHO --max 1
2 plugin set shop --config a=b
0 plugin usage absent
2 plugin usage --from 2020-01-01
2 plugin try shop --state k
4 plugin show absent
4 plugin deploy shoq --file DIR/two.wasm
3 plugin delete shop --yes
0 apply -f DIR/talk.yaml
0 send work --count 4 --body x
0 message show work 1
4 message show work 1 --id other
0 message delete work 1 --yes
0 send work --delay 1h --id later --body x
4 message cancel work 5 --id other
0 message cancel work 5 --id later
0 receive work --settle none -o json
0 settle work TOKEN renew
0 settle work TOKEN dead-letter --reason Bad --prop n:=2
3 settle work TOKEN complete
0 receive work --settle defer
0 receive work --seq 3 --settle abandon --description again
0 receive work --max 300
0 receive work --wait 1ms
4 receive absent
0 job start reports --id b --body x
0 receive reports --settle none -o json
0 settle reports TOKEN renew --progress half
0 settle reports TOKEN complete --result 42
0 session state set work ada cart 7
0 session state set work ada coupon 1
0 session state clear work ada coupon
0 session state get work ada
0 session list work
0 topic list
0 topic show news
0 rule list news/Subscriptions/big
0 rule show news/Subscriptions/big big
0 rule test news/Subscriptions/big --prop size:=9
0 dialog begin --from //Web --to //Stock -o json
0 dialog send HANDLE --body one
0 dialog timer HANDLE --after 1h
0 dialog move HANDLE --to-group 00000000-0000-4000-8000-000000000001
0 dialog list --queue web
0 dialog list --unanswered
0 dialog show HANDLE
0 dialog retained HANDLE
0 dialog receive stock --wait 1m -o json
0 dialog receive --handle HANDLE
0 dialog end HANDLE --error 127 --description poison
4 dialog show 00000000-0000-4000-8000-000000000002
0 service list
0 service show //Web
4 service show //Wbe
0 service delete //Web --yes
0 contract list
0 contract show Order
0 priority list
0 priority show urgent
0 priority delete urgent
0 contract delete Order
0 type list
0 type show Ask
0 type delete Ask
0 notification list
0 notification show queue_disabled work //Events
0 notification delete queue_disabled work //Events
0 audit work
0 audit work --repair
0 database list
0 database stuck
4 database lift-fence absent
0 subscription list
4 subscription show absent
0 queue list
0 workers
0 events --type purged,queue_deleted`, "\n")

// sameOnOneNamespace have figures that differ between two.
var sameOnOneNamespace = []string{"queue memory", "plugin show shop", "monitor --once", "monitor --once --hosts"}

const talkingEntities = `name: talk
queues: [{name: work}, {name: web, retention: true}, {name: stock}, {name: events}]
topics: [{name: news, subscriptions: [{name: big, rules: [{name: big, sql: "size > 5"}]}]}]
message_types: [{name: Ask}]
contracts: [{name: Order, messages: {Ask: initiator}}]
services:
  - {name: //Web, queue: web}
  - {name: //Stock, queue: stock, contracts: [DEFAULT]}
  - {name: //Events, queue: events}
priorities: [{name: urgent, contract: Order, level: 9}]
event_notifications: [{event: queue_disabled, queue: work, to: //Events}]
`

// The reasons why a command has no row. A group stands for all its commands.
var (
	needsRedis = map[string]string{
		"serve": "runs a host", "console": "runs a web server", "token": "manages tokens", "doctor": "how Redis and PostgreSQL are set up",
		"namespace": "while no host runs", "database migrate": "sets up PostgreSQL", "upgrade-format": "has not opened yet",
	}
	needsNoBroker = strings.Split("init, build, dev, demo, sdk, sample-config, docs, version, plugin new, plugin sdk, plugin test, plugin build, plugin inspect, plugin push, "+
		"plugin pull, plugin sign, plugin verify, plugin signing-key", ", ")
)

func TestEveryCommandHasARemoteRowOrAReason(t *testing.T) {
	t.Parallel()
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "parley ")
		if needsRedis[name] != "" || slices.Contains(needsNoBroker, name) {
			return
		}
		hasRow := func(row string) bool { return strings.HasPrefix(strings.TrimLeft(row, "0123456789 ")+" ", name+" ") }
		if !cmd.HasSubCommands() && !slices.ContainsFunc(slices.Concat(sameEverywhere, sameOnOneNamespace), hasRow) {
			t.Errorf("%s: add a row to sameEverywhere, or a reason why it does not work with --remote", name)
		}
		for _, sub := range cmd.Commands() {
			visit(sub)
		}
	}
	visit(rootCommand((&app{getenv: os.Getenv}).deps()))
}

// volatile is what differs between two runs: times, durations, random ids, and who ran a command where.
var volatile = regexp.MustCompile(strings.Join([]string{
	`\d{4}-\d\d-\d\d[T ][\d:.]+(Z| ?[A-Z]{3}\b|[+-][\d:]{5})?`, `\b(\d+m)?\d[\d.]*(e-\d+)? ?(µs|ms|s|m)\b`, `_seconds":[\d.e-]+`, `\b\d{13}-\d+\b`,
	`\b[0-9a-f]{16,36}\b`, `\b[0-9a-f]{8}-[0-9a-f-]{27}\b`, `\b\d+-[\w-]{8}\B?`, `(id +|id":"|(?m:^))[a-z2-7]{12}\b`, `message id +\S+`, `\b[A-Z2-7]{10}\S+`,
	`"parley.planned":"\d+"`, `token:ci`, `\w+@[\w.-]+`, `[\w.-]+:\d+-\d+`, `namespace \S+ \(.*`,
}, "|"))

var padding = regexp.MustCompile(` +`)

func (h *remoteHost) masked(r result) []string {
	text := strings.NewReplacer(h.dir, "DIR", h.ns, "NS").Replace(r.out + "-- stderr\n" + r.err)
	text = padding.ReplaceAllString(volatile.ReplaceAllString(text, "…"), " ")
	return strings.Split(strings.ReplaceAll(text, "attempt 1 … - ", "attempt 1 … … "), "\n") // a wait below a millisecond is shown as a dash
}

// row runs a row of the table.
func (h *remoteHost) row(row string, isRemote bool) (r result) {
	row, awaited, _ := strings.Cut(strings.ReplaceAll(row, "DIR", h.dir), " until ")
	args := strings.Fields(strings.NewReplacer("HANDLE", h.env["HANDLE"], "TOKEN", h.env["TOKEN"]).Replace(row))
	if !isRemote {
		args = append(args, "--redis", h.redis, "--namespace", h.ns)
	}
	redistest.Eventually(h.t, row+" to print "+awaited, func() bool {
		r = h.remotely(args...)
		return strings.Contains(r.out, awaited)
	})
	for word, field := range map[string]string{"HANDLE": "conversation_handle", "TOKEN": "lock_token"} {
		if found := regexp.MustCompile(`"` + field + `":"([^"]+)"`).FindStringSubmatch(r.out); found != nil {
			h.env[word] = found[1]
		}
	}
	return r
}

// stored returns the definitions, messages, jobs, sessions, conversations and deployments that Redis has.
func (h *remoteHost) stored(a *admin.Admin) []string {
	ctx := h.t.Context()
	var text strings.Builder
	note := func(value any, err error) {
		line, _ := json.Marshal(value)
		fmt.Fprintf(&text, "%s %v\n", line, err)
	}
	defined, err := a.AllDefinitions(ctx)
	for _, d := range defined.All() {
		note([]any{d.Ref(), d.Words()}, err)
	}
	queues, err := a.Queues(ctx)
	for _, q := range queues {
		note([]any{q.Name, q.Status, q.Counts}, err)
		for _, path := range []string{q.Name, convert.DeadLetterPath(q.Name)} {
			note(a.Client().Peek(ctx, api.PeekRequest{Path: path, Max: 100}))
		}
		if q.Info.Jobs.On() {
			note(a.Jobs(ctx, api.JobsRequest{Queue: q.Name}))
			continue
		}
		sessions, _ := a.Sessions(ctx, q.Name) // a topic has none
		for _, s := range sessions {
			note(a.SessionState(ctx, q.Name, s.Session))
		}
		note(nil, a.EachEndpoint(ctx, q.Name, "", func(e api.Endpoint) bool { note(e, nil); return true }))
	}
	note(a.Schedules(ctx))
	note(a.PluginVersions(ctx, "shop"))
	return h.masked(result{out: text.String()})
}

func (h *remoteHost) openAdmin() *admin.Admin {
	c, err := client.Open(h.t.Context(), client.Options{URL: h.redis, Namespace: h.ns})
	if err != nil {
		h.t.Fatal(err)
	}
	h.t.Cleanup(func() { _ = c.Close() })
	return admin.New(c)
}

func TestCommandsDoTheSameOnRedisAndThroughAHost(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	direct, viaHost := newRemoteHost(t), newRemoteHost(t)
	for _, h := range []*remoteHost{direct, viaHost} {
		h.module("two", variant(moody(t), "2"))
		h.module("three", variant(moody(t), "3"))
		h.module("trap", startTrap())
		for name, text := range map[string]string{
			"more.yaml":    strings.Replace(remoteQueues, "{name: plain}", "{name: plain}\n  - {name: extra}", 1),
			"jobs.yaml":    strings.Replace(remoteQueues, "queue: q}", "queue: reports, config: {a: b}}", 1),
			"talk.yaml":    talkingEntities,
			"lines.ndjson": `{"message_id":"l1","body":"a"}` + "\n" + `{"message_id":"l2","body_base64":"/w=="}`,
		} {
			if err := os.WriteFile(filepath.Join(h.dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	compare := func(row string, code int, want, got result, wantOf, gotOf *remoteHost) {
		if diff := cmp.Diff(wantOf.masked(want), gotOf.masked(got)); diff != "" || want.code != code || got.code != code {
			t.Errorf("%s: exit %d on Redis and %d through the host, want %d. %s%s", row, want.code, got.code, code, got.err, diff)
		}
	}
	directStore, viaHostStore := direct.openAdmin(), viaHost.openAdmin()
	for _, row := range sameEverywhere {
		compare(row, int(row[0]-'0'), direct.row(row[2:], false), viaHost.row(row[2:], true), direct, viaHost)
		diff := "none read yet"
		for deadline := time.Now().Add(10 * time.Second); diff != "" && time.Now().Before(deadline); { // the hosts work meanwhile
			diff = cmp.Diff(direct.stored(directStore), viaHost.stored(viaHostStore))
		}
		if diff != "" {
			t.Fatalf("%s stored something else through the host: %s", row, diff)
		}
	}
	figures := regexp.MustCompile(`[\d.]+( [KM]iB| B)?|[·▁-█]+`)
	for _, row := range sameOnOneNamespace {
		want, got := viaHost.row(row, false), viaHost.row(row, true)
		want.out, got.out = figures.ReplaceAllString(want.out, "#"), figures.ReplaceAllString(got.out, "#")
		compare(row, 0, want, got, viaHost, viaHost)
	}
	changes := viaHost.must("events", "--type", "api_change").out
	for _, want := range []string{"token:ci", "RerunJob/reports/a", "SetSessionState/work/ada/cart", "EndDialog/" + viaHost.env["HANDLE"], "Repair"} {
		if !strings.Contains(changes, want) {
			t.Errorf("the recorded changes lack %s: %s", want, changes)
		}
	}
	if strings.Contains(changes, "UpgradeJobs") {
		t.Errorf("a dry run is recorded as a change: %s", changes)
	}
	for name, reason := range needsRedis {
		rest := map[string]string{"serve": " -f " + viaHost.yaml, "token": " list", "upgrade-format": " --dry-run", "namespace": " export -", "database migrate": " -f " + viaHost.yaml}[name]
		viaHost.fails(2, name+rest, reason, "does not work with PARLEY_REMOTE")
	}
}
