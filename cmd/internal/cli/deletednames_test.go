package cli

import (
	"fmt"
	"strings"
	"testing"

	"parley/internal/hidden/inclient"
	"parley/internal/model"
)

func (s cli) wantTokens(want string) {
	s.t.Helper()
	tokens, err := inclient.Store((&remoteHost{deployment: &deployment{cli: s}}).openAdmin().Client()).AccessTokens(s.t.Context(), model.AccessTokenSet{})
	var got []string
	for _, t := range tokens.Tokens {
		got = append(got, fmt.Sprint(t.Name, append(t.Scopes, t.Plugins...)))
	}
	if err != nil || strings.Join(got, " ") != want {
		s.t.Errorf("the tokens are %s, %v; want %s", got, err, want)
	}
}

func (s cli) createTokens(all ...string) {
	for _, args := range all {
		s.must(strings.Fields("token create " + args)...)
	}
}

func TestATokenDoesNotReachTheSuccessorOfAPlugin(t *testing.T) {
	t.Parallel()
	h, _ := newTemplateHost(t)
	h.createTokens("both --role read --entity t-a --entity t-ab", "deploy --role deploy --plugin t-a", "pattern --role read --entity t-a*")
	own := h.must("token", "create", "own", "--role", "manage", "--entity", "t-a").object(t)["token"].(string)
	h.fails(1, "plugin deploy t-a --file "+h.module("trap", startTrap()), "was not created")
	h.wantTokens("both[t-a t-ab] ci[] deploy[t-a] own[t-a] pattern[t-a*]")

	h.shows("plugin deploy t-a --file " + h.module("good", moody(t)))
	h.with("PARLEY_TOKEN", own).shows("plugin delete t-a --yes")
	h.wantTokens("both[t-ab] ci[] pattern[t-a*]")
	h.shows("events", "token both lost the name", "token own revoked")
}

func TestATokenDoesNotReachTheSuccessorOfAQueue(t *testing.T) {
	t.Parallel()
	s := newCLI(t)
	file := writeFile(t, "f.yaml", "{name: f, queues: [{name: a}, {name: b}, {name: c}], topics: [{name: news, subscriptions: [{name: x}]}]}")
	s.must("apply", "-f", file)
	s.createTokens("a --role read --entity a", "all --role read --entity a --entity b --entity c",
		"news --role read --entity news/subscriptions/x --entity news/Subscriptions/* --entity c")
	s.must("queue", "delete", "a", "--yes")
	s.wantTokens("all[b c] news[news/subscriptions/x news/Subscriptions/* c]")
	putFile(t, file, "{name: f, queues: [{name: c}]}")
	s.must("apply", "-f", file, "--prune", "--dry-run")
	s.wantTokens("all[b c] news[news/subscriptions/x news/Subscriptions/* c]")
	s.must("apply", "-f", file, "--prune", "--yes")
	s.wantTokens("all[c] news[c]")
}

func TestATokenDoesNotDeployTheSuccessorOfAFilesPlugin(t *testing.T) {
	t.Parallel()
	d := deployments(t)
	d.createTokens("ci --role deploy --plugin shop --plugin other")
	d.must("plugin", "deploy", "shop", "--file", d.module("two", variant(handlerModule(1, "parley_handle"), "2")))
	d.host.end()
	d.must("plugin", "delete", "shop", "--yes")
	d.wantTokens("ci[other]")
}
