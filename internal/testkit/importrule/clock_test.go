package importrule

import (
	"go/ast"
	"maps"
	"slices"
	"strings"
	"testing"
)

// timeOfDay are the files that may read this host's clock, in the folders where the broker's clock alone decides what is due, and what
// each reads it for. What only measures how long something takes reads the monotonic clock, which nobody sets; what is shown decides
// nothing.
var timeOfDay = map[string]string{
	"admin/attempts.go":                                  "how long a search may take",
	"admin/authenticate.go":                              "how old the cached tokens are",
	"admin/authorize.go":                                 "how old the cached definitions are",
	"admin/upgradetree.go":                               "the clock of a replay, which commits nothing",
	"admin/namespaceincidents.go":                        "how old the cached events are",
	"host/unloadable.go":                                 "when a pinned version failed to load, which is only shown",
	"internal/server/settings.go":                        "when the host started, which is only shown",
	"admin/evidence.go":                                  "how long a diagnosis may take",
	"internal/server/measure.go":                         "how long a search may take",
	"admin/cached.go":                                    "how old a cached value is",
	"internal/plugin/deploy/pinned.go":                   "how long ago this host renewed a hold",
	"broker/redisbroker/internal/migrate/migrate.go":     "how long ago Redis stalled",
	"client/call.go":                                     "how long a call may wait",
	"client/jobdelivery.go":                              "how long a receive may wait",
	"broker/redisbroker/embedded.go":                     "what the embedded server's clock shows, which is the broker's",
	"broker/redisbroker/internal/server/whoanswers.go":   "how long an answer may take",
	"broker/redisbroker/internal/server/connect.go":      "how long a call may wait",
	"broker/redisbroker/internal/server/ping.go":         "how long a call may wait",
	"broker/redisbroker/internal/promote/pace.go":        "how long a call took",
	"broker/redisbroker/internal/turn/turnparse.go":      "how long ago a delivery arrived, for its queue wait",
	"broker/redisbroker/internal/conn/clock.go":          "how long ago the server's clock was seen",
	"broker/redisbroker/internal/conn/durable.go":        "how long an outage lasts",
	"broker/redisbroker/internal/conn/replicated.go":     "how long a call may wait",
	"broker/redisbroker/internal/server/replicas.go":     "how long replicas take, and how long a pause lasts",
	"broker/redisbroker/internal/conn/function.go":       "when to try again to load a function",
	"broker/redisbroker/internal/send/gather.go":         "how long a sender waits for its callers",
	"broker/redisbroker/internal/conn/outage.go":         "how long ago an outage was",
	"broker/redisbroker/internal/server/outage.go":       "how long an outage lasts",
	"broker/redisbroker/internal/server/hooks.go":        "when a failed call began, for the length of an outage",
	"broker/redisbroker/internal/conn/recovering.go":     "how long a call may wait",
	"broker/redisbroker/internal/recovery/fence.go":      "how long ago all queues were checked, and a database was swept",
	"broker/redisbroker/internal/transmit/drain.go":      "how long a sweep waits for transmissions",
	"broker/redisbroker/internal/conn/times.go":          "how long calls take, to be shown",
	"broker/redisbroker/internal/dialog/dialog.go":       "how long a call may wait",
	"broker/redisbroker/internal/catalog/directory.go":   "how old what is known of the directory is",
	"broker/redisbroker/internal/events/eventtail.go":    "how long a look takes, for the pause behind it",
	"broker/redisbroker/internal/server/failure.go":      "how long a call may wait",
	"broker/redisbroker/internal/turn/giveback.go":       "how long something is tried again",
	"broker/redisbroker/internal/schedule/complete.go":   "how often pending changes are looked for",
	"broker/redisbroker/internal/define/reconcile.go":    "how often queues are compared with the catalog",
	"broker/redisbroker/internal/hosts/hosts.go":         "how often lost hosts are looked for",
	"broker/redisbroker/internal/hosts/workers.go":       "how long a note has waited to be written",
	"broker/redisbroker/internal/wake/rollcall.go":       "how long answers are collected",
	"broker/redisbroker/internal/server/inspect.go":      "how long a round trip takes, and how far apart the clocks are, to be shown",
	"broker/redisbroker/internal/catalog/replicas.go":    "how often something is said",
	"broker/redisbroker/internal/memoryshare/guard.go":   "how often memory is checked",
	"broker/redisbroker/internal/memoryshare/pending.go": "when a lost reader's bytes are forgotten",
	"broker/redisbroker/internal/memoryshare/check.go":   "the pauses between scans",
	"broker/redisbroker/internal/memoryshare/survey.go":  "how long a scan took",
	"broker/redisbroker/internal/reclaim/reclaim.go":     "how often memory is checked",
	"broker/redisbroker/internal/archive/archive.go":     "how often archives are maintained",
	"broker/redisbroker/internal/maintain/pass.go":       "how long ago every queue was looked at",
	"broker/redisbroker/internal/turn/receive.go":        "how long a call may wait",
	"broker/redisbroker/internal/turn/await.go":          "how long a call may wait",
	"broker/redisbroker/internal/turn/waitline.go":       "how long a call may wait, and how old a probe is",
	"broker/redisbroker/internal/turn/streak.go":         "how long a reader has kept a group",
	"broker/redisbroker/internal/send/send.go":           "which period of an idempotency key's window names its uids",
	"broker/redisbroker/internal/send/sender.go":         "how long a call without an answer is repeated",
	"broker/redisbroker/internal/maintain/sweep.go":      "how long a node is passed over that did not answer",
	"cmd/internal/cli/jobcmd/search.go":                  "--since and --until can be durations before now",
	"cmd/internal/cli/dialogcmd/archive.go":              "what --since and --until mean",
	"cmd/internal/cli/cmdutil/deadletterfilter.go":       "which instant somebody means who says how long ago",
	"cmd/internal/cli/hostcmd/devbuild.go":               "how long a build takes, to be shown",
	"cmd/internal/cli/hostcmd/devclock.go":               "what the embedded server's clock shows, which is the broker's",
	"cmd/internal/cli/hostcmd/devidle.go":                "how long work has waited for a consumer",
	"cmd/internal/cli/hostcmd/devfixture.go":             "how long a test has waited for an attempt",
	"cmd/internal/cli/monitorcmd/events.go":              "which day a time of day is of, that somebody asks for",
	"internal/plugin/deploy/step.go":                     "how long this host has had a plugin in its state, and the backoff between its starts",
	"broker/redisbroker/internal/maintain/plugins.go":    "how long ago this host saw a plugin's queue in use",
	"internal/plugin/deploy/stampcheck.go":               "how long ago this host read a plugin's values",
	"internal/server/pluginwebhooks.go":                  "how long ago this host read a plugin's webhook secrets, and logged a rejection",
	"internal/plugin/deploy/follow.go":                   "how long a plugin has waited to be loaded",
	"internal/plugin/deploy/change.go":                   "how long the start of a plugin has taken",
	"internal/plugin/deploy/load.go":                     "how long a version takes to compile and start",
	"internal/plugin/deploy/startup.go":                  "how long the start of a plugin has taken",
	"host/load.go":                                       "how long a plugin took to load, for its traces",
	"host/jobs.go":                                       "how often progress is written",
	"host/outage.go":                                     "how long a backoff is watched; the broker checks its end",
	"api/messageinput.go":                                "the time to live of a line that has only expires_at",
	"cmd/internal/cli/monitorcmd/monitor.go":             "how old what is shown is",
	"admin/replay.go":                                    "what time it is for a handler",
	"admin/trace.go":                                     "how far back somebody looks",
	"cmd/internal/cli/messagecmd/send.go":                "whether to say that an instant has passed, which the broker decides",
	"host/config.go":                                     "the default for the time that handlers see",
	"host/attempt.go":                                    "when an attempt began, for its span",
	"host/circuitbreaker.go":                             "pauses",
	"host/delivery.go":                                   "how long calls take, and since when nothing was heard",
	"host/host.go":                                       "when monitors were first published",
	"host/heartbeat.go":                                  "how often monitors are published",
	"host/idleinstances.go":                              "since when an instance is idle",
	"host/inline.go":                                     "how long a unit may hold up the loop",
	"host/maintenance.go":                                "pauses between passes",
	"host/activationchanges.go":                          "pauses",
	"host/activation.go":                                 "pauses",
	"host/roundtrip.go":                                  "how long a ping takes",
	"host/poller.go":                                     "pauses",
	"host/ratelimitedlog.go":                             "lines a second",
	"host/wiring.go":                                     "the origin of a circuit breaker's pauses",
	"host/sessionruns.go":                                "how long a run has taken",
	"host/share.go":                                      "how often slots are shared",
	"host/throttle.go":                                   "how long attempts have met open circuit breakers",
	"host/slots.go":                                      "how long attempts take",
	"host/turn.go":                                       "how long calls take",
	"host/workers.go":                                    "how long attempts take",
}

// clocked are the folders that the rule is about, and those inside of redisbroker.
var clocked = append([]string{"broker/redisbroker", "internal/model/cronspec", "internal/model/convert", "internal/model/filter", "host", "internal/plugin/deploy", "internal/plugin/deploy/internal/life", "internal/server", "cmd/internal/cli", "api", "admin", "client"}, redisPackages()...)

// looksAtTheClock are the places where a file reads this host's clock.
func looksAtTheClock(f source) (places []string) {
	ast.Inspect(f.file, func(n ast.Node) bool {
		if s, ok := n.(*ast.SelectorExpr); ok && slices.Contains([]string{"Now", "Since", "Until"}, s.Sel.Name) {
			if x, ok := s.X.(*ast.Ident); ok && x.Name == "time" {
				places = append(places, f.at(n))
			}
		}
		return true
	})
	return places
}

// wrongClocks are the files that look at this host's clock and are not known to, and those that are and do not.
func wrongClocks(files []source, known map[string]string) []string {
	var bad []string
	looks := map[string]bool{}
	for _, f := range files {
		if f.test || !slices.Contains(clocked, f.dir) && !under(f.dir, "cmd/internal/cli") {
			continue
		}
		places := looksAtTheClock(f)
		looks[f.path] = len(places) > 0
		if known[f.path] != "" {
			continue
		}
		for _, at := range places {
			bad = append(bad, at+" looks at this host's clock: nothing may be due by it. Ask the broker's, or say in timeOfDay what it is for")
		}
	}
	for _, path := range slices.Sorted(maps.Keys(known)) {
		if !looks[path] {
			bad = append(bad, path+" does not look at this host's clock: take it out of timeOfDay")
		}
	}
	return bad
}

func TestNothingIsDueByTheHostsClock(t *testing.T) {
	for _, problem := range wrongClocks(tree(t), timeOfDay) {
		t.Error(problem)
	}
}

func TestWrongClocksAreFound(t *testing.T) {
	const looks, rests = "package p\nimport \"time\"\nvar x = time.Now()\n", "package p\n"
	known := map[string]string{"host/x.go": "pauses"}
	for _, tc := range []struct {
		name, path, text string
		known            map[string]string
		bad              bool
	}{
		{"the host", "host/x.go", looks, nil, true},
		{"the implementation of the broker", "broker/redisbroker/x.go", looks, nil, true},
		{"a package inside of it", inRedis + "turn/x.go", looks, nil, true},
		{"a test", "host/x_test.go", looks, nil, false},
		{"tracing", "tracing/x.go", looks, nil, false},
		{"known to", "host/x.go", looks, known, false},
		{"known to, and does not", "host/x.go", rests, known, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := wrongClocks([]source{example(t, tc.path, tc.text)}, tc.known)
			if (len(got) > 0) != tc.bad || tc.bad && !strings.Contains(got[0], tc.path) {
				t.Errorf("%s: got %q, want bad %v", tc.path, got, tc.bad)
			}
		})
	}
}
