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
	{"broker", []string{"internal/english"}, "the vocabulary and the pure rules stand alone, so that everything can share them"},
	{"broker/cronspec", []string{"broker"}, "a pure rule of the broker in a package of its own"},
	{"broker/filter", []string{"broker", "internal/timestamp"}, "a pure rule of the broker in a package of its own"},
	{"broker/invariant", []string{"broker"}, "a pure rule of the broker in a package of its own"},
	{"broker/near", []string{"broker"}, "a pure rule of the broker in a package of its own"},
	{"broker/sbxml", []string{"broker", "broker/validate"}, "a pure rule of the broker in a package of its own"},
	{"broker/validate", []string{"broker"}, "a pure rule of the broker in a package of its own"},
	{"broker/brokertest", brokerParts(), "the conformance suite must fit any broker"},
	{"broker/redisbroker", slices.Concat(brokerParts(), redisPackages(), []string{"internal/fence", "internal/numbering", "internal/pending", "internal/setid", "internal/workernote"}), "an implementation knows the broker, never who uses it"},
	{"internal/bottleneck", []string{"broker", "internal/english"}, "a pure rule that use cases and metrics share"},
	{"internal/stranded", []string{"broker", "internal/workflow/journal"}, "use cases and metrics share what it finds"},
	{"internal/fence", nil, "Redis and PostgreSQL share the scope of a database"},
	{"internal/jobhistory", []string{"broker", "internal/wordmatch"}, "Redis and PostgreSQL share the rows of the history"},
	{"internal/wordmatch", nil, "it only compares text"},
	{"internal/dialogarchive", nil, "Redis and PostgreSQL share the rows of the archive"},
	{"internal/joboutput", []string{"broker"}, "hosts and clients write output alike"},
	{"internal/jobview", []string{"api", "broker", "internal/english"}, "the CLI and the console show a job alike"},
	{"internal/workflow/journal", []string{"api", "broker", "internal/english", "sdk"}, "the stored history knows nothing of the engine"},
	{"internal/workflow", []string{"api", "broker", "broker/sbxml", "internal/english", "internal/workflow/journal", "sdk"}, "the engine knows neither Redis nor a runner"},
	{"host", []string{"broker", "internal/bottleneck", "internal/joboutput", "internal/workernote", "internal/workflow", "internal/workflow/journal"}, "activation and delivery know no Redis and no wasm"},
	{"host/guest", []string{"broker", "host", "host/guest/meter", "host/guest/projection", "host/internal", "host/outbound", "host/redact", "internal/buildinfo", "internal/cgroup", "internal/diskcache", "internal/logline", "internal/workflow", "sdk"}, "a runner of plugins is given to the host; the ABI is shared with the SDK"},
	{"host/native", []string{"broker", "broker/sbxml", "host", "host/guest/projection", "host/postgres", "internal/workflow", "sdk"}, "a runner of Go functions; it links no WebAssembly runtime"},
	{"host/postgres", []string{"broker", "host", "internal/dialogarchive", "internal/fence", "internal/jobhistory"}, "the protocol needs only the broker's interfaces"},
	{"host/outbound", []string{"broker", "host", "host/internal", "sdk"}, "every kind of runner makes its HTTP calls by the same rules"},
	{"host/push", []string{"broker", "host", "host/outbound"}, "a runner without WebAssembly"},
	{"host/internal", nil, "formats and texts that the build and the sandbox share"},
	{"host/jsondiff", nil, "a pure comparison"},
	{"host/rollout", []string{"broker", "host", "host/jsondiff", "host/outbound", "internal/workflow"}, "it shares work between runners, whatever they run and whoever adds up what it counts"},
	{"host/guest/meter", nil, "a rewriter of modules is pure: bytes in, bytes out"},
	{"host/guest/projection", nil, "what is cut out of a document is a pure rule: bytes in, bytes out"},
	{"clients", nil, "it only embeds the sources of the Node and Python clients"},
	{"cmd/internal/clientpackage", []string{"clients", "internal/buildinfo"}, "it only packs the embedded clients"},
	{"docs", nil, "it only embeds the manual"},
	{"sdk", nil, "plugins' authors get the SDK alone"},
	{"plugins", []string{"sdk"}, "a plugin sees the SDK alone"},
	{"plugins/examples/internal", []string{"broker", "host", "host/guest", "sdk"}, "what the tests of the examples share runs plugins as a host does"},
	{"tracing", []string{"broker", "broker/filter", "broker/sbxml", "host", "internal/bottleneck", "internal/logline", "internal/workflow", "internal/workflow/journal"}, "tracing watches the host; nothing watches tracing"},
	{"host/config", uses(hostParts(), []string{"internal/sso"}), "the config file describes hosts and their runners"},
	{"host/manifest", uses(hostParts()), "a plugin's own description"},
	{"host/signature", uses(), "signatures of modules"},
	{"host/registry", uses(hostParts()), "OCI registries"},
	{"host/pluginbuild", uses(hostParts(), []string{"clients", "internal/diskcache", "sdk"}), "compiles plugin folders"},
	{"host/cases", uses(hostParts(), []string{"broker/redisbroker", "sdk"}), "runs plugins against test cases, and workflows on the embedded broker"},
	{"host/deploy", uses(hostParts(), []string{"host/deploy/internal/life", "internal/diskcache", "internal/stranded", "internal/templates"}), "chooses the version of each plugin, against the broker interfaces"},
	{"host/deploy/internal/life", nil, "a plugin's lifecycle is a pure rule: events in, actions out"},
	{"api", uses([]string{"internal/wordmatch"}), "every front end shares these types, so they link no runtime and no Redis"},
	{"client", uses([]string{"broker/redisbroker", "internal/caller", "internal/consume", "internal/optionnames", "internal/workernote"}), "a producer links neither wazero nor cobra"},
	{"admin", uses(hostParts(), []string{"broker/redisbroker", "client", "internal/activity", "internal/bottleneck", "internal/caller", "internal/hostsettings", "internal/placement", "internal/jobcase", "internal/ineffective", "internal/numbering", "internal/optionnames", "internal/origin", "internal/stranded", "internal/templates"}), "use cases know no front end"},
	{"host/redact", []string{"host/internal"}, "it only edits text"},
	{"server", uses(hostParts(), []string{"admin", "broker/redisbroker", "client", "internal/activity", "internal/cgroup", "internal/hostsettings", "internal/placement", "internal/stranded", "internal/templates", "internal/workernote", "server/console", "server/health", "server/httpapi", "tracing"}), "one start-up wires the parts of a host"},
	{".", []string{"broker", "client", "host/config", "host/native", "host/postgres", "internal/optionnames", "sdk", "server", "tracing"}, "the library's entry point only simplifies client and server"},
	{"internal/consume", uses(), "the client and the command line receive and settle alike"},
	{"internal/caller", uses(), "it is only context values"},
	{"internal/authorized", uses([]string{"admin", "client", "internal/caller", "internal/hostsettings"}), "it only checks the caller of use cases"},
	{"internal/remote", uses([]string{"admin", "host/config", "host/deploy", "host/guest", "host/manifest", "internal/authorized", "internal/caller", "internal/consume", "internal/hostsettings"}), "it carries use cases between the command line and a host"},
	{"server/httpapi", uses([]string{"admin", "client", "host/signature", "internal/authorized", "internal/caller", "internal/remote", "internal/workernote"}), "a front end calls use cases, and never Redis"},
	{"server/console", uses([]string{"admin", "client", "internal/authorized", "internal/sso", "server/console/internal/openid", "server/console/internal/view"}), "a front end calls use cases, never Redis or a host"},
	{"internal/sso", uses(), "the config file and the console check the same rules"},
	{"server/console/internal/openid", uses([]string{"internal/sso"}), "it talks only to the provider"},
	{"server/console/internal/view", uses([]string{"internal/wordmatch"}), "it draws results, and calls no use case"},
	{"cmd/internal/livedemo", uses(hostParts(), []string{"admin", "client", "plugins", "sdk", "server"}), "the console's demo uses Parley as an embedding program would"},
	{"server/health", nil, "probes are plain HTTP"},
	{"internal/activity", uses([]string{"host", "internal/logline"}), "it records attempts and reads them back, against a store that it is given"},
	{"internal/pemfile", nil, "it only reads files"},
	{"internal/timestamp", nil, "it only reads text"},
	{"internal/hostsettings", uses([]string{"host/config"}), "hosts, use cases and the command line describe a config file alike"},
	{"internal/placement", []string{"broker"}, "it only gives advice, against a store that it is given"},
	{"internal/templates", uses([]string{"host", "host/config", "host/guest", "internal/placement"}), "the server, its deploys and the use cases share a template's values and keys"},
	{"internal/jobcase", uses([]string{"host/cases", "host/config", "sdk"}), "it converts a journal, and reads nothing"},
	{"internal/pending", nil, "it is only a type"},
	{"internal/setid", nil, "the embedded server and its stand-in for tests share a command"},
	{"internal/origin", []string{"broker"}, "it is only a list of properties and a context value"},
	{"internal/ineffective", uses([]string{"host/config", "host/guest"}), "the command line and the HTTP API warn alike"},
	{"internal/numbering", nil, "it is only a context value"},
	{"internal/workernote", nil, "it is only a type and a context value"},
	{"internal/diskcache", nil, "it only lists and deletes files"},
	{"internal/cgroup", nil, "it only reads the kernel's files"},
	{"internal/logline", nil, "it only reads text"},
	{"internal/english", nil, "it only formats text"},
	{"internal/optionnames", []string{"api"}, "it only rewords errors"},
	{"internal/buildinfo", []string{"api"}, "it only identifies the build"},
	{"cmd/internal/cli", uses(hostParts(), []string{"admin", "client", "cmd/runtime", "docs", "host/guest/meter", "cmd/internal/livedemo", "internal/authorized", "internal/caller", "internal/consume", "internal/hostsettings", "internal/ineffective", "internal/pending", "internal/remote", "internal/templates", "sdk", "server", "server/console", "tracing"}), "commands call use cases"},
	{"cmd/parley", []string{"cmd/internal/cli"}, "main only starts the command line"},
	{"cmd/runtime", uses(hostParts(), []string{"admin", "broker/redisbroker", "client", "cmd/internal/cli", "cmd/internal/clientpackage", "plugins", "sdk", "server", "server/health", "tracing"}), "the binary wires everything that is no test helper"},
	{"test", []string{"internal/dialogarchive", "internal/workernote", "internal/workflow", "internal/workflow/journal", ".", "admin", "api", "broker", "broker/redisbroker", "client", "host/config", "host/postgres", "sdk"}, "the fault tests are users of the library"},
	{"internal", append(brokerParts(), "internal/setid", "host/postgres", "broker/redisbroker", "host", "host/guest", "host/guest/meter", "sdk", "tracing"), "test helpers know everything below the binary"},
}, redisLayers()...)

// brokerParts are the broker's vocabulary and pure rules.
func brokerParts() []string {
	return []string{"broker", "broker/cronspec", "broker/filter", "broker/invariant", "broker/near", "broker/sbxml", "broker/validate"}
}

// hostParts are package host and the packages that run, describe and distribute plugins.
func hostParts() []string {
	return []string{"host", "host/cases", "host/config", "host/deploy", "host/guest", "host/internal", "host/jsondiff", "host/manifest", "host/native", "host/outbound", "host/pluginbuild", "host/postgres", "host/push", "host/redact", "host/registry", "host/rollout", "host/signature"}
}

// uses returns the given layers and those that everything above the broker may import.
func uses(layers ...[]string) []string {
	return slices.Concat(brokerParts(), []string{"api", "internal/buildinfo", "internal/dialogarchive", "internal/english", "internal/jobhistory", "internal/joboutput", "internal/jobview", "internal/pemfile", "internal/timestamp", "internal/workflow", "internal/workflow/journal"}, slices.Concat(layers...))
}

// testOnly are layers that no binary may contain.
var testOnly = []string{"internal", "test", "broker/brokertest", "plugins/examples/internal"}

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
	return other.dir == l.dir || slices.Contains(l.imports, other.dir)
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
		{"the broker imports none of its parts", "broker/x.go", "parley/broker/filter", true},
		{"a part of the broker imports the broker", "broker/filter/x.go", "parley/broker", false},
		{"filters know no implementation", "broker/filter/x.go", "parley/broker/redisbroker", true},
		{"nor a host", "broker/filter/x.go", "parley/host", true},
		{"nor the command", "broker/filter/x.go", "parley/cmd/runtime", true},
		{"the implementation imports parts of the broker", "broker/redisbroker/x.go", "parley/broker/filter", false},
		{"the implementation uses its packages", "broker/redisbroker/x.go", "parley/" + inRedis + "turn", false},
		{"the stored form knows no connection", inRedis + "record/x.go", "parley/broker/redisbroker", true},
		{"a call uses the scripts", inRedis + "conn/x.go", "parley/" + inRedis + "scripts", false},
		{"readers know no views", inRedis + "turn/x.go", "parley/" + inRedis + "inspect", true},
		{"a new package of the implementation needs a row", inRedis + "newfolder/x.go", "parley/broker", true},
		{"the implementation knows no host", "broker/redisbroker/x.go", "parley/host", true},
		{"the host knows no implementation", "host/x.go", "parley/broker/redisbroker", true},
		{"a test of the host may use an implementation", "host/x_test.go", "parley/broker/redisbroker", false},
		{"the host knows no guest", "host/x.go", "parley/host/guest", true},
		{"the guest uses the meter", "host/guest/x.go", "parley/host/guest/meter", false},
		{"the meter knows nobody", "host/guest/meter/x.go", "parley/broker", true},
		{"a plugin sees the SDK", "plugins/examples/echo/main.go", "parley/sdk", false},
		{"a plugin sees no host", "plugins/examples/echo/main.go", "parley/host", true},
		{"commands reach Redis only through use cases", "cmd/internal/cli/queuecmd/x.go", "parley/broker/redisbroker", true},
		{"the binary holds no test helper", "cmd/internal/cli/x.go", "parley/internal/testkit/redistest", true},
		{"the binary holds no conformance suite", "cmd/internal/cli/x.go", "parley/broker/brokertest", true},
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
