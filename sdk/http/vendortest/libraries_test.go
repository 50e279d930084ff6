//go:build long

package vendortest

import (
	"context"
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/plugin/pluginbuild"
	"parley/internal/runner/outbound"
	"parley/internal/testkit/compiled"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// load builds a plugin that may call only a mock server, whose URL it returns. Its limits are the defaults, except for time and memory.
func load(t *testing.T, dir string, memory int64, args ...string) (*guest.Plugin, string) {
	wasm, err := pluginbuild.Compile(t.Context(), dir)
	check(t, err)
	t.Logf("the module has %d MB", len(wasm)/1e6)
	api, roots := startMock(t), x509.NewCertPool()
	roots.AddCert(api.Certificate())
	client := outbound.NewClient(outbound.Options{Network: &outbound.Network{RootCAs: roots}})
	t.Cleanup(client.Close)
	secrets := map[string]string{"AWS_ACCESS_KEY_ID": accessKeyID, "AWS_SECRET_ACCESS_KEY": "example-secret", "OPENAI_API_KEY": openAIKey}
	grants := []guest.Capability{guest.ToHTTP + guest.Capability(api.URL)}
	for name := range secrets {
		grants = append(grants, guest.SecretOf+guest.Capability(name))
	}
	plugin, err := guest.Load(t.Context(), wasm, guest.Options{
		Name: "vendors", HTTP: client, CacheDir: compiled.Dir(), Capabilities: grants, Secrets: guest.NewSecrets(secrets), Args: args,
		Limits: guest.Limits{Memory: memory, Time: 5 * time.Minute, HTTP: outbound.Limits{Time: 5 * time.Minute}},
		Env: map[string]string{
			"AWS_EC2_METADATA_DISABLED": "true", "AWS_REGION": "eu-north-1", "AWS_ENDPOINT_URL": api.URL,
			"OPENAI_BASE_URL": api.URL, "ELASTICSEARCH_URL": api.URL,
		},
	})
	check(t, err)
	t.Cleanup(func() { _ = plugin.Close(context.Background()) })
	return plugin, api.URL
}

const defaultMemory = 0

// attempt delivers a dialog's message, so that a command's output is a reply.
func attempt(t *testing.T, plugin *guest.Plugin, messageType, body string) host.Result {
	m := broker.Message{SequenceNumber: 1, Kind: broker.KindApp, Conversation: "c", Type: messageType, Body: []byte(body)}
	unit := &model.Unit{ID: 1, Messages: []broker.Message{m}}
	return plugin.Run(t.Context(), &host.Invocation{Queue: "in", Unit: unit, Attempt: 1, Now: time.Now, Effects: anyEffect{}})
}

func wantSent(t *testing.T, r host.Result, want string) {
	t.Helper()
	t.Logf("%d MiB of memory, %d host calls", r.Usage.Memory>>20, r.Usage.HostCalls)
	s := r.Settlement
	if s.Verdict != model.VerdictCommit || len(s.Effects) != 1 {
		t.Fatalf("%s: %s; logs: %v", s.FailReason, s.FailText, r.Logs)
	}
	if got := string(s.Effects[0].Message.Body); got != want {
		t.Errorf("sent %q, want %q", got, want)
	}
}

func TestLibraries(t *testing.T) {
	for _, c := range []struct {
		dir     string
		memory  int64
		results map[string]string // by library
	}{
		{"cloud", 128 << 20, map[string]string{"s3": "stored", "resty": "200 OK Kim", "excelize": "30000 rows, 1 temporary file"}},
		{"openai", defaultMemory, map[string]string{"openai": "16000 tokens"}},
		{"popular", defaultMemory, map[string]string{
			"slack": "C17", "retryablehttp": "try 2", "oauth2": "Bearer of-shop", "minio": "uploaded", "sentry": "1 event", "sendgrid": "Welcome",
			"elasticsearch": `{"id":17}`, "colly": "/next", "viper": "SEK eu-north-1", "jwt": "kim", "http2": "configured",
		}},
	} {
		t.Run(c.dir, func(t *testing.T) {
			plugin, api := load(t, c.dir, c.memory)
			for library, want := range c.results {
				t.Run(library, func(t *testing.T) { wantSent(t, attempt(t, plugin, library, api), want) })
			}
		})
	}
}

// TestACommandWithEachToolchain has Go download another of its versions into the module cache, where an overlay may not replace files.
func TestACommandWithEachToolchain(t *testing.T) {
	dir := t.TempDir() // outside this module, as a user's plugin is
	check(t, os.CopyFS(dir, os.DirFS("command")))
	for _, toolchain := range []string{"local", "go1.27.3"} {
		t.Run(toolchain, func(t *testing.T) {
			t.Setenv("GOTOOLCHAIN", toolchain)
			plugin, api := load(t, dir, defaultMemory)
			wantSent(t, attempt(t, plugin, "", api), "from a command")
			notGranted := startMock(t).URL
			if s := attempt(t, plugin, "", notGranted).Settlement; s.FailReason != model.ReasonCapabilityDenied || !strings.Contains(s.FailText, notGranted) {
				t.Errorf("without a grant: %s: %s", s.FailReason, s.FailText)
			}
		})
	}
}

func TestEsbuildMinifies(t *testing.T) {
	dir := t.TempDir()
	fetch := exec.CommandContext(t.Context(), "sh", "-ec", "npm pack --silent --ignore-scripts @esbuild/wasi-preview1@0.27.2; tar -xzf *.tgz")
	fetch.Dir, fetch.Stderr = dir, os.Stderr
	check(t, fetch.Run())
	check(t, os.WriteFile(filepath.Join(dir, "plugin.yaml"), []byte("name: esbuild\nmodule: package/esbuild.wasm\n"), 0o600))
	plugin, _ := load(t, dir, defaultMemory, "--minify")
	wantSent(t, attempt(t, plugin, "", "function double(value) {\n  return value * 2;\n}\n"), "function double(n){return n*2}\n")
}
