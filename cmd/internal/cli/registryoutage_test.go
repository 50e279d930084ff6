package cli

import (
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"parley/internal/plugin/deploy"

	"github.com/google/go-containerregistry/pkg/registry"
)

// flakyRegistry holds one module, and answers requests with fault where that returns true.
type flakyRegistry struct {
	*deployment
	tag, pinned string
	fault       atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
}

func newFlakyRegistry(t *testing.T) *flakyRegistry {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	f := &flakyRegistry{deployment: &deployment{cli: newCLI(t), dir: t.TempDir()}}
	healthy := registry.New(registry.Logger(log.New(io.Discard, "", 0)))
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fault := f.fault.Load(); fault == nil || !(*fault)(w, r) {
			healthy.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(s.Close)
	f.tag = "oci://" + strings.TrimPrefix(s.URL, "http://") + "/shop/orders:1"
	f.pinned = f.must("plugin", "push", f.module("m", handlerModule(1, "parley_handle")), f.tag).object(t)["module"].(string)
	return f
}

// answer makes requests whose path contains part get an HTML page with this status.
func (f *flakyRegistry) answer(part string, status int) {
	fault := func(w http.ResponseWriter, r *http.Request) bool {
		if !strings.Contains(r.URL.Path, part) {
			return false
		}
		w.Header().Set("Content-Type", "text/html")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, "<html>Down for maintenance</html>")
		return true
	}
	f.fault.Store(&fault)
}

// serveArgs writes a config file for source, with extra keys under host.
func (f *flakyRegistry) serveArgs(source, host string) []string {
	text := fmt.Sprintf("host: {cache: %s/cache, %s}\nqueues: [{name: q}]\nplugins: [{name: shop, source: '%s', queue: q}]\n", f.dir, host, source)
	return []string{"serve", "-f", writeFile(f.t, "f.yaml", text)}
}

// wantStart fails unless a host with this source becomes ready, and returns its log.
func (f *flakyRegistry) wantStart(source string) string {
	f.t.Helper()
	p := f.cli.start(f.serveArgs(source, "")...)
	p.ready()
	return p.end().err
}

func TestServeOutlastsARegistryOutage(t *testing.T) {
	for _, status := range []int{http.StatusOK, http.StatusServiceUnavailable} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			f := newFlakyRegistry(t)
			f.answer("/", status)
			if r := f.run(f.serveArgs(f.tag, "")...); r.code != 1 {
				t.Errorf("without a cached module: exit %d, want 1, which is restarted: %s", r.code, r.err)
			}
			if status != http.StatusOK {
				return // each 503 takes seconds of retries
			}
			f.fault.Store(nil)
			f.wantStart(f.tag)
			f.answer("/", status)
			for _, source := range []string{f.tag, f.pinned, strings.Replace(f.pinned, ":1@", "@", 1)} {
				if log := f.wantStart(source); !strings.Contains(log, "cached module") {
					t.Errorf("%s: no warning in %s", source, log)
				}
			}
			f.answer("/", http.StatusNotFound)
			f.wantStart(f.pinned)
			if r := f.run(f.serveArgs(f.tag, "")...); r.code != 2 {
				t.Errorf("a deleted tag: exit %d, want 2: %s", r.code, r.err)
			}
		})
	}
}

func TestServeNeedsNoCredentialsForAPublicRegistry(t *testing.T) {
	for name, breakConfig := range map[string]func(path string) error{
		"missing helper":    func(path string) error { return os.WriteFile(path, []byte(`{"credsStore":"not-installed"}`), 0o600) },
		"unreadable config": func(path string) error { return os.Mkdir(path, 0o700) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFlakyRegistry(t)
			var private atomic.Bool
			tokens := func(w http.ResponseWriter, r *http.Request) bool {
				switch {
				case r.URL.Path == "/token":
					_, _ = io.WriteString(w, `{"token":"anonymous"}`)
				case r.Header.Get("Authorization") == "" || private.Load():
					w.Header().Set("Www-Authenticate", `Bearer realm="http://`+r.Host+`/token"`)
					w.WriteHeader(http.StatusUnauthorized)
				default:
					return false
				}
				return true
			}
			f.fault.Store(&tokens)
			if err := breakConfig(filepath.Join(os.Getenv("DOCKER_CONFIG"), "config.json")); err != nil {
				t.Fatal(err)
			}
			f.wantStart(f.tag)
			private.Store(true)
			f.refused(1, []string{"plugin", "pull", f.tag, "--out", filepath.Join(f.dir, "out.wasm")}, "docker login", "stored credentials cannot be read")
		})
	}
}

func TestServeNeedsSignaturesOnlyIfItRequiresThem(t *testing.T) {
	f := newFlakyRegistry(t)
	keyPair(t, f.dir, "anna")
	f.answer(".sig", http.StatusForbidden)
	if r := f.run(f.serveArgs(f.tag, "require_signature: on, trusted_keys: ["+f.dir+"/anna.pub]")...); r.code != 1 {
		t.Errorf("required signatures are unavailable: exit %d, want 1: %s", r.code, r.err)
	}
	f.wantStart(f.tag)
	file := filepath.Join(f.dir, "m.wasm")
	if err := os.Mkdir(deploy.SignatureFile(file), 0o700); err != nil {
		t.Fatal(err)
	}
	f.wantStart(file)
}

func TestPullOfAnUnsignedModuleWhoseSignatureTagIsForbidden(t *testing.T) {
	f := newFlakyRegistry(t)
	f.answer(".sig", http.StatusForbidden)
	wantContains(t, f.must("plugin", "pull", f.tag, "--out", filepath.Join(f.dir, "pulled.wasm")).out, `"signatures":0`)
}
