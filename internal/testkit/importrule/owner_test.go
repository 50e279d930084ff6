package importrule

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// dependency is a module, or a part of one, that only its owners import.
type dependency struct {
	path   string
	owners []string // folders, with what is below
	tests  []string // folders whose tests may import it too; "" is every folder
	reason string
}

// dependencies names every import from outside the standard library. A longer
// path goes before a shorter one that contains it.
var dependencies = []dependency{
	{
		"github.com/tetratelabs/wazero",
		[]string{"host/guest"},
		[]string{"internal/runner/meter", "internal/testkit/sdks", "plugins/examples", "sdk"},
		"one package knows the sandbox; the meter's tests run what it rewrote",
	},
	{
		"github.com/jackc/pgx/v5",
		[]string{"internal/runner/postgres", "internal/testkit/pgtest", "test/chaos", "test/swarm"},
		nil,
		"one package speaks to PostgreSQL",
	},
	{
		"github.com/redis/go-redis/v9",
		[]string{"broker/redisbroker", "internal/testkit/redistest", "test/chaos", "test/swarm"},
		[]string{"internal", "cmd/internal", "admin", "client", "internal/server", "test"},
		"one package speaks to Redis; tests of the whole look at the keyspace",
	},
	{
		"github.com/alicebob/miniredis/v2",
		[]string{"broker/redisbroker", "internal/system/setid", "internal/testkit/redistest"},
		nil,
		"only the embedded broker runs a server in its process",
	},
	{
		"github.com/yuin/gopher-lua",
		nil,
		[]string{"broker/redisbroker"},
		"tests parse the scripts with the language of the embedded server",
	},
	{
		"go.opentelemetry.io/otel/attribute",
		[]string{"tracing", ".", "host", "internal/diagnose/activity", "internal/plugin/cases", "cmd/internal/demo", "sdk/otel", "sdk/http/vendortest", "internal/testkit/spantext"},
		[]string{"cmd/internal/cli", "test"},
		"a guest's attributes are typed from the sandbox to the exporter",
	},
	{
		"go.opentelemetry.io/",
		[]string{"tracing", ".", "sdk/otel", "sdk/http/vendortest", "cmd/internal/demo", "internal/testkit/spantext"}, // the root takes providers, the SDK is one, and the last two print spans
		[]string{"cmd/internal/cli", "internal/server", "test"},
		"one package knows telemetry; tests of the binary decode what it exports",
	},
	{
		"github.com/prometheus/",
		[]string{"tracing"},
		[]string{"cmd/internal/cli"},
		"one package knows metrics",
	},
	{"github.com/coreos/go-oidc", []string{"server/console/internal/openid"}, []string{"server/console"}, "single sign-on"},
	{"golang.org/x/oauth2", []string{"server/console/internal/openid"}, []string{"server/console"}, "single sign-on"},
	{"github.com/aymanbagabas/go-udiff", []string{"server/console"}, nil, "the console shows an edit as a diff"},
	{
		"github.com/klauspost/compress/",
		[]string{"broker/redisbroker/internal/record", "broker/redisbroker/internal/backup", "host/guest/internal/compute"},
		nil,
		"compression is part of the stored form of a message, and of an export; only this inflater can resume from a guest's state",
	},
	{"github.com/go-logr/logr", []string{"tracing"}, nil, "OpenTelemetry says by it what it cannot use"},
	{"github.com/cespare/xxhash/v2", []string{"tracing", "host/guest", "internal/plugin/pluginbuild"}, nil, "it decides which traces are kept, alike on every host, and finds damage in caches"},
	{"google.golang.org/", []string{"tracing"}, []string{"cmd/internal/cli", "test"}, "it carries OTLP and nothing else"},
	{"oras.land/oras-go/v2", []string{"internal/plugin/registry"}, nil, "one package speaks to registries"},
	{"github.com/google/go-containerregistry", nil, []string{"cmd/internal/cli", "internal/plugin/registry"}, "tests have a registry in their process"},
	{"github.com/opencontainers/", []string{"internal/plugin/registry", "internal/plugin/signature"}, nil, "manifests of registries, and what is signed of them"},
	{"github.com/secure-systems-lab/", []string{"internal/plugin/signature"}, nil, "it opens the keys that cosign encrypts"},
	{"github.com/agnivade/levenshtein", []string{"internal/text/near"}, nil, "one package finds the name that was meant"},
	{"github.com/kljensen/snowball", []string{"cmd/internal/cli/manual"}, nil, "the manual's search matches other forms of a word"},
	{"github.com/moby/sys/atomicwriter", []string{"internal/plugin/deploy", "sdk/build"}, nil, "files that others read while they are replaced"},
	{"github.com/robfig/cron/v3", []string{"internal/model/cronspec"}, nil, "its odd specs are checked before they reach it"},
	{"github.com/santhosh-tekuri/jsonschema/v6", []string{"internal/model/validate"}, nil, "one package validates bodies"},
	{"github.com/terminalstatic/go-xsd-validate", []string{"internal/model/validate"}, nil, "one package validates bodies; in builds with libxml2 only"},
	{"github.com/danielgtaylor/huma/v2", []string{"internal/server/httpapi"}, nil, "it derives the OpenAPI document, and validates requests by it"},
	{"github.com/spf13/", []string{"cmd/internal/cli"}, nil, "flags are the binary's"},
	{"github.com/rivo/uniseg", []string{"cmd/internal/cli"}, nil, "how wide text is matters to who prints it"},
	{"go.yaml.in/yaml/", []string{"internal/config", "internal/plugin/cases"}, []string{"cmd/internal/cli"}, "only these packages read YAML files"},
	{"github.com/google/go-cmp", []string{"broker/internal/brokertest", "internal/testkit"}, []string{""}, "comparing is for tests"},
	{"github.com/standard-webhooks/", nil, []string{"internal/runner/push"}, "the reference library verifies our signatures"},
	{"pgregory.net/rapid", []string{"broker/internal/brokertest", "internal/testkit"}, []string{""}, "random tests are tests"},
	{"golang.org/x/text/unicode/norm", []string{"internal/model", "host/guest/internal/compute"}, nil, "what is one name is a rule of the broker, and the standard library normalises nothing"},
	{"golang.org/x/text/encoding", []string{"internal/text/usertext", "internal/text/wordmatch", "host/guest/internal/compute"}, []string{""}, "bytes become text in one place; searches and guests have encodings of their own"},
	{"golang.org/x/text/transform", []string{"internal/text/usertext", "host/guest/internal/compute"}, []string{""}, "as above"},
	{"golang.org/x/net/idna", []string{"internal/runner/push", "host/guest/internal/compute"}, nil, "customers have international domain names"},
	{"golang.org/x/net/http/httpguts", []string{"internal/runner/outbound", "internal/server/httpapi"}, nil, "it knows which headers net/http accepts"},
	{"golang.org/x/sync/semaphore", []string{"broker/redisbroker", "internal/server/httpapi"}, nil, "it bounds the memory for decoding JSON"},
	{"golang.org/x/", []string{"internal/model/filter", "broker/redisbroker", "client", "cmd/internal/cli", "internal/config", "host/guest", "tracing"}, []string{""}, "vocabulary and pure rules use the standard library"},
}

// pure are folders below an owner that have no share in what it owns.
var pure = []string{inRedis + "record", inRedis + "scripts"}

// foreignImports are the imports of dependencies by others than their owners.
func foreignImports(files []source) []string {
	var bad []string
	for _, f := range files {
		for _, imported := range f.imports() {
			if problem := foreign(f, imported); problem != "" {
				bad = append(bad, f.path+" imports "+imported+problem)
			}
		}
	}
	return bad
}

func foreign(f source, imported string) string {
	first, _, _ := strings.Cut(imported, "/")
	if !strings.Contains(first, ".") {
		return "" // the standard library, or this module
	}
	for _, d := range dependencies {
		if !strings.HasPrefix(imported, d.path) {
			continue
		}
		holds := func(dir string) bool { return dir == "" || under(f.dir, dir) }
		owned := slices.ContainsFunc(d.owners, holds)
		if f.test && (owned || slices.ContainsFunc(d.tests, holds)) {
			return ""
		}
		if owned && !slices.ContainsFunc(pure, holds) || slices.Contains(d.owners, f.dir) {
			return ""
		}
		return fmt.Sprintf(", which belongs to %s: %s", strings.Join(d.owners, ", "), d.reason)
	}
	return ": give it an owner in dependencies, with the reason"
}

func TestDependenciesHaveOwners(t *testing.T) {
	for _, problem := range foreignImports(tree(t)) {
		t.Error(problem)
	}
}

func TestForeignImportsAreFound(t *testing.T) {
	const wazero, goredis = "github.com/tetratelabs/wazero", "github.com/redis/go-redis/v9"
	for _, tc := range []struct {
		name, path, imports string
		bad                 bool
	}{
		{"the guest runs wazero", "host/guest/x.go", wazero + "/api", false},
		{"the meter is pure", "internal/runner/meter/x.go", wazero, true},
		{"the meter's tests run modules", "internal/runner/meter/x_test.go", wazero, false},
		{"the host runs no wasm", "host/x.go", wazero, true},
		{"nor do its tests", "host/x_test.go", wazero, true},
		{"the implementation speaks to Redis", "broker/redisbroker/x.go", goredis, false},
		{"the stored form does not", inRedis + "record/x.go", goredis, true},
		{"nor do filters", "internal/model/filter/x.go", goredis, true},
		{"test helpers speak to Redis", "internal/testkit/redistest/x.go", goredis, false},
		{"the conformance suite does not", "broker/internal/brokertest/x.go", goredis, true},
		{"the binary does not", "cmd/internal/cli/x.go", goredis, true},
		{"the OpenTelemetry SDK is tracing's", "cmd/internal/cli/x.go", "go.opentelemetry.io/otel/sdk/trace", true},
		{"cron is cronspec's", "broker/redisbroker/x.go", "github.com/robfig/cron/v3", true},
		{"any test compares", "host/x_test.go", "github.com/google/go-cmp/cmp", false},
		{"no product code compares", "host/x.go", "github.com/google/go-cmp/cmp", true},
		{"a new dependency needs an owner", "cmd/internal/cli/x.go", "example.org/new", true},
		{"the standard library is free", "broker/x.go", "crypto/sha256", false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			got := foreignImports([]source{example(t, tc.path, "package p\nimport _ \""+tc.imports+"\"\n")})
			if (len(got) > 0) != tc.bad {
				t.Errorf("%s importing %s: got %q, want bad %v", tc.path, tc.imports, got, tc.bad)
			}
		})
	}
}
