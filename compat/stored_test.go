//go:build compat

package compat

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
)

// A kind stores one kind of data, and returns the function that continues with it. That may be called for several copies of the data.
type kind func(writer cli) func(reader cli)

// kinds has what each release added.
var kinds = map[*build]map[string]kind{
	first: {
		"messages": messages, "scheduled": scheduled, "dead letters": deadLetters, "locks": locks, "sessions": sessions,
		"dialogs": dialogs, "shared group": sharedGroup, "named group": namedGroup, "transmission": transmission, "schedules": schedules,
	},
	second: {"lock tokens": lockTokens, "topics": topics, "deferral and state": deferralAndState, "deployments": deployments, "expired lock tokens": expiredLockTokens},
	third:  {"fair queues": fairQueues, "compression": compression, "tokens and idempotency keys": tokensAndKeys},
	fourth: {"jobs": jobs, "run-time schedules": runtimeSchedules},
	ninth:  {"sends that wait": sendsThatWait, "overlap of schedules": scheduleOverlap, "modules of templates": templateModules},
	tenth:  {"sends that wait at a topic": sendsThatWaitAtATopic, "batches": batches},
}

// eachKind runs a parallel test for each kind of data that a release can store.
func eachKind(t *testing.T, release *build, test func(t *testing.T, store kind)) {
	for _, added := range releases[:slices.Index(releases, release)+1] {
		for name, store := range kinds[added] {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				test(t, store)
			})
		}
	}
}

// eachFormat runs a parallel test for each storage format that a release lets its users choose. The test calls choose on its empty namespace.
// Without a choice, the settings decide among the formats 1 to 3.
func eachFormat(t *testing.T, release *build, test func(t *testing.T, choose func(old cli))) {
	choices := map[string]func(cli){"lowest format": func(cli) {}}
	if release.format == 4 {
		choices["format 4"] = cli.chooseFormat4
	}
	for name, choose := range choices {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t, choose)
		})
	}
}

func (c cli) chooseFormat4() { c.upgradeFormat("→ 4") }

// migrate is for the current build, on the data of a release.
func (c cli) migrate() { c.upgradeFormat("→ 5") }

func (c cli) upgradeFormat(want string) {
	c.t.Helper()
	if detail := c.run("upgrade-format --yes").get("detail"); !strings.Contains(detail, want) {
		c.t.Fatalf("%s: the upgrade says %q, want %q", c.build.name, detail, want)
	}
}

// TestStoredData continues with each kind of data on each way that it can reach this build. Each way has another command migrate it.
func TestStoredData(t *testing.T) {
	eachRelease(t, func(t *testing.T, release *build) {
		eachFormat(t, release, func(t *testing.T, choose func(cli)) {
			eachKind(t, release, func(t *testing.T, store kind) {
				old, now := pairOn(t, release, redistest.Start(t))
				choose(old)
				old.apply(definitions)
				resume := store(old)
				restore := old.backUp()
				exporter := old
				if !slices.Contains(since(fifth), release) {
					exporter = now // it exports a namespace without migrating it
				}
				export := exporter.export()

				continueOn := func(way string, open func(now cli) cli) {
					t.Run(way, func(t *testing.T) {
						reader := open(now.in(t))
						reader.run("audit")
						resume(reader)
						reader.run("audit")
					})
				}
				continueOn("in place", func(now cli) cli {
					now.migrate()
					return now
				})
				continueOn("from a backup", func(now cli) cli {
					restore(now.t)
					now.apply("queues: [{name: home}]")
					return now
				})
				continueOn("from a backup under a host", func(now cli) cli {
					stop := now.serve(definitions)
					now.t.Cleanup(stop)
					restore(now.t)
					now.awaitMigration()
					if release == first { // it stored fewer settings with a queue, and the host adds them in its next round
						eventually(now.t, "the host to configure the queues", func() bool { return now.command("audit").Run() == nil })
					}
					return now
				})
				continueOn("from an export", func(now cli) cli { return now.importedOn(redistest.Shared(now.t), export) })
			})
		})
	})
}

func TestStoredDataOnACluster(t *testing.T) {
	onlyWith(t, last)
	cluster := redistest.StartCluster(t)
	eachKind(t, last, func(t *testing.T, store kind) {
		old, now := pairOnCluster(t, last, cluster)
		if len(old.namespace)%2 == 0 { // TestStoredData has each kind in both formats
			old.chooseFormat4()
		}
		old.apply(definitions)
		const onlyMaintains = "name: maintenance" // between nodes, messages are transmitted by hosts
		stop := old.serve(onlyMaintains)
		resume := store(old)
		stop()
		now.migrate()
		now.run("audit")
		defer now.serve(onlyMaintains)()
		resume(now)
		now.run("audit")
	})
}

// backUp has the server write a snapshot. restore restarts the server from it.
func (c cli) backUp() (restore func(*testing.T)) {
	check(c.t, c.server.Client(c.t).Save(c.t.Context()).Err())
	return func(t *testing.T) { c.server.Restart(t) }
}

// awaitMigration waits until a host has migrated the namespace.
func (c cli) awaitMigration() {
	c.t.Helper()
	eventually(c.t, "a host to migrate the namespace", func() bool { return c.command("queue list").Run() == nil })
}

func (c cli) export() (file string) {
	file = filepath.Join(c.t.TempDir(), "ns.parley")
	c.run("namespace export", file)
	return file
}

// importedOn imports a file into another server under the same namespace, and returns the command line for that copy.
func (c cli) importedOn(server *redistest.Server, file string) cli {
	c.server, c.url = server, server.URL()
	c.run("namespace import", file)
	return c
}

// record runs commands. wantSame checks that they later print each of those values again. They may print more fields.
func (c cli) record(lines ...string) (wantSame func(later cli)) {
	c.t.Helper()
	printed := map[string]rows{}
	for _, line := range lines {
		printed[line] = c.run(line)
	}
	return func(later cli) {
		later.t.Helper()
		for line, want := range printed {
			got := later.run(line)
			walkJSON("", []any(want), func(path string, v any) {
				switch v.(type) {
				case map[string]any, []any:
				default:
					if field := path[1:]; got.get(field) != want.get(field) && !isDroppedTwin(field) {
						later.t.Errorf("%s: %s is %q, and with %s %q", line, field, got.get(field), c.build.name, want.get(field))
					}
				}
			})
		}
	}
}

// isDroppedTwin reports whether releases printed a field beside its successor, which record compares.
func isDroppedTwin(field string) bool { return field == "service_name" || field == "far_service_name" }

func (c cli) queueKey(queue, suffix string) string {
	return fmt.Sprintf("{%s/%s}%s", c.namespace, queue, suffix)
}
