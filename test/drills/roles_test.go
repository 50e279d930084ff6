package drills

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/broker"
	"parley/internal/testkit/compiled"
	"parley/internal/testkit/tier"
)

// onCall has the commands of the runbook that the role operate may run, in an order in which they all succeed. HANDLE is of a poisoned conversation.
var onCall = []string{
	"monitor --once", "queue list", "queue show stock", "queue memory", "topic show news", "peek stock", "events", "workers", "audit",
	"message show stock 1", "dialog list --unanswered", "dialog show HANDLE", "dialog end HANDLE --error 127 --description poison", "queue enable stock",
	"message dead-letter mail 1", "queue enable mail", "deadletter groups mail", "deadletter list mail", "deadletter resubmit mail --all --yes",
	"job list orders", "job show orders a", "job retry orders a", "job cancel orders a", "job bulk rerun orders --status cancelled --yes", "job bulk cancel orders --yes",
	"plugin show shop", "plugin logs shop", "plugin trial shop", "plugin history shop", "database list", "database stuck", "session list carts",
}

// namesRole matches what a step of the runbook says if the role operate is not enough for it.
var namesRole = regexp.MustCompile("`manage`|`deploy`|Redis access")

func TestEachCommandOfTheRunbookIsForOperateOrNamesItsRole(t *testing.T) {
	t.Parallel()
	commands := regexp.MustCompile("`parley ((?:job bulk |[a-z]+ )?[a-z][a-z-]*)([^`]*)`")
	for line := range strings.Lines(read(t, "../../docs/operations/runbook.md")) {
		for _, found := range commands.FindAllStringSubmatch(line, -1) {
			isRehearsed := slices.ContainsFunc(onCall, func(run string) bool { return strings.HasPrefix(run+" ", found[1]+" ") })
			if needsMore := !isRehearsed || strings.Contains(found[2], "--force") || strings.Contains(found[2], "--repair"); needsMore && !namesRole.MatchString(line) {
				t.Errorf("%s is not in onCall, and its step names no role: %s", found[0], line)
			}
		}
	}
}

func TestOperateRunsItsCommandsOfTheRunbook(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const module = "\x00asm\x01\x00\x00\x00\x01\x05\x01\x60\x00\x01\x7f\x03\x02\x01\x00\x05\x03\x01\x00\x01" +
		"\x07\x1a\x02\x06memory\x02\x00\x0dparley_handle\x00\x00\x0a\x06\x01\x04\x00\x41\x00\x0b"
	dir, shared := t.TempDir(), &tools{binary: *otherBinary}
	stable, canary := filepath.Join(dir, "a.wasm"), filepath.Join(dir, "b.wasm")
	err := errors.Join(os.WriteFile(stable, []byte(module), 0o600), os.WriteFile(canary, []byte(module+"\x00\x02\x01b"), 0o600))
	if err == nil && shared.binary == "" {
		shared.binary, err = compiled.Parley(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	s := newSite(t, &drill{config: `
queues: [{name: front}, {name: stock}, {name: mail, max_delivery_count: 100, poison_message_handling: {status: on}, retry: {initial: 1ms}}, {name: orders, jobs: {}}, {name: carts, requires_session: on}, {name: shop}]
topics: [{name: news}]
services: [{name: Front, queue: front}, {name: Stock, queue: stock, contracts: [DEFAULT]}]
plugins: [{name: stock, queue: stock, PUSH}, {name: mail, queue: mail, PUSH}, {name: shop, queue: shop, source: "` + stable + `"}]`}, shared)
	s.ask(toStock, broker.Outgoing{Body: []byte("poison")})
	s.send("mail", 1, broker.Outgoing{Body: []byte("poison")})
	s.send("orders", 1, broker.Outgoing{MessageID: "a"})
	s.withRedis("message dead-letter orders 1")
	s.withRedis("plugin deploy shop --canary 50% --file " + canary)
	for _, queue := range []string{"stock", "mail"} {
		s.awaitQueue(queue, "OFF", func(q broker.QueueInfo) bool { return q.Status == broker.QueueOff })
	}
	handle := s.find(`"conversation_handle":"([^"]+)"`, s.withRedis("message show stock 1 -o json"))
	operate := func(line string) (string, error) {
		out, err := s.command(strings.ReplaceAll(line, "HANDLE", handle), "PARLEY_REMOTE="+s.entrance(), "PARLEY_TOKEN="+s.operator).CombinedOutput()
		return string(out), err
	}
	for _, line := range []string{"dialog end HANDLE", "dialog end HANDLE --cleanup --force", "queue purge stock --yes", "queue disable front", "message delete mail 1 --yes"} {
		if out, _ := operate(line); !strings.Contains(out, "Forbidden") {
			t.Errorf("parley %s: %s", line, out)
		}
	}
	for _, line := range onCall {
		if out, err := operate(line); err != nil {
			t.Errorf("parley %s: %v\n%s", line, err, out)
		}
	}
	s.awaitQueue("stock", "rid of the poison message, which is kept", func(q broker.QueueInfo) bool { return q.Counts.DeadLetter == 1 })
}
