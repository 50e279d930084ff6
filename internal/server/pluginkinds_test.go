package server

import (
	"bytes"
	"cmp"
	"crypto/ed25519"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/admin"
	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/config"
	"parley/internal/hidden/inadmin"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// kindRig has the plugin t-a on the queue t-a, from an entry of the config file or from a template.
type kindRig struct {
	*templateRig
	isTemplate bool
	feature    *pluginFeature
	service    *httptest.Server
	status     atomic.Int64 // with which service answers
}

// pluginFeature is something that must work alike for both kinds of plugin.
type pluginFeature struct {
	name       string
	entry      string // keys of the plugin's entry; URL is that of the rig's service
	host, rest string // keys of the section host, and of the file
	ofTemplate string // keys that only a template has
	isGo       bool   // it runs testdata/tenant
	check      func(x *kindRig)
}

func (x *kindRig) yaml(entry string) string {
	plugin := `queues: [{name: results}, {name: t-a, max_delivery_count: 1}], plugins: [{name: t-a, queue: t-a, %s}]`
	if x.isTemplate {
		plugin = `queues: [{name: results}], plugin_templates: [{name: "t-*", queue: {max_delivery_count: 1}, ` + x.feature.ofTemplate + `%s}]`
	}
	return fmt.Sprintf("{name: f, host: {cache: CACHE, %s}, "+plugin+", %s}", x.feature.host, strings.ReplaceAll(entry, "URL", x.service.URL), x.feature.rest)
}

func (x *kindRig) require(isTrue bool, got any) {
	x.t.Helper()
	if !isTrue {
		x.t.Fatalf("got %+v", got)
	}
}

func (x *kindRig) request(code string, req api.DeployRequest) api.Rollout {
	x.t.Helper()
	req.Plugin, req.Module, req.Wait, req.Allow = "t-a", []byte(code), time.Minute, true
	result, err := x.admin.DeployPlugin(x.t.Context(), req, nil)
	x.must(err)
	return result
}

func (x *kindRig) awaitCommit() {
	x.t.Helper()
	redistest.Eventually(x.t, "a commit", func() bool { return x.monitor("t-a").Settled[model.Committed] > 0 })
}

func (x *kindRig) tryAndPromote(req api.DeployRequest, hasCounted func(api.Trial) bool) {
	x.require(x.request(module("2"), req).Incomplete == "", "an incomplete trial")
	redistest.Eventually(x.t, "the trial to count", func() bool {
		x.run("t-a", "")
		trial, _ := x.admin.PluginTrial(x.t.Context(), "t-a")
		return hasCounted(trial)
	})
	result, err := x.admin.PromotePlugin(x.t.Context(), api.PromoteRequest{Plugin: "t-a", Wait: time.Minute}, nil)
	x.require(err == nil && result.Incomplete == "" && x.history("t-a") == "runs kept", err)
}

var signingKey = ed25519.NewKeyFromSeed([]byte(firstKey))

var pluginFeatures = []pluginFeature{{
	name: "signatures", host: "require_signature: on, trusted_keys: [key.pub]",
	check: func(x *kindRig) {
		result := x.request(module("2"), api.DeployRequest{})
		x.require(strings.Contains(result.Incomplete, "parley plugin sign") && strings.HasSuffix(x.history("t-a"), "runs"), result)
		x.require(!strings.Contains(result.Incomplete, "plugin set"), result)
	},
}, {
	name: "canary",
	check: func(x *kindRig) {
		x.tryAndPromote(api.DeployRequest{Canary: 0.9}, func(t api.Trial) bool { return t.Units > 0 })
	},
}, {
	name: "shadow",
	check: func(x *kindRig) {
		x.tryAndPromote(api.DeployRequest{Shadow: true}, func(t api.Trial) bool { return t.Compared > 0 })
	},
}, {
	name: "rollback",
	check: func(x *kindRig) {
		x.request(module("2"), api.DeployRequest{})
		_, err := x.admin.RollBackPlugin(x.t.Context(), api.RollbackRequest{Plugin: "t-a", Wait: time.Minute}, nil)
		x.must(err)
		x.run("t-a", "")
		x.require(x.monitor("t-a").Digest == sha256Of(module("1")) && x.history("t-a") == "kept runs", x.history("t-a"))
	},
}, {
	name: "webhooks", host: `api: {listen: "127.0.0.1:0"}`, rest: `webhooks: [{name: h, provider: hmac, queue: t-a, secret: "env:FIRST"}]`,
	check: func(x *kindRig) {
		x.require(deliverSigned(x.t.(*testing.T), x.Server, firstKey) == http.StatusCreated, "another status")
		x.awaitCommit()
	},
}, {
	name: "a plugin's own webhook", host: `api: {listen: "127.0.0.1:0"}`,
	ofTemplate: `secret_key: "env:FIRST", webhooks: [{name: h, provider: hmac, secret: TOKEN}], `,
	check: func(x *kindRig) {
		if !x.isTemplate { // it has those of the file
			x.awaitAnswer(http.StatusNotFound, "t-a", "secret")
			return
		}
		x.setSecret("t-a", "secret")
		x.awaitAnswer(http.StatusCreated, "t-a", "secret")
		x.awaitCommit()
	},
}, {
	name: "plans", entry: "max_queue_readers: 3", ofTemplate: "plans: {pro: {max_queue_readers: 5}}, ",
	check: func(x *kindRig) {
		err := x.trySetPlan(api.Principal{Role: api.RoleManage}, "t-a", "pro")
		if !x.isTemplate {
			wantError(x.t, err, "not the name of a template's plugin")
			return
		}
		x.run("t-a", "")
		x.require(err == nil && x.monitor("t-a").MaxReaders == 5, err)
	},
}, {
	name: "test runs",
	check: func(x *kindRig) {
		x.require(x.request(module("2"), api.DeployRequest{Stage: true}).Incomplete == "", "an incomplete trial")
		got := x.try(withBody(""))
		x.require(got.Digest == sha256Of(module("2")) && got.Outcome == "committed" && x.monitor("t-a").Units == 0, got)
	},
}, {
	name: "test runs and signatures", host: "require_signature: on, trusted_keys: [key.pub]",
	check: func(x *kindRig) {
		x.require(x.try(withBody("")).Outcome == "committed", "no commit")
		store := inclient.Store(x.admin.Client())
		digest, err := store.StoreModule(x.t.Context(), []byte(module("unsigned")))
		x.must(err)
		was, err := store.Deployment(x.t.Context(), "t-a")
		x.must(err)
		to := was
		to.History = append(slices.Clone(was.History), model.DeployedVersion{Digest: digest})
		_, err = store.ChangeDeployment(x.t.Context(), was, to)
		x.must(err)
		_, err = inadmin.Of(x.tester()).TryPlugin(x.t.Context(), api.TryRequest{Plugin: "t-a", Version: digest})
		wantError(x.t, err, "parley plugin sign")
	},
}, {
	name: "usage", isGo: true, host: "outbound: {allow_networks: [127.0.0.0/8]}", entry: `capabilities: ["http:URL"]`,
	check: func(x *kindRig) {
		x.run("t-a", "fetch "+x.service.URL)
		x.run("t-a", "nonsense")
		x.awaitUsage("t-a", func(u api.PluginUsage) bool {
			return u.Attempts == 2 && u.Failed == 1 && u.Messages == 1 && u.HTTPCalls == 1 && u.Fuel > 0
		})
	},
}, {
	name: "schedules",
	check: func(x *kindRig) {
		_, _, err := x.admin.SetSchedule(x.t.Context(), broker.RuntimeSchedule{Name: "s", Cron: "0 0 1 1 *", Queue: "t-a"})
		x.must(err)
		_, err = x.admin.RunSchedule(x.t.Context(), "s")
		x.must(err)
		x.awaitCommit()
	},
}, {
	name: "replay", isGo: true,
	check: func(x *kindRig) {
		x.run("t-a", "nonsense")
		req := api.ReplayRequest{Path: "t-a", SequenceNumber: x.list("t-a/$DeadLetterQueue")[0].SequenceNumber, Plugin: "t-a"}
		replayed, err := inadmin.Of(x.admin).ReplayWith(x.t.Context(), req, inadmin.ReplayOptions{CacheDir: x.opt.Config.Host.Cache})
		x.require(err == nil && strings.Contains(fmt.Sprint(replayed), "unknown verb"), fmt.Sprint(replayed, err))
	},
}, {
	name: "memory",
	check: func(x *kindRig) {
		usage, err := x.admin.MemoryUsage(x.t.Context())
		isOwn := func(q api.QueueMemory) bool { return q.Queue == "t-a" && q.ModuleBytes == int64(len(module("1"))) }
		x.require(err == nil && slices.ContainsFunc(usage.Queues, isOwn), usage)
	},
}, {
	name: "logs and values", isGo: true, entry: `capabilities: ["queue:results"], config: {tier: free, region: eu}, secrets: {TOKEN: "env:FIRST"}`,
	check: func(x *kindRig) {
		x.run("t-a", "values")
		x.require(x.lastResult() == "free eu 32", x.lastResult())
		redistest.Eventually(x.t, "its log line", func() (found bool) {
			_ = x.admin.PluginLogs(x.t.Context(), api.PluginLogsRequest{Plugin: "t-a"}, func(line api.PluginLogLine) bool {
				found = line.Text == "my token is ***"
				return !found
			})
			return found
		})
	},
}, {
	name: "breakers", isGo: true, host: "outbound: {allow_networks: [127.0.0.0/8]}",
	entry: `capabilities: ["http:URL"], on_unavailable: postpone, unavailable_statuses: [418], max_postponement: 1h`,
	check: func(x *kindRig) {
		x.status.Store(http.StatusTeapot)
		for range 10 {
			x.send("t-a", broker.Outgoing{Body: []byte("call " + x.service.URL)})
		}
		redistest.Eventually(x.t, "the breaker to open", func() bool { return x.hasLogged("circuit breaker opened") })
		x.must(x.Reload(x.t.Context()))
		x.require(x.hasLogged("circuit breaker closed"), "an open breaker")
	},
}, {
	name: "reload", entry: "max_queue_readers: 3, limits: {time: 7s}",
	check: func(x *kindRig) {
		x.must(x.reloadWith(x.yaml("max_queue_readers: 5, limits: {time: 9s}")))
		x.require(x.hasLogged("the config file was reloaded"), "no log line")
		redistest.Eventually(x.t, "the new limits", func() bool {
			x.run("t-a", "")
			m := x.monitor("t-a")
			return m.MaxReaders == 5 && m.Limits.Time == 9*time.Second
		})
	},
}, {
	name: "export",
	check: func(x *kindRig) {
		x.run("t-a", "")
		x.stop()
		x.send("t-a", broker.Outgoing{})
		var file bytes.Buffer
		_, err := x.admin.Export(x.t.Context(), &file, nil)
		x.must(err)
		x.redis = redistest.Start(x.t)
		_, err = admin.Import(x.t.Context(), client.Options{URL: x.redis.URL()}, bytes.NewReader(file.Bytes()), admin.ImportOptions{})
		x.must(err)
		x.connect(x.redis.URL())
		x.reloadRig = x.addHost("b", x.yaml(""))
		x.awaitCommit()
		x.awaitUsage("t-a", func(u api.PluginUsage) bool { return u.Messages == 2 })
	},
}}

const (
	copiedByDescribe = "package deploy gives both kinds the whole entry, and reads this key in one place"
	onlyOfTemplates  = "it bounds or protects what only a template has, and the tests of templates have it"
)

// keysWithoutAFeature says why no row of pluginFeatures has a key of a plugin's entry.
var keysWithoutAFeature = map[string]string{
	"name": "every row has it", "queue": "every row has it", "source": "a template rejects it", "push": "a template rejects it",
	"top": copiedByDescribe, "batch_wait": copiedByDescribe, "instances": copiedByDescribe, "max_invocations": copiedByDescribe, "max_unanswered": copiedByDescribe,
	"args": copiedByDescribe, "env": copiedByDescribe, "trace_paths": copiedByDescribe,
	"service_name": "TestTheSpansOfATemplatesPluginHaveItsWaitAndNoSecret has an exporter for it",

	"max_plugins": onlyOfTemplates, "module_bytes": onlyOfTemplates, "previous_secret_key": onlyOfTemplates, "may_reach_plugins": onlyOfTemplates,
}

func TestEveryKeyOfAPluginHasAFeatureOrAReason(t *testing.T) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[config.PluginTemplate]()) {
		key := field.Tag.Get("yaml")
		hasRow := slices.ContainsFunc(pluginFeatures, func(f pluginFeature) bool { return strings.Contains(" "+f.ofTemplate+f.entry, " "+key+": ") })
		if key != "" && hasRow == (keysWithoutAFeature[key] != "") {
			t.Errorf("%s needs either a row of pluginFeatures, or a reason", key)
		}
	}
}

func TestEachFeatureWorksForBothKindsOfPlugin(t *testing.T) {
	t.Parallel()
	tier.Slow(t)
	public, _ := x509.MarshalPKIXPublicKey(signingKey.Public())
	for _, feature := range pluginFeatures {
		for _, kind := range []string{"file", "template"} {
			t.Run(feature.name+"/"+kind, func(t *testing.T) {
				t.Parallel()
				x := &kindRig{templateRig: &templateRig{redis: redistest.Start(t), reloadRig: newReloadRig(t)}, isTemplate: kind == "template", feature: &feature}
				x.service = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(cmp.Or(int(x.status.Load()), 200)) }))
				t.Cleanup(x.service.Close)
				x.write("key.pub", string(pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: public})))
				x.connect(x.redis.URL())
				x.start(x.yaml(feature.entry), Options{Redis: client.Options{URL: x.redis.URL()}, Getenv: func(name string) string { return map[string]string{"FIRST": firstKey}[name] }})
				code := module("1")
				if feature.isGo {
					code = tenantModule(t)
				}
				signatures := []broker.ModuleSignature{{Signature: ed25519.Sign(signingKey, []byte(code))}}
				result := x.request(code, api.DeployRequest{Signatures: signatures})
				x.require(result.Incomplete == "", result)
				feature.check(x)
			})
		}
	}
}
