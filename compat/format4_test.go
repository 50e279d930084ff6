//go:build compat

package compat

import (
	"bufio"
	"fmt"
	"hash/crc32"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parley/internal/testkit/redistest"
)

// wantsLatestFormat follows PARLEY_TEST_FORMAT. Without it, about half of the tests do, and always the same.
func wantsLatestFormat(t *testing.T) bool {
	format := os.Getenv("PARLEY_TEST_FORMAT")
	if format != "" && format != "first" && format != "latest" {
		t.Fatalf("PARLEY_TEST_FORMAT is %q: set it to first or latest", format)
	}
	return format == "latest" || format == "" && crc32.ChecksumIEEE([]byte(t.Name()))%2 == 1
}

func (c cli) upgradeFormat() {
	c.t.Helper()
	if detail := c.run("upgrade-format --yes").get("detail"); !strings.Contains(detail, "→ 4") {
		c.t.Fatalf("the upgrade says %q", detail)
	}
}

// chooseFormat upgrades a new namespace, if the test wants that and the release can open it then.
func (c cli) chooseFormat(release *build) {
	c.t.Helper()
	if release.format >= 4 && wantsLatestFormat(c.t) {
		c.upgradeFormat()
	}
}

func TestUpgradeFormatWaitsForOlderHosts(t *testing.T) {
	eachReleaseBelow(t, 4, func(t *testing.T, release *build) {
		old, now := pair(t, release)
		stop := old.serve(forwarding(t, release, ""))
		now.wantFailure("live hosts do not support", "upgrade-format --yes")
		now.wantFailure("live hosts do not support", "apply -f", now.file("storage_format: 4"))
		old.run("send in --body x")
		old.want("receive out --wait 1m", "body", "x")
		stop()
		now.upgradeFormat()
		rejection := "OtherFormat"
		if release == first {
			rejection = "not an integer"
		}
		old.wantFailure(rejection, "send in --body x")
		now.want("queue list", "counts.total", "0 0")
	})
}

// TestRangesOfTheRelease raises the format with the config key under a host of the release. A reader of the release then dies holding a range.
func TestRangesOfTheRelease(t *testing.T) {
	eachOf(t, append(since(sixth), fourth), rangesOfTheRelease)
}

func rangesOfTheRelease(t *testing.T, release *build) {
	old, now := pair(t, release)
	config := forwarding(t, release, "")
	stop := old.serve(config)
	now.apply("storage_format: 4")
	old.run("send in --body x --count 500")
	now.await("queue show out", "counts.ready", "500")
	stop()

	old.run("send in --body x --count 20")
	client := connect(old)
	client.must("open reader", "fetch")
	if records := old.server.Client(t).HVals(t.Context(), old.queueKey("in", ":win")).Val(); !strings.Contains(strings.Join(records, ""), "\n>") {
		t.Errorf("no reader holds a range: %q", records)
	}
	check(t, client.process.Kill())
	defer now.serve(config)()
	defer old.serve(config)()
	now.run("send in --body x --count 2000")
	now.await("queue list", "counts.total", "0 2520")
	now.run("audit")
	old.run("audit")
}

func (c cli) queueKey(queue, suffix string) string {
	return "{" + c.namespace + "/" + queue + "}" + suffix
}

// connected is the program testdata/connected, built with a release or the current source.
type connected struct {
	t       *testing.T
	process *os.Process
	call    func(name string) (answer string)
}

func connect(c cli) connected { return connectProgram(c, need(c.t, c.build.connected)) }

func connectProgram(c cli, program string) connected {
	t := c.t
	cmd := exec.CommandContext(t.Context(), program, c.server.URL(), c.namespace)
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
		c.t.Errorf("%s succeeded on format 4", name)
	}
}

// TestOldClientThatIsStillConnected has a client of each release go on after the upgrade, with a reader and a lock token, beside a range
// that it would take for unread messages.
func TestOldClientThatIsStillConnected(t *testing.T) {
	eachReleaseBelow(t, 4, func(t *testing.T, release *build) {
		const sent = 20
		old, now := pair(t, release)
		config, db, ctx := forwarding(t, release, ""), old.server.Client(t), t.Context()
		old.apply(config)
		old.run(fmt.Sprint("send in --body x --count ", sent))
		old.run("receive in --settle dead-letter --reason Unwanted")
		old.apply("queues: [{name: in, lock_duration: 1s}]")
		client := connect(old)
		client.must("maintain", "receive", "open reader", "fetch")

		// The client is stopped while the new stamp is visible, so it has missed the upgrade however long the test takes.
		check(t, client.process.Signal(syscall.SIGSTOP))
		stampKey := "{" + old.namespace + "}:version"
		oldStamp := db.Get(ctx, stampKey).Val()
		now.upgradeFormat()
		connect(now).must("open reader", "fetch")
		if records := db.HVals(ctx, old.queueKey("in", ":win")).Val(); !strings.Contains(strings.Join(records, ""), "\n>") {
			t.Errorf("no reader holds a range: %q", records)
		}
		newStamp := db.Get(ctx, stampKey).Val()
		check(t, db.Set(ctx, stampKey, oldStamp, 0).Err())
		check(t, client.process.Signal(syscall.SIGCONT))

		before := redistest.Dump(t, db, old.queueKey("in", "*"))
		wantUnchanged := func(by string) {
			t.Helper()
			if after := redistest.Dump(t, db, old.queueKey("in", "*")); after != before {
				t.Errorf("%s changed the queue, to have the lines %q", by, slices.DeleteFunc(strings.Split(after, "\n"), func(line string) bool {
					return strings.Contains(before, line+"\n")
				}))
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
		before = redistest.Dump(t, db, old.queueKey("in", "*"))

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
	})
}
