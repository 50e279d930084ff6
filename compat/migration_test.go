//go:build compat

package compat

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"parley/internal/testkit/redistest"
)

const exitOtherFormat = 3

// mixture stores kinds that use different queues in one namespace.
func mixture(w cli) func(cli) {
	w.apply(definitions)
	resumes := []func(cli){lockTokens(w), namedGroup(w), fairQueues(w), compression(w), jobs(w)}
	return func(r cli) {
		r.run("audit")
		for _, resume := range resumes {
			resume(r)
		}
		r.run("audit")
	}
}

// withTheLastRelease runs a test in each format, on a server of its own that has a mixture.
func withTheLastRelease(t *testing.T, test func(t *testing.T, old, now cli, resume func(cli))) {
	onlyWith(t, last)
	eachFormat(t, last, func(t *testing.T, choose func(cli)) {
		old, now := pairOn(t, last, redistest.Start(t))
		choose(old)
		test(t, old, now, mixture(old))
	})
}

func (c cli) wantExit(code int, text, line string, more ...string) {
	c.t.Helper()
	cmd := c.command(line, more...)
	out, _ := cmd.CombinedOutput() // the exit code is compared
	if got := cmd.ProcessState.ExitCode(); got != code || !strings.Contains(strings.ToLower(string(out)), text) {
		c.t.Errorf("%s: %s: exit %d: %s, want exit %d with %q", c.build.name, line, got, out, code, text)
	}
}

func (c cli) dump() string { return c.dumpOf("{" + c.namespace + "[/}]*") }

// storedReply matches the key that answers a repeated call, or claims a sample of the history. It may expire between two dumps.
var storedReply = regexp.MustCompile(`(?m)^string \S+:(?:done|history:claim):\S+ expires\n  .*\n`)

func (c cli) dumpOf(pattern string) string {
	return storedReply.ReplaceAllString(redistest.Dump(c.t, c.server.Client(c.t), pattern), "")
}

func (c cli) wantDump(want, by string) {
	c.t.Helper()
	if got := c.dump(); got != want {
		c.t.Errorf("%s changed the namespace: it added the lines %q, and removed %q", by, linesOnlyIn(got, want), linesOnlyIn(want, got))
	}
}

func linesOnlyIn(text, other string) []string {
	others := strings.Split(other, "\n")
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return slices.Contains(others, line) })
}

// TestOnlyHostsAndUpgradesMigrate: otherwise a laptop's command or a new sender would lock the old hosts out during an outage.
func TestOnlyHostsAndUpgradesMigrate(t *testing.T) {
	withTheLastRelease(t, func(t *testing.T, old, now cli, resume func(cli)) {
		old.apply("queues: [{name: in}]")
		before := old.dump()
		for _, line := range []string{
			"queue list", "queue show q", "peek q", "deadletter list packed", "job list jobs", "dialog list", "schedule list", "plugin list", "token list",
			"events", "workers", "audit", "audit --repair", "send q --body x", "receive fair", "job start jobs --body x", "queue purge q --yes",
			"queue disable q", "token create ci --role read", "schedule set tick --cron @yearly --queue q",
		} {
			now.wantExit(exitOtherFormat, "parley upgrade-format", line)
			now.wantDump(before, line)
		}
		file := now.file(definitions)
		for _, line := range []string{"doctor", "upgrade-format --dry-run", "upgrade-format --dry-run -f " + file, "apply --dry-run -f " + file} {
			now.wantExit(0, "format", line)
			now.wantDump(before, line)
		}
		now.wantExit(0, "not counted before the migration", "upgrade-format --dry-run -f "+now.file("queues: [{name: jobs, jobs: {}, max_delivery_count: 3}]"))
		now.export()
		now.wantDump(before, "namespace export")
		if answer := connect(now).call("send"); !strings.Contains(answer, "parley upgrade-format") {
			t.Errorf("the send of a Go client: %s", answer)
		}
		now.wantDump(before, "a Go client")
		resume(old)
	})
}

// TestAMigrationThatIsKilled ends the command before each of its calls to Redis. Wherever that leaves the data in another state, either the
// release still works or it is locked out, and the next command finishes the migration.
func TestAMigrationThatIsKilled(t *testing.T) {
	withTheLastRelease(t, func(t *testing.T, old, now cli, resume func(cli)) {
		db := old.server.Client(t)
		check(t, db.Save(t.Context()).Err())
		reload := func() { check(t, db.Do(t.Context(), "DEBUG", "RELOAD", "NOSAVE").Err()) } // a restart would forget the scripts
		queues := func() string { return old.dumpOf("{" + old.namespace + "/*") }
		reload()
		untouched := old.dump()
		now.migrate()
		migrated := queues()

		seen := map[string]bool{}
		for calls := 0; ; calls++ {
			reload()
			if !now.killMigrationAfter(calls) {
				break
			}
			state := fmt.Sprint(queues(), slices.Sorted(slices.Values(db.Keys(t.Context(), "{"+old.namespace+"}*").Val())))
			if old.dump() == untouched || seen[state] {
				continue
			}
			seen[state] = true
			t.Run(fmt.Sprint("after ", calls, " calls"), func(t *testing.T) {
				old, now := old.in(t), now.in(t)
				old.wantFailure("OtherFormat", "send q --body x")
				now.run("upgrade-format --yes")
				if got := queues(); got != migrated {
					t.Errorf("the queues have the lines %q, and without the kill %q", linesOnlyIn(got, migrated), linesOnlyIn(migrated, got))
				}
				if len(seen) == 3 { // the comparison covers the other states
					resume(now)
				}
			})
		}
		if len(seen) < 3 {
			t.Errorf("the kills left only %d states", len(seen))
		}
	})
}

// killMigrationAfter lets Redis see only the first calls of upgrade-format. It reports false if the command needed no more than those.
func (c cli) killMigrationAfter(calls int) (wasKilled bool) {
	c.t.Run(fmt.Sprint("kill ", calls), func(t *testing.T) {
		c := c.in(t)
		proxy := redistest.NewProxy(t, c.server.Addr())
		c.url = proxy.URL()
		cmd := c.command("upgrade-format --yes")
		var made atomic.Int64
		started := make(chan struct{})
		proxy.Rewrite(func(words []string) {
			if <-started; made.Add(1) > int64(calls) {
				_ = cmd.Process.Kill()     // it may have been killed
				words[0] = "NOSUCHCOMMAND" // the rest of a pipeline is already on its way
			}
		})
		err := cmd.Start()
		close(started)
		check(t, err)
		err = cmd.Wait()
		if wasKilled = made.Load() > int64(calls); !wasKilled {
			check(t, err)
		}
	})
	return wasKilled
}

// TestANodeThatLosesTheMigration takes each master of a Cluster back, with and without a host that notices. One of them has the stamp.
func TestANodeThatLosesTheMigration(t *testing.T) {
	onlyWith(t, last)
	eachFormat(t, last, func(t *testing.T, choose func(cli)) {
		cluster := redistest.StartCluster(t, redistest.Persistent(), redistest.Config("appendfsync no"))
		for i, node := range cluster.Nodes {
			for _, finder := range []string{"command", "host"} {
				t.Run(fmt.Sprintf("node %d found by a %s", i, finder), func(t *testing.T) {
					old, now := pairOnCluster(t, last, cluster)
					choose(old)
					aNodeLosesTheMigration(old, now, cluster, node, finder == "host")
				})
			}
		}
	})
}

func aNodeLosesTheMigration(old, now cli, cluster *redistest.Cluster, node *redistest.Server, hasHost bool) {
	t := old.t
	isOnNode := func(key string) bool {
		_, owner := cluster.Owner(t, key)
		return cluster.Nodes[owner] == node
	}
	in := "in"
	for !isOnNode(old.queueKey(in, "")) {
		in += "n"
	}
	config := strings.NewReplacer("name: in}", "name: "+in+"}", "queue: in}", "queue: "+in+"}").Replace(forwarding(t, last, ""))
	old.apply(config)
	old.run("send --body before --count 5", in)
	old.run("send --body before --session s", in)
	written := node.Written(t)
	lose := func() {
		node.Lose(t, written)
		cluster.AwaitUsable(t)
	}

	if hasHost {
		stop := now.serve(fmt.Sprintf("queues: [{name: %s}]", in))
		lose()
		db := cluster.Client(t)
		eventually(t, "the host to upgrade the queue again", func() bool { // a command would do that itself
			fields, err := db.HKeys(t.Context(), old.queueKey(in, ":meta")).Result()
			return err == nil && !slices.Contains(fields, "status") && !slices.Contains(fields, "state")
		})
		now.awaitMigration()
		stop()
	} else {
		now.migrate()
		if lose(); isOnNode("{" + old.namespace + "}") {
			now.wantExit(exitOtherFormat, "parley upgrade-format", "send --body rejected", in)
			now.migrate()
		}
	}
	now.run("send --body after --session s", in)
	defer now.serve(config)()
	now.await("queue show out", "counts.ready", "7")
	now.want("receive out --session s --max 9", "body", "before after")
	now.want("queue show "+in, "counts.total", "0")
	now.run("audit")
}

// TestTheLeastRightsOfTheLastRelease: users have stored those rights in their servers.
func TestTheLeastRightsOfTheLastRelease(t *testing.T) {
	withTheLastRelease(t, func(t *testing.T, old, now cli, resume func(cli)) {
		line := old.run("doctor --acl").get("line")
		rights := strings.Fields(strings.ReplaceAll(line, "'", ""))[3:] // after ACL SETUSER and the name
		now.url = old.server.User(t, "least", rights...)
		config := forwarding(t, last, "")
		restore := old.backUp()

		wantNoRefusal := func() {
			t.Helper()
			refusals, err := old.server.Client(t).ACLLog(t.Context(), 99).Result()
			check(t, err)
			for _, r := range slices.DeleteFunc(refusals, isOptional) {
				t.Errorf("Redis refused the %s %s (%s)", r.Reason, r.Object, r.Context)
			}
		}
		now.run("upgrade-format --dry-run -f", now.file(config))
		now.migrate()
		resume(now)
		wantNoRefusal()

		restore(t)
		old.server.User(t, "least", rights...)
		stop := old.serve(config)
		waiting := now.start(config)
		waiting.awaitWaiting()
		stop()
		waiting.awaitReady()
		now.run("send in --body x")
		now.want("receive out --wait 1m", "body", "x")
		waiting.stop()
		wantNoRefusal()
	})
}

// isOptional reports whether Parley does without a command that it may try.
func isOptional(refusal *redis.ACLLogEntry) bool {
	return refusal.Context == "toplevel" && slices.Contains([]string{"config|get", "client|setinfo"}, refusal.Object)
}

// TestAFullRedis: only the new build can make room once the old hosts are gone.
func TestAFullRedis(t *testing.T) {
	withTheLastRelease(t, func(t *testing.T, old, now cli, resume func(cli)) {
		old.apply("queues: [{name: backlog}]")
		old.run("send backlog --body x --count 100")
		db := old.server.Client(t)
		limitMemory := func(bytes string) { check(t, db.ConfigSet(t.Context(), "maxmemory", bytes).Err()) }
		limitMemory("1")
		now.migrate()
		limitMemory("0") // other commands would evict the finished jobs
		resume(now)

		limitMemory("1")
		now.wantFailure("", "send backlog --body x")
		now.want("queue purge backlog --yes", "purged", "100")
	})
}
