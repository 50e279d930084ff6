package cli

import (
	"net/http"
	"strings"
	"testing"
)

func TestTokenCommands(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	created := s.must("token", "create", "shop", "--role", "send", "--entity", "orders*", "--entity", "a,b", "--ttl", "90d").object(t)
	secret, _ := created["token"].(string)
	if !strings.HasPrefix(secret, "parley_") || created["expires_at"] == nil || len(created["entities"].([]any)) != 2 {
		t.Errorf("created %v", created)
	}
	if listed := s.must("token", "list"); listed.object(t)["name"] != "shop" || strings.Contains(listed.out, secret) {
		t.Errorf("listed %s", listed.out)
	}
	s.refused(3, []string{"token", "create", "shop", "--role", "read"}, "revoke it first")
	s.refused(2, []string{"token", "create", "x"}, "--role is missing")
	s.refused(2, []string{"token", "create", "x", "--role", "admin"}, "send, listen, read, operate, deploy or manage")
	s.refused(2, []string{"token", "create", "x", "--role", "deploy", "--entity", "q"}, "use --plugin")
	s.refused(2, []string{"token", "create", "x", "--role", "manage", "--plugin", "shop"}, "only the role deploy")
	s.refused(2, []string{"token", "create", "x", "--role", "deploy", "--plugin", ""}, "plugin name")
	if ci := s.must("token", "create", "ci", "--role", "deploy", "--plugin", "shop").out; !strings.Contains(ci, `"plugins":["shop"]`) {
		t.Errorf("created %s", ci)
	}
	s.refused(2, []string{"token", "create", "x y", "--role", "read"}, "letters, digits")
	s.refused(2, []string{"token", "create", "x", "--role", "read", "--entity", ""}, "cannot match")
	s.refused(2, []string{"token", "create", "x", "--role", "read", "--entity", "q/$DeadLetterQueue"}, `name "q"`)
	s.must("token", "revoke", "shop")
	s.refused(4, []string{"token", "revoke", "shop"}, "parley token list")
}

func TestServeChecksItsWebhooks(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	for hook, words := range map[string]string{
		`{name: gh, provider: github, secret: "env:PARLEY_TEST_UNSET", queue: q}`:     "set the variable PARLEY_TEST_UNSET",
		`{name: gh, provider: github, secret: "env:HOME", queue: qq}`:                 `queue "qq" is neither`,
		`{name: gh, provider: github, secret: hunter2, queue: q}`:                     "do not put the secret's value",
		`{name: gh, provider: gitlab, secret: "env:HOME", queue: q}`:                  "provider must be one of",
		`{name: gh, provider: github, secret: "env:HOME", queue: q, tolerance: 1m}`:   "signs no timestamp",
		`{name: a/b, provider: github, secret: "env:HOME", queue: q}`:                 "/hooks/NAME",
		`{name: gh, provider: hmac, secret: "env:HOME", queue: q, deduplicate: id}`:   "needs id_header",
		`{name: gh, provider: stripe, secret: "env:HOME", queue: q, algorithm: sha1}`: "only to the provider hmac",
	} {
		file := writeFile(t, "f.yaml", "host: {api: {listen: '127.0.0.1:0'}}\nqueues: [{name: q}]\nwebhooks: ["+hook+"]\n")
		if r := s.run("serve", "-f", file); r.code != 2 || !strings.Contains(strings.ReplaceAll(r.err, `\"`, `"`), words) || !strings.Contains(r.err, "f.yaml:3") {
			t.Errorf("%s: exit %d, %s; want 2 and %q", hook, r.code, r.err, words)
		}
	}
}

func TestDevServesTheAPI(t *testing.T) {
	t.Parallel()
	a := newAuthor(t, "{name: q}")
	ready := a.told("ready")[0]
	req, err := http.NewRequest("POST", ready["api"].(string)+"/v1/queues/q/messages", strings.NewReader("hello"))
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Authorization", "Bearer "+ready["token"].(string))
	resp, err := http.DefaultClient.Do(req)
	if err != nil || resp.StatusCode != 201 || req.URL.Hostname() != "127.0.0.1" {
		t.Fatalf("%s answered %+v, %v", req.URL, resp, err)
	}
	defer resp.Body.Close()
	a.wantCount("q", "ready", 1)
}
