//go:build compat

package compat

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"parley/internal/testkit/redistest"
)

// TestTheMigrationWaitsForOldHostsAndLocksThemOut has a host with a plugin, and then one without, which in most releases has no heartbeat.
func TestTheMigrationWaitsForOldHostsAndLocksThemOut(t *testing.T) {
	eachRelease(t, func(t *testing.T, release *build) {
		old, now := pair(t, release)
		config := forwarding(t, release, "")
		wantRefusals := func() {
			t.Helper()
			now.wantExit(exitOtherFormat, "stop", "upgrade-format --yes")
			now.wantExit(exitOtherFormat, "stop", "apply -f", now.file(config))
			now.wantExit(exitOtherFormat, "stop", "apply --dry-run -f", now.file(config))
			now.wantExit(0, "→ 5", "upgrade-format --dry-run -f", now.file(config))
		}
		stop := old.serve(config)
		wantRefusals()
		old.run("send in --body x")
		old.want("receive out --wait 1m", "body", "x")
		stop()

		stop = old.serve("queues: [{name: in}, {name: out}]")
		old.awaitSubscriber()
		wantRefusals()
		stop()

		now.migrate()
		rejection := "OtherFormat"
		if release == first {
			rejection = "not an integer"
		}
		before := now.dump()
		old.wantFailure(rejection, "send in --body x")
		old.wantFailure(rejection, "apply -f", old.file("queues: [{name: other}]"))
		old.wantFailure(rejection, "serve -f", old.file(config))
		now.wantDump(before, "the release")
		now.want("queue list", "counts.total", "0 0")
	})
}

func (c cli) awaitSubscriber() {
	db := c.server.Client(c.t)
	redistest.Eventually(c.t, "the host to subscribe", func() bool {
		return len(db.PubSubChannels(c.t.Context(), "parley:"+c.namespace+":wake").Val()) > 0
	})
}

// TestARangeOfADeadReader leaves messages that only the reader's record tells from delivered ones.
func TestARangeOfADeadReader(t *testing.T) {
	eachOf(t, since(fourth), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		config := forwarding(t, release, "")
		old.chooseFormat4()
		old.apply(config)
		old.run("send in --body x --count 20")
		client := connect(old)
		client.must("open reader", "fetch")
		old.wantARange()
		check(t, client.process.Kill())
		defer now.serve(config)()
		now.run("send in --body x --count 2000")
		now.await("queue list", "counts.total", "0 2020")
		now.run("audit")
	})
}

func (c cli) wantARange() {
	c.t.Helper()
	if records := c.server.Client(c.t).HVals(c.t.Context(), c.queueKey("in", ":win")).Val(); !strings.Contains(strings.Join(records, ""), "\n>") {
		c.t.Errorf("no reader holds a range: %q", records)
	}
}

// connected is the program testdata/connected, built with a release or the current source.
type connected struct {
	t       *testing.T
	process *os.Process
	call    func(name string) (answer string)
}

func connect(c cli) connected {
	t := c.t
	cmd := exec.CommandContext(t.Context(), need(t, c.build.connected), c.url, c.namespace)
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	check(t, err)
	stdout, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() })
	answers := bufio.NewScanner(stdout)
	return connected{t, cmd.Process, func(name string) string {
		if _, err := fmt.Fprintln(stdin, name); err != nil || !answers.Scan() {
			t.Fatalf("%s: the client has ended: %v", name, err)
		}
		return answers.Text()
	}}
}

func (c connected) must(names ...string) {
	c.t.Helper()
	for _, name := range names {
		if answer := c.call(name); answer != "ok" {
			c.t.Fatalf("%s: %s", name, answer)
		}
	}
}

func (c connected) mustFail(name string) {
	c.t.Helper()
	answer := c.call(name)
	if c.t.Logf("%s: %s", name, answer); answer == "ok" {
		c.t.Errorf("%s succeeded after the migration", name)
	}
}

// TestOldClientThatIsStillConnected has a client of each release go on after the upgrade, with a reader and a lock token, beside a range
// that it would take for unread messages.
func TestOldClientThatIsStillConnected(t *testing.T) {
	eachRelease(t, func(t *testing.T, release *build) {
		eachFormat(t, release, func(t *testing.T, choose func(cli)) {
			old, now := pairOn(t, release, redistest.Start(t))
			choose(old)
			oldClientThatIsStillConnected(t, old, now)
		})
	})
}

func oldClientThatIsStillConnected(t *testing.T, old, now cli) {
	const sent = 20
	config, db, ctx := forwarding(t, old.build, ""), old.server.Client(t), t.Context()
	old.apply(config)
	old.run(fmt.Sprint("send in --body x --count ", sent))
	old.run("receive in --settle dead-letter --reason Unwanted")
	old.apply("queues: [{name: in, lock_duration: 1s}]")
	client := connect(old)
	client.must("maintain", "receive", "open reader", "fetch")

	// The client is stopped while the new stamp is visible, so it has missed the upgrade however long the test takes.
	// The migration would wait for its subscription, so it loses that, as after a network fault.
	check(t, client.process.Signal(syscall.SIGSTOP))
	check(t, db.ClientKillByFilter(ctx, "TYPE", "pubsub").Err())
	stampKey := "{" + old.namespace + "}:version"
	oldStamp := db.Get(ctx, stampKey).Val()
	now.migrate()
	connect(now).must("open reader", "fetch")
	now.wantARange()
	newStamp := db.Get(ctx, stampKey).Val()
	check(t, db.Set(ctx, stampKey, oldStamp, 0).Err())
	check(t, client.process.Signal(syscall.SIGCONT))

	before := old.dumpOf(old.queueKey("in", "*"))
	wantUnchanged := func(by string) {
		t.Helper()
		if after := old.dumpOf(old.queueKey("in", "*")); after != before {
			t.Errorf("%s changed the queue, to have the lines %q", by, linesOnlyIn(after, before))
			before = after
		}
	}
	for _, name := range []string{"send", "receive", "settle", "open reader", "resubmit", "disable"} {
		client.mustFail(name)
		wantUnchanged(name)
	}
	for _, name := range []string{"purge", "purge dead letters"} { // these may report a missing queue as an empty one
		t.Logf("%s: %s", name, client.call(name))
		wantUnchanged(name)
	}

	// Renewal checks only the lease. It delays the redelivery of what the client held before the upgrade, and cannot settle it.
	client.must("renew lock")
	before = old.dumpOf(old.queueKey("in", "*"))

	// These read the stamp before they configure a queue.
	check(t, db.Set(ctx, stampKey, newStamp, 0).Err())
	for _, name := range []string{"maintain after the leases", "apply"} {
		t.Logf("%s: %s", name, client.call(name))
		wantUnchanged(name)
	}

	// A reader's XREADGROUP comes before the script that rejects it, so this call may leave messages pending until the reader is reaped.
	client.mustFail("commit and fetch")
	stop := now.serve(config)
	for left := sent - 1; left > 0; {
		got := len(now.run("receive out --max 99 --wait 15s"))
		if left -= got; got == 0 {
			t.Fatalf("%d messages were not delivered: %v", left, now.run("queue show in"))
		}
	}
	stop()
	now.want("queue list", "counts.total", "1 0")
	now.want("queue list", "counts.dead_letter", "1 0")
	now.run("audit")
}
