package importrule

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// layer says what the non-test files of a folder, and of those below it that
// have no layer of their own, may import from this module.
type layer struct {
	dir     string
	imports []string // other layers, by their folder
	reason  string
}

// layers are the directions of imports:
// cmd/internal/cli → {server, admin} → {client, host/…, tracing} → {redisbroker, api, host} → broker → standard library.
// The packages inside of redisbroker have an order of their own: redisLayers.
// Tests may import anything of the module.
var layers = append([]layer{
	{"broker", []string{"internal/text/english"}, "the vocabulary and the pure rules stand alone, so that everything can share them"},
	{"internal/model", []string{"broker", "internal/text/english"}, "the store's protocol and the pure rules know no implementation"},
	{"internal/model/convert", uses(), "it only converts values"},
	{"internal/hidden", nil, "it is only a field"},
	{"internal/hidden/inclient", []string{"broker/redisbroker", "internal/hidden", "internal/system/buildinfo", "internal/workflow"}, "it links no more than the client"},
	{"internal/hidden/inadmin", uses(hostParts()), "it has the arguments of use cases that users cannot call"},
	{"internal/diagnose/observe", []string{"broker", "internal/hidden", "internal/workflow"}, "the client and tracing share it, and neither links the other"},
	{"internal/system/sleep", nil, "it only waits and wakes"},
	{"internal/text/usertext", nil, "it only reads text"},
	{"internal/model/cronspec", []string{"broker"}, "a pure rule of the broker in a package of its own"},
	{"internal/model/filter", []string{"broker", "internal/text/english", "internal/text/timestamp"}, "a pure rule of the broker in a package of its own"},
	{"broker/internal/invariant", []string{"broker"}, "a pure rule of the broker in a package of its own"},
	{"internal/text/near", []string{"broker"}, "a pure rule of the broker in a package of its own"},
	{"internal/model/sbxml", []string{"broker", "internal/model/validate"}, "a pure rule of the broker in a package of its own"},
	{"internal/model/validate", []string{"broker"}, "a pure rule of the broker in a package of its own"},
	{"broker/internal/brokertest", brokerParts(), "the conformance suite must fit any broker"},
	{"broker/redisbroker", slices.Concat(brokerParts(), redisPackages(), []string{"internal/model/fence", "internal/model/pending", "internal/system/setid", "internal/model/workernote"}), "an implementation knows the broker, never who uses it"},
	{"internal/diagnose/bottleneck", []string{"broker", "internal/text/english"}, "a pure rule that use cases and metrics share"},
	{"internal/diagnose/stranded", []string{"broker", "internal/workflow/journal"}, "use cases and metrics share what it finds"},
	{"internal/model/fence", nil, "Redis and PostgreSQL share the scope of a database"},
	{"internal/model/jobhistory", []string{"broker", "internal/text/wordmatch"}, "Redis and PostgreSQL share the rows of the history"},
	{"internal/text/wordmatch", nil, "it only compares text"},
	{"internal/model/dialogarchive", nil, "Redis and PostgreSQL share the rows of the archive"},
	{"internal/model/joboutput", []string{"broker"}, "hosts and clients write output alike"},
	{"internal/diagnose/jobview", []string{"api", "broker", "internal/text/english"}, "the CLI and the console show a job alike"},
	{"internal/workflow/journal", []string{"api", "broker", "internal/text/english", "sdk"}, "the stored history knows nothing of the engine"},
	{"internal/workflow", []string{"api", "broker", "internal/model/sbxml", "internal/text/english", "internal/workflow/journal", "sdk"}, "the engine knows neither Redis nor a runner"},
	{"host", []string{"broker", "internal/diagnose/bottleneck", "internal/model/joboutput", "internal/model/workernote", "internal/workflow", "internal/workflow/journal"}, "activation and delivery know no Redis and no wasm"},
	{"host/guest", []string{"broker", "host", "internal/runner/meter", "internal/runner/projection", "internal/runner/packed", "internal/text/limittext", "internal/runner/outbound", "internal/runner/redact", "internal/system/buildinfo", "internal/system/cgroup", "internal/system/diskcache", "internal/text/logline", "internal/workflow", "sdk"}, "a runner of plugins is given to the host; the ABI is shared with the SDK"},
	{"internal/runner/native", []string{"broker", "internal/model/sbxml", "host", "internal/runner/projection", "internal/runner/postgres", "internal/workflow", "sdk"}, "a runner of Go functions; it links no WebAssembly runtime"},
	{"internal/runner/postgres", []string{"broker", "host", "internal/model/dialogarchive", "internal/model/fence", "internal/model/jobhistory"}, "the protocol needs only the broker's interfaces"},
	{"internal/runner/outbound", []string{"broker", "host", "internal/text/limittext", "sdk"}, "every kind of runner makes its HTTP calls by the same rules"},
	{"internal/runner/push", []string{"broker", "host", "internal/runner/outbound"}, "a runner without WebAssembly"},
	{"internal/runner/packed", nil, "a format that the build and the sandbox share"},
	{"internal/text/limittext", nil, "it only words advice"},
	{"internal/text/jsondiff", nil, "a pure comparison"},
	{"internal/plugin/rollout", []string{"broker", "host", "internal/text/jsondiff", "internal/runner/outbound", "internal/workflow"}, "it shares work between runners, whatever they run and whoever adds up what it counts"},
	{"internal/runner/meter", nil, "a rewriter of modules is pure: bytes in, bytes out"},
	{"internal/runner/projection", nil, "what is cut out of a document is a pure rule: bytes in, bytes out"},
	{"clients", nil, "it only embeds the sources of the Node and Python clients"},
	{"cmd/internal/clientpackage", []string{"clients", "internal/system/buildinfo"}, "it only packs the embedded clients"},
	{"docs", nil, "it only embeds the manual"},
	{"sdk", nil, "plugins' authors get the SDK alone"},
	{"plugins", []string{"sdk"}, "a plugin sees the SDK alone"},
	{"plugins/examples/internal", []string{"broker", "host", "host/guest", "sdk"}, "what the tests of the examples share runs plugins as a host does"},
	{"tracing", []string{"internal/diagnose/observe", "internal/hidden", "broker", "internal/model/filter", "internal/model/sbxml", "host", "internal/diagnose/bottleneck", "internal/text/logline", "internal/workflow", "internal/workflow/journal"}, "tracing watches the host; nothing watches tracing"},
	{"internal/config", uses(hostParts(), []string{"internal/config/sso"}), "the config file describes hosts and their runners"},
	{"internal/plugin/manifest", uses(hostParts()), "a plugin's own description"},
	{"internal/plugin/signature", uses(), "signatures of modules"},
	{"internal/plugin/registry", uses(hostParts()), "OCI registries"},
	{"internal/plugin/pluginbuild", uses(hostParts(), []string{"clients", "internal/system/diskcache", "sdk"}), "compiles plugin folders"},
	{"internal/plugin/cases", uses(hostParts(), []string{"broker/redisbroker", "sdk"}), "runs plugins against test cases, and workflows on the embedded broker"},
	{"internal/plugin/deploy", uses(hostParts(), []string{"internal/plugin/deploy/internal/life", "internal/system/diskcache", "internal/diagnose/stranded", "internal/plugin/templates"}), "chooses the version of each plugin, against the broker interfaces"},
	{"internal/plugin/deploy/internal/life", nil, "a plugin's lifecycle is a pure rule: events in, actions out"},
	{"api", uses([]string{"internal/text/wordmatch"}), "every front end shares these types, so they link no runtime and no Redis"},
	{"client", uses([]string{"internal/diagnose/observe", "broker/redisbroker", "internal/model/caller", "internal/model/consume", "internal/text/optionnames", "internal/model/workernote"}), "a producer links neither wazero nor cobra"},
	{"admin", uses(hostParts(), []string{"broker/redisbroker", "client", "internal/diagnose/activity", "internal/diagnose/bottleneck", "internal/model/caller", "internal/config/hostsettings", "internal/plugin/placement", "internal/plugin/cases/jobcase", "internal/config/ineffective", "internal/text/optionnames", "internal/model/origin", "internal/diagnose/stranded", "internal/plugin/templates"}), "use cases know no front end"},
	{"internal/runner/redact", nil, "it only edits text"},
	{"internal/server", uses(hostParts(), []string{"internal/diagnose/observe", "admin", "broker/redisbroker", "client", "internal/diagnose/activity", "internal/system/cgroup", "internal/config/hostsettings", "internal/plugin/placement", "internal/diagnose/stranded", "internal/plugin/templates", "internal/model/workernote", "server/console", "internal/server/health", "internal/server/httpapi", "tracing"}), "one start-up wires the parts of a host"},
	{".", []string{"broker", "client", "internal/config", "internal/runner/native", "internal/runner/postgres", "internal/text/optionnames", "sdk", "internal/server", "tracing"}, "the library's entry point only simplifies client and server"},
	{"internal/model/consume", uses(), "the client and the command line receive and settle alike"},
	{"internal/model/caller", uses(), "it is only context values"},
	{"internal/server/authorized", uses([]string{"admin", "client", "internal/model/caller", "internal/config/hostsettings"}), "it only checks the caller of use cases"},
	{"internal/server/remote", uses([]string{"admin", "internal/hidden/inclient", "internal/config", "internal/plugin/deploy", "host/guest", "internal/plugin/manifest", "internal/server/authorized", "internal/model/caller", "internal/model/consume", "internal/config/hostsettings"}), "it carries use cases between the command line and a host"},
	{"internal/server/httpapi", uses([]string{"admin", "client", "internal/plugin/signature", "internal/server/authorized", "internal/model/caller", "internal/server/remote", "internal/model/workernote"}), "a front end calls use cases, and never Redis"},
	{"server/console", uses([]string{"admin", "client", "internal/server/authorized", "internal/config/sso", "server/console/internal/openid", "server/console/internal/view"}), "a front end calls use cases, never Redis or a host"},
	{"internal/config/sso", uses(), "the config file and the console check the same rules"},
	{"server/console/internal/openid", uses([]string{"internal/config/sso"}), "it talks only to the provider"},
	{"server/console/internal/view", uses([]string{"internal/text/wordmatch"}), "it draws results, and calls no use case"},
	{"internal/server/health", nil, "probes are plain HTTP"},
	{"internal/diagnose/activity", uses([]string{"host", "internal/text/logline"}), "it records attempts and reads them back, against a store that it is given"},
	{"internal/text/pemfile", nil, "it only reads files"},
	{"internal/text/timestamp", []string{"broker"}, "it only reads text"},
	{"internal/config/hostsettings", uses([]string{"internal/config"}), "hosts, use cases and the command line describe a config file alike"},
	{"internal/plugin/placement", []string{"broker"}, "it only gives advice, against a store that it is given"},
	{"internal/plugin/templates", uses([]string{"host", "internal/config", "host/guest", "internal/plugin/placement"}), "the server, its deploys and the use cases share a template's values and keys"},
	{"internal/plugin/cases/jobcase", uses([]string{"internal/plugin/cases", "internal/config", "sdk"}), "it converts a journal, and reads nothing"},
	{"internal/model/pending", nil, "it is only a type"},
	{"internal/system/setid", nil, "the embedded server and its stand-in for tests share a command"},
	{"internal/model/origin", []string{"broker"}, "it is only a list of properties"},
	{"internal/config/ineffective", uses([]string{"internal/config", "host/guest"}), "the command line and the HTTP API warn alike"},
	{"internal/model/workernote", nil, "it has only types and names"},
	{"internal/system/diskcache", nil, "it only lists and deletes files"},
	{"internal/system/cgroup", nil, "it only reads the kernel's files"},
	{"internal/text/logline", nil, "it only reads text"},
	{"internal/text/english", nil, "it only formats text"},
	{"internal/text/optionnames", []string{"api"}, "it only rewords errors"},
	{"internal/system/buildinfo", []string{"api"}, "it only identifies the build"},
	{"cmd/internal/cli", uses(hostParts(), []string{"internal/diagnose/observe", "admin", "client", "cmd/internal/demo", "cmd/internal/plugintemplate", "cmd/internal/systemd", "cmd/internal/watch", "docs", "internal/runner/meter", "internal/server/authorized", "internal/model/caller", "internal/model/consume", "internal/config/hostsettings", "internal/config/ineffective", "internal/model/pending", "internal/server/remote", "internal/plugin/templates", "sdk", "internal/server", "server/console", "tracing"}), "commands call use cases"},
	{"cmd/internal/demo", uses(hostParts(), []string{"admin", "broker/redisbroker", "client", "internal/server", "plugins", "sdk", "tracing"}), "the demo uses Parley as an embedding program would"},
	{"cmd/internal/plugintemplate", uses(hostParts(), []string{"cmd/internal/clientpackage", "plugins", "sdk"}), "it only writes new projects"},
	{"cmd/internal/systemd", nil, "it only notifies the service manager"},
	{"cmd/internal/watch", nil, "it only watches files"},
	{"cmd/parley", []string{"cmd/internal/cli"}, "main only starts the command line"},
	{"cmd/runtime", []string{"cmd/internal/cli"}, "main only starts the command line"},
	{"test", []string{"internal/model/dialogarchive", "internal/model/workernote", "internal/workflow", "internal/workflow/journal", ".", "admin", "api", "broker", "broker/redisbroker", "client", "internal/config", "internal/runner/postgres", "sdk"}, "the fault tests are users of the library"},
	{"internal/testkit", append(brokerParts(), "client", "internal/system/setid", "internal/runner/postgres", "broker/redisbroker", "host", "host/guest", "internal/runner/meter", "sdk", "tracing"), "test helpers know everything below the binary"},
}, redisLayers()...)

// brokerParts are the broker's vocabulary and pure rules.
func brokerParts() []string {
	return []string{"broker", "internal/model/cronspec", "internal/model/filter", "broker/internal/invariant", "internal/text/near", "internal/model/sbxml", "internal/model/validate"}
}

// hostParts are package host and the packages that run, describe and distribute plugins.
func hostParts() []string {
	return []string{"host", "internal/plugin/cases", "internal/config", "internal/plugin/deploy", "host/guest", "internal/runner/packed", "internal/text/limittext", "internal/text/jsondiff", "internal/plugin/manifest", "internal/runner/native", "internal/runner/outbound", "internal/plugin/pluginbuild", "internal/runner/postgres", "internal/runner/push", "internal/runner/redact", "internal/plugin/registry", "internal/plugin/rollout", "internal/plugin/signature"}
}

// uses returns the given layers and those that everything above the broker may import.
func uses(layers ...[]string) []string {
	return slices.Concat(brokerParts(), []string{"api", "internal/hidden", "internal/system/buildinfo", "internal/model/dialogarchive", "internal/text/english", "internal/model/jobhistory", "internal/model/joboutput", "internal/diagnose/jobview", "internal/text/pemfile", "internal/text/timestamp", "internal/workflow", "internal/workflow/journal"}, slices.Concat(layers...))
}

// plumbing may be imported anywhere but in plugins.
var plumbing = []string{"internal/system/sleep", "internal/text/usertext"}

// companions are the internal halves of public packages. A layer that may import the public one may import its companion.
var companions = map[string]string{
	"internal/model": "broker", "internal/model/convert": "api", "internal/hidden/inclient": "client", "internal/hidden/inadmin": "admin",
}

// testOnly are layers that no binary may contain.
var testOnly = []string{"internal/testkit", "test", "broker/internal/brokertest", "plugins/examples/internal"}

// layerOf is the innermost layer that holds a folder.
func layerOf(dir string) (layer, bool) {
	var best layer
	for _, l := range layers {
		if under(dir, l.dir) && len(l.dir) > len(best.dir) {
			best = l
		}
	}
	return best, best.dir != ""
}

// wrongDirections are the imports against the direction of the layers.
func wrongDirections(files []source) []string {
	var bad []string
	for _, f := range files {
		l, known := layerOf(f.dir)
		if !known {
			bad = append(bad, fmt.Sprintf("%s: folder %s has no layer: give it one in layers, with its reason", f.path, f.dir))
			continue
		}
		if f.test {
			continue
		}
		for _, imported := range f.imports() {
			target, ours := strings.CutPrefix(imported, module+"/")
			if ours && !mayImport(target, l) {
				bad = append(bad, fmt.Sprintf("%s imports %s, which %s may not: %s", f.path, imported, l.dir, l.reason))
			}
		}
	}
	return bad
}

func mayImport(target string, l layer) bool {
	other, _ := layerOf(target)
	if slices.Contains(testOnly, other.dir) {
		return slices.Contains(testOnly, l.dir)
	}
	public, isCompanion := companions[other.dir]
	isCompanion = isCompanion && (slices.Contains(l.imports, public) || l.dir == public && under(other.dir, "internal/hidden"))
	isPlumbing := slices.Contains(plumbing, other.dir) && !under(l.dir, "sdk") && !under(l.dir, "plugins")
	return other.dir == l.dir || slices.Contains(l.imports, other.dir) || isCompanion || isPlumbing
}

func TestImportsPointOneWay(t *testing.T) {
	for _, problem := range wrongDirections(tree(t)) {
		t.Error(problem)
	}
}

func TestWrongDirectionsAreFound(t *testing.T) {
	for _, tc := range []struct {
		name, path, imports string
		bad                 bool
	}{
		{"the broker imports nothing of ours", "broker/x.go", "parley/host", true},
		{"the broker imports none of its parts", "broker/x.go", "parley/internal/model/filter", true},
		{"nor its protocol", "broker/x.go", "parley/internal/model", true},
		{"the host knows the protocol", "host/x.go", "parley/internal/model", false},
		{"but not the inside of a client", "host/x.go", "parley/internal/hidden/inclient", true},
		{"a part of the broker imports the broker", "internal/model/filter/x.go", "parley/broker", false},
		{"filters know no implementation", "internal/model/filter/x.go", "parley/broker/redisbroker", true},
		{"nor a host", "internal/model/filter/x.go", "parley/host", true},
		{"nor the command", "internal/model/filter/x.go", "parley/cmd/runtime", true},
		{"the implementation imports parts of the broker", "broker/redisbroker/x.go", "parley/internal/model/filter", false},
		{"the implementation uses its packages", "broker/redisbroker/x.go", "parley/" + inRedis + "turn", false},
		{"the stored form knows no connection", inRedis + "record/x.go", "parley/broker/redisbroker", true},
		{"a call uses the scripts", inRedis + "conn/x.go", "parley/" + inRedis + "scripts", false},
		{"readers know no views", inRedis + "turn/x.go", "parley/" + inRedis + "inspect", true},
		{"a new package of the implementation needs a row", inRedis + "newfolder/x.go", "parley/broker", true},
		{"the implementation knows no host", "broker/redisbroker/x.go", "parley/host", true},
		{"the host knows no implementation", "host/x.go", "parley/broker/redisbroker", true},
		{"a test of the host may use an implementation", "host/x_test.go", "parley/broker/redisbroker", false},
		{"the host knows no guest", "host/x.go", "parley/host/guest", true},
		{"the guest uses the meter", "host/guest/x.go", "parley/internal/runner/meter", false},
		{"the meter knows nobody", "internal/runner/meter/x.go", "parley/broker", true},
		{"a plugin sees the SDK", "plugins/examples/echo/main.go", "parley/sdk", false},
		{"a plugin sees no host", "plugins/examples/echo/main.go", "parley/host", true},
		{"commands reach Redis only through use cases", "cmd/internal/cli/queuecmd/x.go", "parley/broker/redisbroker", true},
		{"the binary holds no test helper", "cmd/internal/cli/x.go", "parley/internal/testkit/redistest", true},
		{"the binary holds no conformance suite", "cmd/internal/cli/x.go", "parley/broker/internal/brokertest", true},
		{"nobody imports the binary", "tracing/x.go", "parley/cmd/runtime", true},
		{"a new folder needs a layer", "newfolder/x.go", "fmt", true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := wrongDirections([]source{example(t, tc.path, "package p\nimport _ \""+tc.imports+"\"\n")})
			if (len(got) > 0) != tc.bad {
				t.Errorf("%s importing %s: got %q, want bad %v", tc.path, tc.imports, got, tc.bad)
			}
		})
	}
}
