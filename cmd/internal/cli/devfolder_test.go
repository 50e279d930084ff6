package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// devOnFolder runs dev on a folder named shop that holds a C handler without a library, which compiles in milliseconds.
func devOnFolder(t *testing.T, manifest string, flags ...string) *author {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "shop")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "main.c"), []byte(`__attribute__((export_name("parley_handle"))) int handle(void) { return 0; }`), 0o600); err != nil {
		t.Fatal(err)
	}
	a := &author{cli: cli{t, "", redistest.Namespace(t)}, module: filepath.Join(dir, "plugin.yaml")}
	a.save([]byte(manifest))
	a.dev = a.start(append([]string{"dev", dir}, flags...)...)
	a.dev.await(`"ready"`)
	a.redis = a.told("ready")[0]["redis"].(string)
	return a
}

func TestDevProvidesWhatTheManifestNeeds(t *testing.T) {
	tier.Slow(t)
	t.Setenv("SHOP_TOKEN", "sesame")
	const manifest = "name: shop\nqueues: [orders]\nconfig: {region: {required: true}}\ncapabilities: ['secret:SHOP_TOKEN', 'queue:invoices', 'topic:news'"
	a := devOnFolder(t, manifest+"]", "--config", "region=eu,west")
	if build := a.builds(1); build["outcome"] != "" {
		t.Fatalf("the build: %v", build)
	}
	a.must("send", "orders", "--body", "x")
	redistest.Eventually(t, "an attempt", func() bool { return len(a.told("attempt")) == 1 })
	a.must("send", "invoices", "--body", "x")
	a.must("send", "news", "--body", "x")
	a.wantCount("news/subscriptions/dev", "ready", 1)

	a.save([]byte(manifest + ", 'queue:refunds']"))
	a.builds(2)
	a.must("send", "refunds", "--body", "x")
	a.wantCount("invoices", "ready", 1)
}

func TestDevFollowsTheDotenvOfAFolder(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	a := devOnFolder(t, "name: shop\ncapabilities: ['secret:SHOP_KEY']")
	wantContains(t, a.builds(1)["text"].(string), "SHOP_KEY", ".env")
	wantContains(t, a.reconfigure(".env", "SHOP_KEY=sesame"), "reloaded")
	a.wantHandled("shop")
}

func TestDevNamesWhatOnlyTheAuthorCanProvide(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for manifest, want := range map[string]string{
		"config: {region: {required: true, description: where}}": "--config region=VALUE (where)",
		"capabilities: ['secret:SHOP_UNSET']":                    "set the variable SHOP_UNSET",
	} {
		build := devOnFolder(t, "name: shop\n"+manifest).builds(1)
		if text := build["text"].(string); build["outcome"] != "failed" || !strings.Contains(text, want) || strings.Contains(text, "dev:2") {
			t.Errorf("%s: got %q, want %q", manifest, text, want)
		}
	}
	a := devOnFolder(t, "name: shop\ncapabilities: ['service://shop/Bills', 'queue:eu-*']")
	a.builds(1)
	for _, want := range []string{"service://shop/Bills", "queue:eu-*", "-f FILE"} {
		if !strings.Contains(a.dev.err.String(), want) {
			t.Errorf("no %q in %s", want, a.dev.err.String())
		}
	}
}
