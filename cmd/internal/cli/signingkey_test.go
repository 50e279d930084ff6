package cli

import (
	"strings"
	"testing"
)

func TestSigningKeyPrintsOneKeyForEachSecret(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	secret := writeFile(t, "master", "whsec_MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=\n")
	file := writeFile(t, "f.yaml", `plugins:
  - {name: own, queue: a, capabilities: ["http:https://*"], secrets: {M: "file:`+secret+`"}, push: {url_property: url, signing_secrets: [M, M]}}
  - {name: fixed, queue: b, push: {url: "https://a.test"}}
  - {name: module, queue: c, source: m.wasm}`)
	command := func(plugin, url string) []string { return []string{"plugin", "signing-key", plugin, url, "-f", file} }
	const key = "whsec_5EqGqz5o9mrf/OhUkTlNbmjGGBTRu+K+y4ECqEKTJCM=" // from openssl dgst -sha256 -hmac
	if got := s.table(command("own", "https://a.test/hooks")...); got != key+"\n"+key+"\n" {
		t.Errorf("got %q", got)
	}
	s.refused(2, command("own", "a.test/hooks"), "must begin with https://")
	s.refused(2, command("fixed", "https://a.test"), "the signing secret itself")
	s.refused(2, command("module", "https://a.test"), "not a push plugin")
}

func TestQueueShowSaysThatMessagesWaitForAToken(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	s.apply("queues: [{name: mail, rate_limit: {rate: 1/24h}}]")
	s.must("send", "mail", "--body", "a", "--count", "2")
	if got := s.table("queue", "show", "mail"); strings.Contains(got, "token") {
		t.Errorf("with a token left:\n%s", got)
	}
	s.must("receive", "mail")
	if got := s.table("queue", "show", "mail"); !strings.Contains(got, "ready messages wait for a token; the next comes in 2") {
		t.Errorf("without a token:\n%s", got)
	}
	if got := s.must("queue", "show", "mail").out; !strings.Contains(got, `"next_token_time":"`) {
		t.Errorf("as JSON: %s", got)
	}
}
