package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"parley/internal/testkit/redistest"
)

// sameEverywhere runs in order on two equal namespaces: on one through Redis, and on the other through a host. Each row has its exit code first.
// A row with "until" is repeated until its output has that word. One that begins with ! runs on Redis in both.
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
0 job rerun reports a --dry-run
0 job rerun reports a
0 job bulk cancel reports --yes
0 job forget reports a --yes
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
0 ! message dead-letter plain 8
0 ! message dead-letter plain 9
0 ! message dead-letter plain 10
0 ! message dead-letter plain 11
0 message edit plain 7 --body y
4 deadletter resubmit plain 8 99 --yes
0 deadletter resubmit plain --all --dry-run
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
0 plugin list -o json
4 plugin show absent
4 plugin deploy shoq --file DIR/two.wasm
3 plugin delete shop --yes
0 subscription list
4 subscription show absent
0 queue list
0 workers
0 events --type purged,queue_deleted`, "\n")

// sameOnOneNamespace have figures that differ between two.
var sameOnOneNamespace = []string{"queue memory", "plugin show shop"}

// The reasons why a command has no row. A group stands for all its commands.
var (
	needsRedis = strings.Split("serve, upgrade-format, token, database, namespace, console, monitor, audit, doctor, receive, settle, session, topic, rule, "+
		"dialog begin, dialog send, dialog receive, dialog end, dialog timer, dialog move, dialog list, dialog show, dialog retained, "+
		"service, contract, type, priority, notification, message show, message dead-letter, message delete, message cancel", ", ")
	needsNoBroker = strings.Split("init, build, dev, demo, sdk, sample-config, docs, version, plugin new, plugin sdk, plugin test, plugin build, plugin inspect, plugin push, "+
		"plugin pull, plugin sign, plugin verify, plugin signing-key", ", ")
)

func TestEveryCommandHasARemoteRowOrAReason(t *testing.T) {
	t.Parallel()
	var visit func(cmd *cobra.Command)
	visit = func(cmd *cobra.Command) {
		name := strings.TrimPrefix(cmd.CommandPath(), "parley ")
		if slices.Contains(needsRedis, name) || slices.Contains(needsNoBroker, name) {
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
	`\d{4}-\d\d-\d\d[T ][\d:.]+(Z| ?[A-Z]{3}\b|[+-][\d:]{5})?`, `\b\d[\d.]*(e-\d+)? ?(µs|ms|s)\b`, `_seconds":[\d.e-]+`, `\b\d{13}-\d+\b`,
	`\b[0-9a-f]{16,36}\b`, `\b[0-9a-f]{8}-[0-9a-f-]{27}\b`, `\b\d+-[\w-]{8}\B?`, `(id +|id":"|(?m:^))[a-z2-7]{12}\b`, `message id +\S+`, `\b[A-Z2-7]{10}\S+`,
	`token:ci`, `\w+@[\w.-]+`, `[\w.-]+:\d+-\d+`, `namespace \S+ \(.*`,
}, "|"))

var padding = regexp.MustCompile(` +`)

func (h *remoteHost) masked(r result) []string {
	text := strings.NewReplacer(h.dir, "DIR", h.ns, "NS").Replace(r.out + "-- stderr\n" + r.err)
	return strings.Split(padding.ReplaceAllString(volatile.ReplaceAllString(text, "…"), " "), "\n")
}

// row runs a row of the table.
func (h *remoteHost) row(row string, isRemote bool) (r result) {
	row, awaited, _ := strings.Cut(strings.ReplaceAll(row, "DIR", h.dir), " until ")
	row, isSetUp := strings.CutPrefix(row, "! ")
	args := strings.Fields(row)
	if !isRemote || isSetUp {
		args = append(args, "--redis", h.redis, "--namespace", h.ns)
	}
	redistest.Eventually(h.t, row+" to print "+awaited, func() bool {
		r = h.remotely(args...)
		return strings.Contains(r.out, awaited)
	})
	return r
}

func TestCommandsDoTheSameOnRedisAndThroughAHost(t *testing.T) {
	t.Parallel()
	direct, viaHost := newRemoteHost(t), newRemoteHost(t)
	for _, h := range []*remoteHost{direct, viaHost} {
		h.module("two", variant(moody(t), "2"))
		h.module("three", variant(moody(t), "3"))
		h.module("trap", startTrap())
		for name, text := range map[string]string{
			"more.yaml":    strings.Replace(remoteQueues, "{name: plain}", "{name: plain}\n  - {name: extra}", 1),
			"jobs.yaml":    strings.Replace(remoteQueues, "queue: q}", "queue: reports, config: {a: b}}", 1),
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
	for _, row := range sameEverywhere {
		compare(row, int(row[0]-'0'), direct.row(row[2:], false), viaHost.row(row[2:], true), direct, viaHost)
	}
	figures := regexp.MustCompile(`[\d.]+( [KM]iB| B)?|[·▁-█]+`)
	for _, row := range sameOnOneNamespace {
		want, got := viaHost.row(row, false), viaHost.row(row, true)
		want.out, got.out = figures.ReplaceAllString(want.out, "#"), figures.ReplaceAllString(got.out, "#")
		compare(row, 0, want, got, viaHost, viaHost)
	}
	if changes := viaHost.must("events", "--type", "api_change").out; !strings.Contains(changes, "RerunJob/reports/a") || !strings.Contains(changes, "token:ci") {
		t.Errorf("the recorded changes are %s", changes)
	}
	for _, command := range []string{"token list", "doctor", "receive plain", "dialog list", "message show plain 1", "topic list"} {
		viaHost.fails(2, command, "needs Redis")
	}
}
