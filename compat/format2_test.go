//go:build compat

package compat

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// format2Kinds came with release 0.3.
var format2Kinds = map[string]kind{"fair queues": fairQueues, "compression": compression, "tokens and idempotency keys": tokensAndKeys}

func fairQueues(w cli) func(cli) {
	w.apply("queues: [{name: fair, fairness: {key: tenant}}, {name: limited, rate_limit: {rate: 1/d, burst: 2}}]")
	w.run("send fair --body a --prop tenant=a --count 3")
	w.run("send fair --body b --prop tenant=b")
	w.run("send limited --body x --count 3")
	w.run("receive limited")
	return func(r cli) {
		r.want("receive fair --max 9", "body", "a b a a")
		r.want("receive limited --max 9", "body", "x")
		r.want("queue show limited", "counts.ready", "1")
	}
}

func compression(w cli) func(cli) {
	body := strings.Repeat("an-order-line,", 1000)
	w.apply("queues: [{name: packed, compression: zstd}]")
	w.run("send packed --count 2 --body", body)
	w.run("receive packed --settle dead-letter")
	return func(r cli) {
		r.run("deadletter resubmit packed 1")
		r.want("queue show packed", "bytes", "28000")
		r.want("receive packed --max 9", "body", body+" "+body)
	}
}

// serveAPI starts a host with the HTTP API. call makes a request, and returns the status and the body.
func (c cli) serveAPI() (call func(method, path, body string, headers ...string) (int, []byte), stop func()) {
	address := freeAddress(c.t)
	stop = c.serve(fmt.Sprintf("host: {api: {listen: %q}}\nqueues: [{name: web}]", address))
	return func(method, path, body string, headers ...string) (int, []byte) {
		request, err := http.NewRequestWithContext(c.t.Context(), method, "http://"+address+path, strings.NewReader(body))
		check(c.t, err)
		for i := 0; i < len(headers); i += 2 {
			request.Header.Set(headers[i], headers[i+1])
		}
		response, err := http.DefaultClient.Do(request)
		check(c.t, err)
		defer func() { _ = response.Body.Close() }()
		answer, err := io.ReadAll(response.Body)
		check(c.t, err)
		return response.StatusCode, answer
	}, stop
}

func tokensAndKeys(w cli) func(cli) {
	token := "Bearer " + w.run("token create shop --role send --entity web").get("token")
	send := func(c cli) string {
		call, stop := c.serveAPI()
		defer stop()
		if status, body := call("POST", "/v1/queues/q/messages", "x", "Authorization", token); status != http.StatusForbidden {
			c.t.Errorf("%s: outside the token's scope: %d %s", c.build.name, status, body)
		}
		status, body := call("POST", "/v1/queues/web/messages", "x", "Authorization", token, "Idempotency-Key", "order-1", "Parley-Property-Tenant", "a", "Parley-TTL", "1h")
		if status/100 != 2 {
			c.t.Fatalf("%s: %d %s", c.build.name, status, body)
		}
		return parseRows(c.t, body).get("message_id")
	}
	id := send(w)
	return func(r cli) {
		if again := send(r); again != id {
			r.t.Errorf("the repeated send got the id %s, want %s", again, id)
		}
		r.want("receive web --max 9", "message_id", id)
	}
}

func TestAnOlderHostRejectsAnOperateToken(t *testing.T) {
	eachOf(t, []*build{third, fourth}, func(t *testing.T, release *build) {
		old, now := pair(t, release)
		token := "Bearer " + now.run("token create on-call --role operate").get("token")
		call, stop := old.serveAPI()
		defer stop()
		for _, line := range []string{"GET /v1/queues", "POST /v1/queues/web/purge", "POST /v1/queues/web/deadletters/1/resubmit"} {
			method, path, _ := strings.Cut(line, " ")
			if status, body := call(method, path, "", "Authorization", token); status != http.StatusForbidden {
				t.Errorf("%s: %d %s", line, status, body)
			}
		}
	})
}

// TestHTTPRoutes compares the OpenAPI documents: operations, their parameters and statuses, and the fields of all schemas.
func TestHTTPRoutes(t *testing.T) {
	eachOf(t, since(third), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		was, is := old.routeNames(), now.routeNames()
		if len(was) < 100 {
			t.Fatalf("found only %v in the release", was)
		}
		for name := range was {
			if !is[name] {
				t.Errorf("breaks %s: %s", release.name, name)
			}
		}
	})
}

func (c cli) routeNames() map[string]bool {
	call, stop := c.serveAPI()
	defer stop()
	_, text := call("GET", "/openapi.json", "")
	var spec struct {
		Paths map[string]map[string]struct {
			Parameters []struct{ Name, In string }
			Responses  map[string]any
		}
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	check(c.t, json.Unmarshal(text, &spec))
	names := map[string]bool{}
	for path, operations := range spec.Paths {
		for method, operation := range operations {
			for _, p := range operation.Parameters {
				names[method+" "+path+" "+p.In+" "+p.Name] = !ignoredByThird(path, p.Name)
			}
			for status := range operation.Responses {
				names[method+" "+path+" "+status] = true
			}
		}
	}
	for schema, fields := range spec.Components.Schemas {
		for field := range fields.Properties {
			names[schema+"."+field] = true
		}
	}
	maps.DeleteFunc(names, func(_ string, promised bool) bool { return !promised })
	return names
}

// ignoredByThird reports whether 0.3 listed a parameter that had no effect, and is now rejected.
func ignoredByThird(path, parameter string) bool {
	return (strings.HasPrefix(path, "/v1/dialogs") || strings.HasPrefix(path, "/v1/calls")) &&
		slices.Contains([]string{"Parley-Delay", "Parley-Scheduled-Time", "Parley-Ttl", "Parley-Session-Id"}, parameter)
}

func TestATypeScriptPluginOfTheRelease(t *testing.T) {
	eachOf(t, append(since(sixth), third), typeScriptPluginOfTheRelease)
}

func typeScriptPluginOfTheRelease(t *testing.T, release *build) {
	old, now := pair(t, release)
	dir := filepath.Join(t.TempDir(), "shout")
	module := dir + ".wasm"
	old.run("plugin new shout --lang typescript --dir", dir)
	check(t, os.WriteFile(filepath.Join(dir, "handler.ts"), []byte(`import type { Message, Unit } from "parley";
export default async function handle(message: Message, unit: Unit) {
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(message.text()));
  unit.send("out", new URL("/" + message.text(), "https://example.com").href + " " + new Uint8Array(digest)[0]);
}`), 0o600))
	old.run("plugin build --out", module, dir)
	defer now.serve(fmt.Sprintf("queues: [{name: in}, {name: out}]\nplugins: [{name: shout, source: %q, queue: in}]", module))()
	now.run("send in --body abc")
	now.want("receive out --wait 1m", "body", "https://example.com/abc 186")
}
