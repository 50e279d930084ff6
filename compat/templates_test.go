//go:build compat

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

const oldKey, newKey = "0123456789abcdef0123456789abcdef", "fedcba9876543210fedcba9876543210"

func tenants(t *testing.T, release *build, hostSettings, keys string) string {
	const yaml = "name: f\nhost: {cache: %q, %s}\nqueues: [{name: out}]\nplugin_templates: [{name: 't-*', capabilities: ['queue:out'], config: {tier: free}, %s}]\n"
	return fmt.Sprintf(yaml, release.codeCache(t), hostSettings, keys)
}

// keyIn returns a source from which the commands of c read text. kind is env or file.
func (c *cli) keyIn(kind, text string) string {
	if kind == "file" {
		return "'file:" + c.file(text) + "'"
	}
	name := fmt.Sprint("KEY_", len(c.env))
	c.env = append(c.env, name+"="+text)
	return "'env:" + name + "'"
}

func (c cli) setSecret(plugin, name, value string) {
	c.t.Helper()
	c.run("plugin set", plugin, "--secret", name+"=file:"+c.file(value))
}

func (c cli) wantValues(plugin, secrets, want string) {
	c.t.Helper()
	c.run("send", plugin, "--body", secrets)
	c.want("receive out --wait 2m", "body", want)
}

// TestTemplatesPluginsOfTheRelease keeps the old command line and its token through an upgrade and a downgrade.
func TestTemplatesPluginsOfTheRelease(t *testing.T) {
	eachOf(t, since(ninth), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		module, address := need(t, release.tenantPlugin), freeAddress(t)
		config := tenants(t, release, fmt.Sprintf("api: {listen: %q}", address), "secret_key: "+old.keyIn("file", oldKey))
		stop := old.serve(config)
		pipeline := old.through(address, "ci --role deploy --plugin t-*")
		pipeline.setSecret("t-a", "TOKEN", "first")
		pipeline.run("plugin set t-a --config tier=gold")
		first := pipeline.run("plugin deploy t-a --wait 2m --note one --file", module).get("sha256")
		second := pipeline.run("plugin deploy t-a --wait 2m --note two --file", withAnotherDigest(t, module, 'x')).get("sha256")
		pipeline.setSecret("t-without-version", "TOKEN", "early")
		stop()
		old.run("send t-a --body TOKEN")

		for _, line := range []string{"plugin history t-a", "plugin set t-a", "plugin set t-without-version", "peek t-a"} {
			now.wantAllOf(old, line)
		}
		stop = now.serve(config)
		now.want("receive out --wait 2m", "body", "gold first")
		now.want("plugin history t-a", "sha256", second+" "+first)
		pipeline.want("plugin rollback t-a --wait 2m", "sha256", first)
		pipeline.run("plugin deploy t-without-version --wait 2m --file", module)
		now.wantValues("t-without-version", "TOKEN", "free early")
		pipeline.run("plugin list")
		old.through(address, "ops --role manage").run("plugin delete t-without-version --yes")
		pipeline.setSecret("t-a", "TOKEN", "second")
		now.setSecret("t-b", "TOKEN", "third")
		now.run("plugin deploy t-b --wait 2m --file", module)
		now.run("audit")
		stop()

		defer old.serve(config)()
		old.wantValues("t-a", "TOKEN", "gold second")
		old.wantValues("t-b", "TOKEN", "free third")
		old.run("audit")
	})
}

// TestTemplatesPluginsThroughARoll deploys and sends at each stage of an upgrade and a downgrade.
func TestTemplatesPluginsThroughARoll(t *testing.T) {
	eachOf(t, since(ninth), func(t *testing.T, release *build) {
		const batch = 100
		old, now := pair(t, release)
		config, sent := tenants(t, release, "lease: 1m", ""), 0
		deploy := func(plugin string, version byte) {
			now.run("plugin deploy --wait 2m --file", withAnotherDigest(t, need(t, release.tenantPlugin), version), plugin)
		}
		send := func() {
			old.run(fmt.Sprintf("send t-a --count %d --body none", batch))
			now.run(fmt.Sprintf("send t-b --count %d --body none", batch))
			sent += 2 * batch
		}
		wantPayloads := func(stage string, want int) {
			t.Helper()
			if found := old.server.Client(t).Keys(t.Context(), "{"+old.namespace+"/=*").Val(); len(found) != want {
				t.Errorf("%s: the payloads are %v, want %d", stage, found, want)
			}
		}
		stopOld := old.serve(config)
		old.run("plugin deploy t-a --wait 2m --file", need(t, release.tenantPlugin))
		deploy("t-b", 'b')
		send()
		stopNew := now.serve(config)
		send()
		deploy("t-b", 'c')
		wantPayloads("beside the old host", 0)
		send()
		stopOld()
		send()
		deploy("t-b", 'd')
		wantPayloads("after the upgrade", 1)
		send()

		check(t, os.Remove(filepath.Join(release.codeCache(t), "modules", now.run("plugin history t-b").get("sha256")[:64]+".wasm")))
		defer old.serve(config)()
		send()
		stopNew()
		now.await("queue show t-a", "counts.total", "0")
		send()
		eventually(t, "the old host to miss the module", func() bool { return strings.Contains(fmt.Sprint(old.run("plugin list")), "deploy it again") })
		deploy("t-b", 'd')
		wantPayloads("after deploying it again", 0)
		for _, plugin := range []string{"t-a", "t-b"} {
			now.await("queue show "+plugin, "counts.total", "0")
		}
		now.want("queue show out", "counts.ready", strconv.Itoa(sent))
		old.run("audit")
	})
}

// Release 0.9 derived another key from a variable with a final newline.
func TestSecretsOfTheReleaseOpenUnderEachSpellingOfTheirKey(t *testing.T) {
	eachOf(t, since(ninth), func(t *testing.T, release *build) {
		old, _ := pair(t, release)
		spellings := []string{old.keyIn("env", oldKey), old.keyIn("env", oldKey+"\n"), old.keyIn("env", oldKey+"\r\n"), old.keyIn("file", oldKey+"\n")}
		rotated := old.keyIn("file", newKey)
		now := old.as(current)
		for i, key := range spellings {
			stop := old.serve(tenants(t, release, "", "secret_key: "+key))
			old.setSecret("t-a", fmt.Sprint("S", i), fmt.Sprint("value", i))
			stop()
		}
		now.run("plugin deploy t-a --file", need(t, release.tenantPlugin))
		wantAllOpen := func(keys string) {
			t.Helper()
			defer now.serve(tenants(t, release, "", keys))()
			now.wantValues("t-a", "S0,S1,S2,S3", "free value0 value1 value2 value3")
			now.run("doctor")
		}
		for _, key := range spellings {
			wantAllOpen("secret_key: " + key)
		}
		final := "secret_key: " + rotated
		now.wantFailure("4 stored secrets of 1 plugin (t-a)", "apply --dry-run --check-plugins -f", now.file(tenants(t, release, "", final)))
		stop := now.serve(tenants(t, release, "", final+", previous_secret_key: "+spellings[0]))
		now.awaitOpens(tenants(t, release, "", final))
		stop()
		wantAllOpen(final)
	})
}

// awaitOpens waits until the keys of a config file open every stored secret.
func (c cli) awaitOpens(config string) {
	c.t.Helper()
	eventually(c.t, "the secrets to get the new key", func() bool { return c.command("apply --dry-run --check-plugins -f", c.file(config)).Run() == nil })
}

func TestARotationBesideTheReleaseUsesItsSpellingOfTheKey(t *testing.T) {
	eachOf(t, since(ninth), func(t *testing.T, release *build) {
		old, _ := pair(t, release)
		previous, variable, file := old.keyIn("file", oldKey), old.keyIn("env", newKey+"\n"), old.keyIn("file", newKey+"\n")
		now := old.as(current)
		stop := old.serve(tenants(t, release, "", "secret_key: "+previous))
		old.setSecret("t-a", "BEFORE", "before")
		stop()
		// A host with only the previous key keeps the old host from doing the rotation alone at its start.
		stopLagging := now.serve(tenants(t, release, "", "secret_key: "+previous))
		stopOld := old.serve(tenants(t, release, "", "secret_key: "+variable+", previous_secret_key: "+previous))
		stopLagging()
		stop = now.serve(tenants(t, release, "", "secret_key: "+file+", previous_secret_key: "+previous))
		now.awaitOpens(tenants(t, release, "", "secret_key: "+file))
		old.setSecret("t-a", "OLD", "old")
		now.setSecret("t-a", "NEW", "new")
		stop()
		stopOld()

		defer old.serve(tenants(t, release, "", "secret_key: "+variable))()
		old.run("plugin deploy t-a --wait 2m --file", need(t, release.tenantPlugin))
		old.wantValues("t-a", "BEFORE,OLD,NEW", "free before old new")
	})
}
