package cli

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func (a *author) runDev(args ...string) (ready map[string]any) {
	a.t.Helper()
	a.dev = a.start(append([]string{"dev"}, args...)...)
	a.dev.await(`"ready"`)
	ready = a.told("ready")[0]
	a.redis = ready["redis"].(string)
	return ready
}

// reconfigure writes a file beside the module, and returns what dev says about its config then.
func (a *author) reconfigure(name, text string) string {
	a.t.Helper()
	before := len(a.told("config"))
	if err := os.Rename(writeFile(a.t, name, text), filepath.Join(filepath.Dir(a.module), name)); err != nil {
		a.t.Fatal(err)
	}
	redistest.Eventually(a.t, "a line about the config", func() bool { return len(a.told("config")) > before })
	return a.told("config")[before]["text"].(string)
}

func (a *author) wantHandled(queue string) {
	a.t.Helper()
	a.must("send", queue, "--body", "x")
	redistest.Eventually(a.t, "the message to be handled", func() bool { return a.counts(queue)["total"] == 0.0 })
}

func wantTokenAccepted(t *testing.T, ready map[string]any) {
	t.Helper()
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprint(ready["api"], "/v1/queues"), nil)
	req.Header.Set("Authorization", fmt.Sprint("Bearer ", ready["token"]))
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	if _ = res.Body.Close(); res.StatusCode != http.StatusOK {
		t.Errorf("the API answers %s", res.Status)
	}
}

func TestDevFollowsTheConfigFile(t *testing.T) {
	t.Parallel()
	a := newAuthor(t, "{name: q}, {name: empty}, {name: full}")
	a.save(handlerModule(1, "parley_handle"))
	a.wantHandled("q")
	a.must("send", "full", "--body", "x")

	const plugins = "\nplugins: [{name: p, source: p.wasm, queue: other}]"
	wantContains(t, a.reconfigure("shop.yaml", "queues: [{name: other, durable: 1}, {name: full}]"+plugins), "reloaded")
	a.wantHandled("other")
	a.refused(4, []string{"queue", "show", "empty"})

	wantContains(t, a.reconfigure("shop.yaml", "queus: []"), `unknown key "queus"`)
	wantContains(t, a.reconfigure("shop.yaml", "plugins: [{name: p, source: p.wasm, queue: typo}]"), `queue "typo" is neither`)
	a.wantHandled("other")

	wantContains(t, a.reconfigure("shop.yaml", "queues: [{name: other}]"+plugins), "reloaded")
	a.wantCount("full", "total", 1)
	wantTokenAccepted(t, a.told("ready")[0])
	wantContains(t, a.dev.end().err, "durable has no effect in dev", "queue full still has messages")
}

func TestDevFollowsSecrets(t *testing.T) {
	t.Parallel()
	wantSecretFollowed(t, "file:key", "key", "")
}

func TestDevFollowsDotenv(t *testing.T) {
	t.Parallel()
	wantSecretFollowed(t, "env:SHOP_KEY", ".env", "SHOP_KEY=")
}

func wantSecretFollowed(t *testing.T, source, file, prefix string) {
	t.Helper()
	var sent atomic.Value
	remote := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { sent.Store(r.Header.Get("X-Key")) }))
	defer remote.Close()
	a := newAuthor(t, "{name: q}")
	wantContains(t, a.reconfigure("shop.yaml", fmt.Sprintf(`
host: {outbound: {allow_networks: [127.0.0.1/32]}}
queues: [{name: q}]
plugins: [{name: p, queue: q, secrets: {KEY: %q}, push: {url: %q, headers: {X-Key: "${KEY}"}}}]`, source, remote.URL)), "KEY")
	for _, secret := range []string{"the first value", "the $ECOND#value"} {
		wantContains(t, a.reconfigure(file, prefix+secret), "reloaded")
		if a.wantHandled("q"); sent.Load() != secret {
			t.Errorf("the push has the key %q, want %q", sent.Load(), secret)
		}
	}
}

func TestDevShowsWarningsAboutWorkflows(t *testing.T) {
	t.Parallel()
	a := &author{cli: cli{t, "", redistest.Namespace(t)}}
	ready := a.runDev("-f", writeFile(t, "shop.yaml", "queues: [{name: q, jobs: {}}]"))
	a.must("job", "start", "q", "--body", "// an order\n{}")
	post := func(path, body string) (answer struct{ Items []map[string]any }) {
		req, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, fmt.Sprint(ready["api"], "/v1/queues/q/tasks", path), strings.NewReader(body))
		req.Header.Set("Authorization", fmt.Sprint("Bearer ", ready["token"]))
		res, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		if err := json.NewDecoder(res.Body).Decode(&answer); err != nil || res.StatusCode != http.StatusOK {
			t.Fatal(res.Status, err)
		}
		return answer
	}
	task := post("?wait=1m", "").Items[0]
	post(fmt.Sprint("/", task["lock_token"]), fmt.Sprintf(`{"stamp": %q, "calls": [{"kind": "step", "name": "a"}]}`, task["stamp"]))
	wantContains(t, a.dev.end().err, "has a comment before its JSON", "queue q")
}

func TestDevGivesAPluginItsDatabase(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	a := &author{cli: newCLI(t)}
	pg, file := stockShop(t, a.cli)
	a.must("database", "migrate", "-f", file, "--owner-url", pg.OwnerURL)
	for range 2 { // the second run has a new broker and the same database
		a.runDev("-f", file)
		pgtest.Exec(t, pg.OwnerURL, `INSERT INTO parley.outbox (queue, session_id, body) VALUES ('in', 's', '{"part": "bolt", "quantity": 11}')`)
		a.dev.await(`"attempt"`)
		wantContains(t, a.dev.end().out, "enough_in_stock")
	}
}

func TestDevKeepsDataPortsAndToken(t *testing.T) {
	t.Parallel()
	a := &author{cli: cli{t, "", redistest.Namespace(t)}}
	file := writeFile(t, "shop.yaml", "queues: [{name: q}]\nplugins: [{name: p, source: p.wasm, queue: q}]\n")
	args := []string{"-f", file, "--data", filepath.Join(t.TempDir(), "my data")}
	first := a.runDev(args...)
	a.must("send", "q", "--body", "x")
	a.refused(2, append([]string{"dev"}, args...), "another parley dev")
	a.refused(2, append([]string{"dev", "--clock"}, args...), "cannot be combined")
	if r := a.dev.end(); r.code != 0 || r.err != "" {
		t.Errorf("it ended with %d: %s", r.code, r.err)
	}

	second := a.runDev(args...)
	a.wantCount("q", "total", 1)
	wantTokenAccepted(t, second)
	warnings := a.dev.end().err
	for _, key := range []string{"redis", "api", "token"} {
		address, _ := url.Parse(first[key].(string))
		takenByAnotherTest := address.Host != "" && strings.Contains(warnings, "has taken "+address.Host)
		if first[key] != second[key] && !takenByAnotherTest {
			t.Errorf("%s was %v and is %v", key, first[key], second[key])
		}
	}
}

func TestDevGuardsItsRedisAndStopsItOnHangup(t *testing.T) {
	t.Parallel()
	cmd, out, errs := command(t, "dev", "-f", writeFile(t, "shop.yaml", "queues: [{name: q}]"), "--data", t.TempDir(), "-o", "json")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Process.Kill() }()
	ended := make(chan error, 1)
	go func() { ended <- cmd.Wait() }()
	await(t, out, "}\n", ended)
	address, _ := url.Parse(result{out: out.String()}.lines(t)[0]["redis"].(string))
	address.User = nil
	cli{t, address.String(), "shop"}.refused(5, []string{"queue", "list"}, "password")
	if err := cmd.Process.Signal(syscall.SIGHUP); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err != nil {
		t.Errorf("it ended with %v: %s", err, errs)
	}
}

func TestDevSaysHowToInstallRedis(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	file := writeFile(t, "shop.yaml", "plugins: [{name: p, source: p.wasm, queue: q}]\n")
	cli{t, "", "shop"}.refused(2, []string{"dev", "-f", file, "--data", t.TempDir()}, "apt-get install redis-server")
}

func TestInitOverwritesNothing(t *testing.T) {
	t.Parallel()
	s, own := cli{t, "", "shop"}, writeFile(t, "package.json", "{}")
	wantContains(t, s.must("init", filepath.Dir(own)).out, "parley.yaml", "shared/orders.ts")
	if text, _ := os.ReadFile(own); string(text) != "{}" {
		t.Errorf("package.json has become %s", text)
	}
	s.refused(2, []string{"init", filepath.Dir(own)}, "already has parley.yaml")
	s.refused(2, []string{"init", t.TempDir(), "--lang", "rust"}, "use typescript, go, node or python")
}

func TestDevFollowsTheSharedCodeOfAGoProject(t *testing.T) {
	tier.Slow(t)
	tier.NoRace(t)
	a, dir := &author{cli: cli{t, "", redistest.Namespace(t)}}, t.TempDir()
	a.must("init", dir, "--lang", "go")
	a.must("plugin", "test", filepath.Join(dir, "worker"))
	a.runDev(dir)
	checkout := []string{"job", "start", "shop", "--type", "checkout", "--body", `{"cents": 100}`, "--wait", "5m"}
	wantContains(t, a.must(checkout...).out, "charged $1.00")
	replaceInFile(t, filepath.Join(dir, "shared", "orders.go"), `"$%`, `"EUR %`)
	a.builds(2)
	wantContains(t, a.must(checkout...).out, "charged EUR 1.00")
}

func replaceInFile(t testing.TB, file, old, replacement string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err == nil {
		err = os.WriteFile(file, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestDevWarnsOfADotenvThatItDoesNotRead(t *testing.T) {
	t.Parallel()
	a, dir := &author{cli: cli{t, "", redistest.Namespace(t)}}, filepath.Dir(writeFile(t, ".env.local", "A=b"))
	a.must("init", dir, "--lang", "python")
	wantContains(t, a.runDev(dir)["text"].(string), "--api", "host.api.listen (127.0.0.1:8080)")
	wantContains(t, a.dev.end().err, ".env.local is ignored")
}

func TestDevLetsAContractChangeUntilItHasADialog(t *testing.T) {
	t.Parallel()
	a := newAuthor(t, "{name: q}")
	const file = `
message_types: [{name: %[1]s}]
contracts: [{name: C, messages: {%[1]s: initiator}}]
queues: [{name: q}]
services: [{name: S, queue: q, contracts: [C]}]`
	for _, name := range []string{"first", "second"} {
		wantContains(t, a.reconfigure("shop.yaml", fmt.Sprintf(file, name)), "reloaded")
	}
	handle := a.must("dialog", "begin", "--from", "S", "--to", "S", "--contract", "C").object(t)["conversation_handle"].(string)
	a.must("dialog", "send", handle, "--type", "second", "--body", "x")
	wantContains(t, a.reconfigure("shop.yaml", fmt.Sprintf(file, "third")), "not lose or change one")
}
