package server

import (
	"context"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"parley/broker"
	"parley/client"
	"parley/internal/config/hostsettings"
	"parley/internal/model"
	"parley/internal/plugin/deploy"
	"parley/internal/plugin/manifest"
	"parley/internal/runner/native"
	"parley/internal/testkit/redistest"
)

const onePlugin = "queues: [{name: q}]\nplugins: [{name: p, queue: q, source: m.wasm}]\n"

func TestReloadAddsChangesAndRemovesPlugins(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t).start(onePlugin, Options{})
	x.handles("p", "q")

	x.must(x.reloadWith("queues: [{name: q}, {name: r}]\nplugins:\n- {name: new, queue: r, source: m.wasm}\n" +
		"- {name: p, queue: q, source: m.wasm, max_queue_readers: 9, limits: {memory: 3MiB}, capabilities: [queue_peek]}"))
	x.handles("new", "r")
	x.handles("p", "q")
	if p := x.reports()[0]; p.MaxReaders != 9 || p.MemoryLimit != 3<<20 || !strings.Contains(p.Capabilities, "queue_peek") {
		t.Errorf("got %+v", p)
	}
	if n := x.monitor("p").Settled[model.Committed]; n != 2 || x.logged(`added=new changed=p removed=""`) != 1 {
		t.Errorf("p has committed %d messages", n)
	}

	x.must(x.reloadWith("plugins: [{name: p, queue: r, source: m.wasm}, {name: new, queue: q, source: m.wasm}]"))
	x.handles("p", "r")
	x.must(x.reloadWith("plugins: [{name: p, queue: r, source: m.wasm}]"))
	if got := x.listed(); got != "p@r" {
		t.Errorf("operators see %q", got)
	}

	x.must(x.reloadWith("plugins: []"))
	if n, err := x.broker.ListHosts(t.Context()); len(n) != 1 || len(n[0].Monitors) != 0 || err != nil || !x.isDefined("q") {
		t.Errorf("got %v, %v", n, err)
	}
	x.must(x.reloadWith(onePlugin))
	x.handles("p", "q")
	x.must(x.broker.Events(t.Context(), broker.EventQuery{Types: []string{"host_lost"}}, func(e broker.Event) bool {
		t.Errorf("a host without plugins is not lost: %+v", e)
		return true
	}))
}

func TestAnInvalidFileChangesNothingButSecretsReload(t *testing.T) {
	t.Parallel()
	const (
		hook   = "- {name: h, provider: hmac, queue: q, secret: 'file:secret'}\n"
		before = "host: {api: {listen: '127.0.0.1:0'}}\nwebhooks:\n" + hook
		valid  = "queues: [{name: q}, {name: r}, {name: s}]\nplugins:\n- {name: p, queue: q, source: m.wasm, top: 2}\n- {name: good, queue: r, source: m.wasm}\n"
	)
	x := newReloadRig(t)
	x.write("secret", "first")
	x.write("junk.wasm", "junk")
	x.start(before+onePlugin, Options{Handlers: []Handler{{Queue: "native", Handler: native.HandlerFunc(func(context.Context, *native.Message) error { return nil })}}})
	for want, yaml := range map[string]string{
		"parley.yaml:4":                 before + "queues: {",
		"the file is empty":             "# only a comment\n",
		"namespace has changed":         before + valid + "namespace: other",
		"no such file or folder":        before + valid + "- {name: bad, queue: s, source: missing.wasm}",
		"parley.yaml:8":                 before + valid + "- {name: bad, queue: s, source: junk.wasm}",
		"set the variable NOT_SET":      before + valid + "- {name: bad, queue: s, source: m.wasm, secrets: {S: 'env:NOT_SET'}}",
		`queue "nowhere" is neither`:    before + valid + "- {name: bad, queue: nowhere, source: m.wasm}",
		"already has the handler":       before + valid + "- {name: bad, queue: native, source: m.wasm}",
		"restart is needed to change d": before + valid + "- {name: bad, queue: s, source: m.wasm, capabilities: ['database:d']}\ndatabases: [{name: d, url: 'env:D'}]",
		"secret of webhook w":           before + "- {name: w, provider: hmac, queue: q, secret: 'file:missing'}\n" + valid,
		"requires_session":              before + strings.Replace(valid, "{name: q}", "{name: q, requires_session: on}", 1),
	} {
		x.write("secret", want)
		if err := x.reloadWith(yaml); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if got := x.listed(); got != "native@native p@q" || x.isDefined("r") || deliverSigned(t, x.Server, want) != 201 {
			t.Errorf("%s: the host runs %q, or has applied the file, or has the old secret", want, got)
		}
	}
	if x.logged("the config file was reloaded") != 0 || x.logged("nothing of it was applied") != 11 {
		t.Error("the log does not report each failure")
	}
	x.handles("p", "q")
}

func TestReloadNamesKeysThatNeedARestart(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t).start("host: {drain: 5s}\n"+onePlugin, Options{})
	changed := "host: {drain: 6s, trusted_keys: [], api: {max_body: 1MiB}}\ndatabases: [{name: d, url: 'env:D'}]\n" + strings.Replace(onePlugin, "name: p", "name: renamed", 1)
	x.must(errors.Join(x.reloadWith(changed), x.reloadWith(changed), x.reloadWith("host: {drain: 5s}\nplugins: [{name: renamed, queue: q, source: m.wasm}]")))
	if x.logged(`keys="host.drain, host.api.max_body, databases"`) != 2 || x.logged("need a restart") != 2 || x.listed() != "renamed@q" {
		t.Error("each reload must name the keys until they are reverted, and apply the rest")
	}
}

// Otherwise a wildcard grant could pass with a proxy that is not the one in use.
func TestReloadValidatesAgainstTheRunningHostSettings(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t).start("host: {outbound: {proxy: 'http://127.0.0.1:1'}}\n"+onePlugin, Options{})
	err := x.reloadWith("plugins: [{name: p, queue: q, source: m.wasm, capabilities: ['http:https://*']}]")
	if err == nil || !strings.Contains(err.Error(), "a restart is needed to change host.outbound.proxy") {
		t.Errorf("got %v", err)
	}
}

func TestReloadWithNoApply(t *testing.T) {
	t.Parallel()
	redis := client.Options{URL: redistest.Borrow(t).URL()}
	newReloadRig(t).start("queues: [{name: q}]", Options{Redis: redis})
	x := newReloadRig(t).start("plugins: []", Options{Redis: redis, NoApply: true})
	if err := x.reloadWith("queues: [{name: r}]\nplugins: [{name: p, queue: r, source: m.wasm}]"); err == nil {
		t.Error("a plugin got a queue that nothing creates")
	}
	x.must(x.reloadWith("queues: [{name: r}]\nplugins: [{name: p, queue: q, source: m.wasm}]"))
	if x.handles("p", "q"); x.isDefined("r") {
		t.Error("the file was applied")
	}
}

func TestAnUnchangedFileIsNotAppliedAgain(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t).start(onePlugin, Options{})
	edited := broker.DefaultQueue("q", false)
	edited.MaxDelivery = 77
	_, err := x.broker.Apply(t.Context(), broker.Definitions{Queues: []broker.QueueSettings{edited}}, false)
	x.must(errors.Join(err, os.Remove(filepath.Join(x.dir, "m.wasm")), x.reloadWith("# a comment\n"+onePlugin)))
	if x.queue().MaxDelivery != 77 || x.logged("the config file was reloaded") != 0 {
		t.Error("a reload for secrets reverted an operator's change")
	}
}

func TestReloadChangesWebhooks(t *testing.T) {
	t.Parallel()
	const base = "host: {api: {listen: '127.0.0.1:0'}}\nqueues: [{name: q}]\n"
	x := newReloadRig(t)
	x.write("secret", "s")
	x.start(base, Options{})
	for _, step := range []struct {
		webhooks string
		status   int
	}{{"{name: h, provider: hmac, queue: q, secret: 'file:secret'}", 201}, {"{name: h, provider: hmac, queue: q, secret: 'file:secret', status: 202}", 202}, {"", 404}} {
		x.must(x.reloadWith(base + "webhooks: [" + step.webhooks + "]"))
		if got := deliverSigned(t, x.Server, "s"); got != step.status {
			t.Errorf("with [%s] a delivery got %d", step.webhooks, got)
		}
	}
}

func TestReloadKeepsDeploymentsAndCanaries(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t).start(onePlugin, Options{})
	change := func(version string, to func(model.Deployment, model.DeployedVersion) model.Deployment) string {
		digest, err := x.broker.StoreModule(t.Context(), []byte(module(version)))
		x.must(err)
		redistest.Eventually(t, "the deployment", func() bool { // the host registers its source meanwhile
			d, err := x.broker.Deployment(t.Context(), "p")
			x.must(err)
			_, err = x.broker.ChangeDeployment(t.Context(), d, to(d, model.DeployedVersion{Digest: digest}))
			return err == nil
		})
		return digest
	}
	deployed := change("deployed", model.Deployment.Deploy)
	redistest.Eventually(t, "the switch", func() bool { return x.monitor("p").Digest == deployed })
	canary := change("canary", func(d model.Deployment, v model.DeployedVersion) model.Deployment { return d.Try(v, 0.5) })
	redistest.Eventually(t, "the canary", func() bool { return x.reports()[0].OnTrial == canary })

	relimited := strings.Replace(onePlugin, "m.wasm", "m.wasm, limits: {memory: 3MiB}", 1)
	x.must(x.reloadWith(relimited))
	if m := x.reports()[0]; m.Digest != deployed || m.OnTrial != canary || m.MemoryLimit != 3<<20 {
		t.Errorf("after new limits: %+v", m)
	}

	x.write("m.wasm", module("second"))
	x.must(x.Reload(t.Context()))
	source := deploy.Digest([]byte(module("second")))
	redistest.Eventually(t, "the new source to be deployed", func() bool {
		d, err := x.broker.Deployment(t.Context(), "p")
		return err == nil && d.Digest == source && x.monitor("p").Digest == source
	})
	later := change("later", model.Deployment.Deploy)
	redistest.Eventually(t, "the reloaded plugin to follow deployments", func() bool { return x.monitor("p").Digest == later })
}

func TestReloadLetsRunningAttemptsFinish(t *testing.T) {
	t.Parallel()
	var calls atomic.Int64
	finish := make(chan struct{})
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.ReadAll(r.Body)
		if calls.Add(1); r.URL.Path == "/old" {
			select {
			case <-finish:
			case <-r.Context().Done():
			}
		}
	}))
	t.Cleanup(receiver.Close)
	file := func(path string) string {
		return "queues: [{name: q}]\nplugins: [{name: p, queue: q, max_queue_readers: 1, push: {url: '" + receiver.URL + path + "'}}]"
	}
	x := newReloadRig(t).start(file("/old"), Options{})
	x.send(3, broker.Outgoing{})
	redistest.Eventually(t, "the first attempt", func() bool { return calls.Load() == 1 })
	x.must(x.reloadWith(file("/new")))
	redistest.Eventually(t, "the new plugin to wait for the only worker", func() bool { return x.monitor("p").LimitReached > 0 })
	close(finish)
	redistest.Eventually(t, "the commits", func() bool { return x.monitor("p").Settled[model.Committed] == 3 })
	if calls.Load() != 3 {
		t.Errorf("3 messages took %d calls", calls.Load())
	}
}

func (x *reloadRig) writePublicKey(name string) {
	public, _, _ := ed25519.GenerateKey(nil)
	der, err := x509.MarshalPKIXPublicKey(public)
	x.must(err)
	x.write(name, string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: der})))
}

func TestATemplateThatAReloadAddsRequiresSignatures(t *testing.T) {
	t.Parallel()
	const required = "name: f\nhost: {require_signature: on, trusted_keys: [key.pub]}\n"
	x := newTemplateRig(t, required)
	x.must(x.reloadWith(required + `plugin_templates: [{name: "t-*"}]`))
	wantRejected := func(plugin, why string) {
		t.Helper()
		result, err := x.tryDeploy(plugin, module(plugin))
		if got := fmt.Sprint(err, result.Incomplete); !strings.Contains(got, why) {
			t.Errorf("deploying %s unsigned: got %q, want %q", plugin, got, why)
		}
	}
	wantRejected("t-a", "the key key.pub cannot be read")
	x.writePublicKey("key.pub")
	wantRejected("t-b", "sign it with")
}

func TestReloadRequiresSignatures(t *testing.T) {
	t.Parallel()
	const required = "host: {require_signature: on, trusted_keys: [key.pub]}\n"
	x := newReloadRig(t)
	x.writePublicKey("key.pub")
	x.start(required, Options{})
	for _, host := range []string{required, ""} { // turning it off needs a restart
		if err := x.reloadWith(host + onePlugin); err == nil || !strings.Contains(err.Error(), "sign it with") || x.listed() != "" {
			t.Errorf("an unsigned module: %v", err)
		}
	}
}

func TestAFailedReloadIsPublishedUntilOneSucceeds(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t).start(onePlugin, Options{})
	redistest.Eventually(t, "the host's report", func() bool { return x.listed() == "p@q" })
	for _, yaml := range []string{"hunter2: 1\n" + onePlugin, onePlugin} {
		hasFailed := x.reloadWith(yaml) != nil
		stored, err := x.broker.HostSettings(t.Context())
		x.must(err)
		pending := strings.Join(hostsettings.Pending(hostsettings.Of(x.opt.Config), hostsettings.Decode(stored)), "\n")
		if strings.Contains(pending, "the last reload failed") != hasFailed || strings.Contains(stored[x.opt.Name], "hunter2") {
			t.Errorf("after %q, apply says %q of %v", yaml, pending, stored)
		}
	}
}

func TestAReloadNeitherChecksNorStartsAReplacedSource(t *testing.T) {
	t.Parallel()
	x := newReloadRig(t)
	needing := func(capability string) []byte {
		m, err := manifest.Parse(manifest.File, []byte("name: p\ncapabilities: ["+capability+"]"))
		x.must(err)
		code, err := manifest.Embed([]byte(module(capability)), m)
		x.must(err)
		return code
	}
	x.write("m.wasm", string(needing("state")))
	granting := func(capabilities string) string {
		return strings.Replace(onePlugin, "m.wasm", "m.wasm, capabilities: ["+capabilities+"]", 1)
	}
	x.start(granting("state, clock"), Options{})
	second, err := x.broker.StoreModule(t.Context(), needing("clock"))
	x.must(err)
	never := model.Deployment{Plugin: "p"}
	_, err = x.broker.ChangeDeployment(t.Context(), never, never.Deploy(model.DeployedVersion{Digest: second}))
	x.must(err)
	redistest.Eventually(t, "the switch", func() bool { return x.monitor("p").Digest == second })

	if err := x.reloadWith(granting("state")); err == nil || !strings.Contains(err.Error(), "asks for clock") {
		t.Errorf("a reload without a grant of the running version got %v", err)
	}
	x.must(x.reloadWith(granting("clock")))
	if x.handles("p", "q"); x.monitor("p").Digest != second {
		t.Errorf("the host runs %s", x.monitor("p").Digest)
	}
}
