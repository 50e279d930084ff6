//go:build compat

package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

// buildFolder builds a plugin, and deletes its folder so that a host can find the files only in the module.
func (c cli) buildFolder(files map[string]string) (module string) {
	folder, dir := fstest.MapFS{}, filepath.Join(c.t.TempDir(), "plugin")
	for name, text := range files {
		folder[name] = &fstest.MapFile{Data: []byte(text)}
	}
	check(c.t, os.CopyFS(dir, folder))
	c.run("plugin build --out", dir+".wasm", dir)
	check(c.t, os.RemoveAll(dir))
	return dir + ".wasm"
}

func TestAGoModuleReadsTheFilesThatTheReleasePacked(t *testing.T) {
	eachOf(t, since(sixth), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		defer now.serveWorkflows(old.buildFolder(map[string]string{
			"plugin.yaml":    fmt.Sprintf("name: flows\nmodule: %q\nfiles: [texts]\n", need(t, release.workflowPlugin)),
			"texts/farewell": "goodbye",
			"texts/greeting": "hello",
		}))()
		now.want(`job start flows --body {"role":"reader"} --wait 2m`, "result", "hello")
	})
}

func TestTypeScriptModulesOfTheReleaseShareAnEngineButNoFiles(t *testing.T) {
	eachOf(t, since(sixth), func(t *testing.T, release *build) {
		old, now := pair(t, release)
		greetings := map[string]string{"english": "hello", "swedish": "hej"}
		var queues, plugins string
		for name, greeting := range greetings {
			module := old.buildFolder(map[string]string{
				"plugin.yaml":    fmt.Sprintf("name: %s\nfiles: [texts]\n", name),
				"texts/greeting": greeting,
				"handler.ts": fmt.Sprintf(`import { readFileSync } from "node:fs";
export default () => "%s " + readFileSync("texts/greeting", "utf8");`, name),
			})
			queues += fmt.Sprintf("{name: %s, jobs: {}},", name)
			plugins += fmt.Sprintf("{name: %s, queue: %[1]s, source: %q},", name, module)
		}
		cache := filepath.Join(t.TempDir(), "cache")
		defer now.serve(fmt.Sprintf("host: {cache: %q}\nqueues: [%s]\nplugins: [%s]", cache, queues, plugins))()
		for name, greeting := range greetings {
			now.want("job start --body {} --wait 2m "+name, "result", name+" "+greeting)
		}
		machineCode, err := filepath.Glob(filepath.Join(cache, "*/wazero-*/*"))
		if check(t, err); len(machineCode) != 1 {
			t.Errorf("want the machine code of one engine, but the cache has %q", machineCode)
		}
	})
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
