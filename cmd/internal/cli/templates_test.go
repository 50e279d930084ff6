package cli

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"parley/internal/hidden/inclient"
	"parley/internal/plugin/cases"
	"parley/internal/plugin/templates"
	"parley/internal/testkit/redistest"
)

const tenantKey = "0123456789abcdef0123456789abcdef"

// newTemplateHost starts a host whose file has only a template.
func newTemplateHost(t *testing.T) (*remoteHost, *process) { return newTemplateHostWith(t, "") }

func newTemplateHostWith(t *testing.T, keys string) (*remoteHost, *process) {
	port, err := redistest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	d := &deployment{cli: newCLI(t), dir: t.TempDir()}
	const yaml = `{name: f, host: {cache: cache, api: {listen: "127.0.0.1:%d"}}, plugin_templates: [{name: "t-*", secret_key: "file:%s"%s}]}`
	d.yaml = writeFile(t, "f.yaml", fmt.Sprintf(yaml, port, writeFile(t, "key", tenantKey), keys))
	host := d.cli.start("serve", "-f", d.yaml, "--log-level", "debug")
	host.ready()
	token := d.must("token", "create", "ci", "--role", "manage").object(t)["token"].(string)
	return &remoteHost{d, map[string]string{"PARLEY_REMOTE": fmt.Sprint("http://127.0.0.1:", port), "PARLEY_TOKEN": token}}, host
}

// shows runs a command through the host, which must print each of texts, apart from padding.
func (h *remoteHost) shows(args string, texts ...string) string {
	h.t.Helper()
	r := h.remotely(strings.Fields(args)...)
	printed := padding.ReplaceAllString(r.out+r.err, " ")
	for _, text := range append(texts, "") {
		if r.code != 0 || !strings.Contains(printed, text) {
			h.t.Errorf("parley %s: exit %d, want %q in %s", args, r.code, text, printed)
		}
	}
	return printed
}

func TestASecretIsReadInItsOrdinaryFormsAndNeverShown(t *testing.T) {
	t.Parallel()
	h, host := newTemplateHost(t)
	const secret = "hunter22"
	var printed string
	for i, saved := range []string{secret, secret + "\n", "\ufeff" + secret + "\r\n", "\xff\xfeh\x00u\x00n\x00t\x00e\x00r\x002\x002\x00\r\x00\n\x00"} {
		r := h.pipe(saved, "plugin", "set", "t-a", "--secret", fmt.Sprint("PIPED", i))
		printed += r.out + r.err + h.shows(fmt.Sprintf("plugin set t-a --secret FILE%d=file:%s", i, writeFile(t, "secret", saved)))
	}
	printed += h.with("KEY", secret).shows("plugin set t-a --secret VARIABLE=env:KEY")
	d, err := inclient.Store(h.openAdmin().Client()).Deployment(t.Context(), "t-a")
	if err != nil || len(d.Own.Secrets) != 9 {
		t.Fatalf("got %+v, %v after %s", d.Own, err, printed)
	}
	keys, _ := templates.Keyring{}.With(tenantKey)
	for name, sealed := range d.Own.Secrets {
		if value, err := keys.Open("t-a", name, sealed); value != secret {
			t.Errorf("%s is %q, %v", name, value, err)
		}
	}
	for args, want := range map[string]string{
		"--secret KEY=" + secret: "cannot be an argument", "--secret KEY " + secret: "only argument", "--secret " + secret: "standard input is empty",
		"--secret KEY=env:" + secret: "not set", "--secret KEY=file:absent": "cannot be read", "--secret KEY --remove-secret KEY": "twice",
		"--config a": "KEY=VALUE", "--config a=1 --remove-config a": "twice",
	} {
		r := h.remotely(strings.Fields("plugin set t-a " + args)...)
		checkRefusal(t, r, 2, []string{args}, want)
		printed += r.err
	}
	checkRefusal(t, h.pipe(secret, "plugin", "set", "t-a", "--secret", "A", "--secret", "B"), 2, nil, "only one secret")
	printed += h.shows("plugin show t-a -o json", "PIPED3") + h.shows("events -o json", "plugin_configured")
	if log := host.end(); strings.Contains(printed+log.out+log.err, secret) {
		t.Errorf("the secret is in %s %s", printed, log.err)
	}
}

func TestATemplatesPluginLivesAndIsDeletedThroughAHost(t *testing.T) {
	t.Parallel()
	h, _ := newTemplateHost(t)
	h.module("good", moody(t))
	h.module("trap", startTrap())
	if r := h.remotely("plugin", "deploy", "t-a", "--file", filepath.Join(h.dir, "trap.wasm")); r.code != 1 || !strings.Contains(r.err, "was not created") {
		t.Errorf("a rejected first deploy: got %+v", r)
	}
	h.fails(4, "plugin set t-a", "no plugin t-a")
	h.shows("plugin deploy t-a --file " + filepath.Join(h.dir, "good.wasm"))
	h.with("PARLEY_CONFIG", "parley.yaml").shows("plugin set t-b --config a=1=2 --config gone=", "config a=1=2\nconfig gone=\nsecrets none")
	h.shows("plugin set t-b --remove-config gone", "config a=1=2\nsecrets")
	h.shows("plugin show t-b", "config a=1=2", " idle ")
	h.shows("plugin logs t-b")
	h.shows("apply --prune --yes -f " + h.yaml)

	h.with("PARLEY_MAX", "1").shows("plugin list", "t-a t-* ", "t-b t-* ", "idle on 1 host")
	for args, absent := range map[string]string{"--max 1": "t-b", "--after t-a": "t-a", "--search T-B": "t-a"} {
		if printed := h.shows("plugin list "+args, "t-*"); strings.Contains(printed, absent) || strings.Contains(printed, "--after t-a") != (absent == "t-b") {
			t.Errorf("%s: got %s", args, printed)
		}
	}
	h.fails(2, "plugin list --max 0", "at least 1")

	h.fails(2, "plugin delete t-a", "--yes", "queue")
	h.shows("plugin delete t-a --yes", "destroyed 1 version", "destroyed its queue", "destroyed its name in tokens", "remains webhooks")
	h.shows("plugin delete t-b --yes -o json", `"status":"deleted","destroys":["0 versions","1 config value`)
	h.shows("plugin list", "no plugins")
}

func TestADeadLetterIsReplayedWithThePluginsOwnValues(t *testing.T) {
	t.Parallel()
	h, host := newTemplateHost(t)
	h.with("KEY", "yes, it is").shows("plugin set t-a --secret KEY=env:KEY --config tier=gold")
	h.module("needskey", withManifest(t, fixture(t, "testdata/needskey.wasm"), "name: t-a\ncapabilities: ['secret:KEY']"))
	h.shows("plugin deploy t-a --file " + filepath.Join(h.dir, "needskey.wasm"))
	h.shows("queue disable t-a --what receive")
	h.shows("send t-a --body x")
	h.shows("message dead-letter t-a 1 --reason Odd")
	h.shows("deadletter show t-a 1 --as-case --config "+h.yaml, "tier: gold")
	if got := h.must("plugin", "replay", "--deadletter", "t-a", "1", "--config", h.yaml).object(t); got["outcome"] != cases.Committed {
		t.Errorf("got %v", got)
	}
	host.end()
	for template, want := range map[string]string{
		`secret_key: "file:` + writeFile(t, "other", strings.ToUpper(tenantKey)) + `"`: "cannot be decrypted",
		`secret_key: "env:ABSENT"`: "the secret_key of the template",
	} {
		file := writeFile(t, "other.yaml", `plugin_templates: [{name: "t-*", `+template+`}]`)
		if r := h.run("plugin", "replay", "--deadletter", "t-a", "1", "--config", file, "--commit"); r.code == 0 || !strings.Contains(r.err, want) {
			t.Errorf("with %s: got %+v", template, r)
		}
	}
}

func TestBuildLeavesOutATemplatesKey(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "f.yaml", `plugin_templates: [{name: "t-*", secret_key: "file:tenant.key", secrets: {A: "file:a.key"}}]`)
	if r := newCLI(t).run("build", "-f", file, "--out", t.TempDir()); r.code != 0 || strings.Count(r.err, ".key is not copied") != 2 {
		t.Errorf("got %+v", r)
	}
}

func TestACustomerHasAPlanAWebhookATestRunAndUsage(t *testing.T) {
	t.Parallel()
	h, _ := newTemplateHostWith(t, `, plans: {pro: {}}, webhooks: [{name: h, provider: hmac, secret: HOOK}]`)
	h.module("good", moody(t))
	h.shows("plugin set t-a --plan pro", "plan pro", "webhook /hooks/t-a/h (off until the secret HOOK is set)")
	h.shows("plugin list", "t-a t-* pro ")
	h.fails(2, "plugin set t-a --plan pro --remove-plan", "give one")
	h.with("KEY", "hunter22").shows("plugin set t-a --remove-plan --secret HOOK=env:KEY", "plan none\nwebhook /hooks/t-a/h\n")
	h.shows("plugin deploy t-a --file " + filepath.Join(h.dir, "good.wasm"))
	h.shows("plugin try t-a --session s --state k=v --body=", "outcome: committed", "k: v")
	h.shows("events --type api_change", "TryPlugin")
	redistest.Eventually(t, "the usage", func() bool { return strings.Contains(h.shows("plugin usage t-a"), " t-a 1 0 0 ") })
	h.refused(2, []string{"plugin", "try", "t-a", "--body", "x"}, "--remote")
}
