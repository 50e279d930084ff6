package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/hidden/inclient"
	"parley/internal/testkit/redistest"
)

const (
	oneTemplate = `{name: f, plugin_templates: [{name: "t-*"}]}`
	firstKey    = "0123456789abcdef0123456789abcdef"
	secondKey   = "fedcba9876543210fedcba9876543210"
)

// brokenModule is valid, and traps when it starts.
const brokenModule = "\x00asm\x01\x00\x00\x00\x01\x08\x02\x60\x00\x01\x7f\x60\x00\x00\x03\x03\x02\x00\x01\x05\x03\x01\x00\x01" +
	"\x07\x28\x03\x06memory\x02\x00\x0dparley_handle\x00\x00\x0b_initialize\x00\x01\x0a\x0a\x02\x04\x00\x41\x00\x0b\x03\x00\x00\x0b"

// templateRig is a host with templates, and an operator who has a connection of their own.
type templateRig struct {
	*reloadRig
	redis *redistest.Server
	admin *admin.Admin
}

func newTemplateRig(t *testing.T, yaml string) *templateRig {
	x := &templateRig{redis: redistest.Start(t), reloadRig: newReloadRig(t)}
	x.connect(x.redis.URL())
	x.reloadRig = x.addHost("a", yaml)
	return x
}

func (x *templateRig) connect(url string) {
	c, err := client.Open(x.t.Context(), client.Options{URL: url})
	x.must(err)
	x.t.Cleanup(func() { _ = c.Close() })
	x.admin = admin.New(c)
}

func (x *templateRig) addHost(name, yaml string) *reloadRig {
	keys := map[string]string{"FIRST": firstKey, "SECOND": secondKey, "WRONG": strings.ToUpper(firstKey), "FIRST_LINE": firstKey + "\n"}
	return newReloadRig(x.t.(*testing.T)).start(yaml, Options{Name: name, Redis: client.Options{URL: x.redis.URL()}, Getenv: func(name string) string { return keys[name] }})
}

func (x *templateRig) tryDeploy(plugin, code string) (api.Rollout, error) {
	return x.admin.DeployPlugin(x.t.Context(), api.DeployRequest{Plugin: plugin, Module: []byte(code), Wait: 5 * time.Minute}, nil)
}

func (x *templateRig) deploy(plugin, code string) api.Rollout {
	x.t.Helper()
	result, err := x.tryDeploy(plugin, code)
	if err != nil || result.Incomplete != "" {
		x.t.Fatalf("deploy %s: %v %s", plugin, err, result.Incomplete)
	}
	return result
}

func (x *templateRig) trySet(plugin string, config, secrets map[string]*string) (api.PluginValues, error) {
	return x.admin.SetPluginValues(x.t.Context(), api.PluginValuesRequest{Plugin: plugin, Config: config, Secrets: secrets, Wait: time.Minute})
}

func (x *templateRig) setSecret(plugin, value string) {
	x.t.Helper()
	if values, err := x.trySet(plugin, nil, map[string]*string{"TOKEN": &value}); err != nil || values.Incomplete != "" {
		x.t.Fatalf("set a secret of %s: %v %s", plugin, err, values.Incomplete)
	}
}

func (x *templateRig) send(queue string, m broker.Outgoing) {
	x.t.Helper()
	_, err := inclient.Store(x.admin.Client()).Send(x.t.Context(), queue, m)
	x.must(err)
}

func (x *templateRig) info(queue string) broker.QueueInfo {
	x.t.Helper()
	q, err := inclient.Store(x.admin.Client()).Queue(x.t.Context(), queue)
	x.must(err)
	return q
}

// run sends a body, and waits until it is committed or dead.
func (x *templateRig) run(plugin, body string) {
	x.t.Helper()
	x.send(plugin, broker.Outgoing{Body: []byte(body)})
	x.awaitDrained(plugin)
}

func (x *templateRig) awaitDrained(plugin string) {
	x.t.Helper()
	redistest.Eventually(x.t, plugin+" to drain", func() bool { return x.isDrained(plugin) })
}

func (x *templateRig) isDrained(plugin string) bool {
	counts := x.info(plugin).Counts
	return counts.Total == counts.DeadLetter
}

func (x *templateRig) list(path string) []broker.Message {
	x.t.Helper()
	messages, err := inclient.Store(x.admin.Client()).Peek(x.t.Context(), path, 0, 100)
	x.must(err)
	return messages
}

func (x *templateRig) lastResult() string {
	x.t.Helper()
	results := x.list("results")
	if len(results) == 0 {
		x.t.Fatal("there is no result")
	}
	return string(results[len(results)-1].Body)
}

func (x *templateRig) names() string {
	x.t.Helper()
	plugins, err := x.admin.Plugins(x.t.Context())
	x.must(err)
	var names []string
	for _, p := range plugins {
		names = append(names, p.Plugin)
	}
	return strings.Join(names, " ")
}

// keysWith returns the keys whose name or content has a text.
func (x *templateRig) keysWith(text string) (found []string) {
	x.t.Helper()
	rdb := x.redis.Client(x.t)
	keys, err := rdb.Keys(x.t.Context(), "*").Result()
	x.must(err)
	for _, key := range keys {
		if strings.Contains(redistest.Dump(x.t, rdb, key), text) {
			found = append(found, key)
		}
	}
	return found
}

func wantError(t testing.TB, err error, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want an error with %q", err, want)
	}
}
