//go:build sdks && unix

package pluginbuild

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

// project is a plugin in the folder p, and what lies beside it.
type project struct {
	*testing.T
	root string
	last []byte
}

func newProject(t *testing.T, files map[string]string) *project {
	p := &project{T: t, root: folder(t, files)}
	t.Cleanup(func() { _ = os.RemoveAll(p.cache()) })
	return p
}

func (p *project) dir() string { return filepath.Join(p.root, "p") }

func (p *project) cache() string {
	cache, release := holdCache(context.Background(), p.dir())
	release()
	return cache
}

func (p *project) build() []byte {
	p.Helper()
	code, err := Compile(p.Context(), p.dir())
	if err != nil {
		p.Fatal(err)
	}
	return code
}

// replace edits a file, or creates it if old is empty. With keepTime, only its content shows the change.
func (p *project) replace(name, old, new string, keepTime bool) {
	p.Helper()
	path := filepath.Join(p.root, name)
	text, _ := os.ReadFile(path)
	before, _ := os.Stat(path)
	if !strings.Contains(string(text), old) || os.MkdirAll(filepath.Dir(path), 0o700) != nil {
		p.Fatalf("%s cannot have %q replaced", name, old)
	}
	write(p.T, path, strings.Replace(string(text), old, new, 1))
	if keepTime {
		if err := os.Chtimes(path, time.Time{}, before.ModTime()); err != nil {
			p.Fatal(err)
		}
	}
}

// wantChange checks that the next build differs from the last, and is what a build without a cache gives.
func (p *project) wantChange(input string) {
	p.Helper()
	cached := p.build()
	if err := os.RemoveAll(p.cache()); err != nil {
		p.Fatal(err)
	}
	p.settle()
	if clean := p.build(); !bytes.Equal(cached, clean) || bytes.Equal(cached, p.last) {
		p.Errorf("%s: the same as a clean build: %t; the same as before: %t", input, bytes.Equal(cached, clean), bytes.Equal(cached, p.last))
	}
	p.last = cached
}

// settle waits until a TypeScript build trusts the timestamps of the files.
func (p *project) settle() {
	if Language(p.dir()) == "typescript" {
		<-time.After(timestampMargin)
	}
}

const timestampMargin = 200 * time.Millisecond // twice that of lastbuild.mjs

// keptFiles returns when each file of the cache that matches a pattern was written.
func (p *project) keptFiles(pattern string) (times string) {
	p.Helper()
	eachFile(p.cache(), nil, func(path string, info fs.FileInfo) {
		if matches, _ := filepath.Match(pattern, info.Name()); matches {
			times += info.ModTime().String()
		}
	})
	if times == "" {
		p.Fatalf("the cache has no %s", pattern)
	}
	return times
}

// wantReuse checks that an edit leaves the kept files alone.
func (p *project) wantReuse(pattern, file, old, new string) {
	p.Helper()
	before := p.keptFiles(pattern)
	p.replace(file, old, new, false)
	// The kernel's clock for files is coarse. An edit right after a build could look older than its end, and then nothing is reused.
	if err := os.Chtimes(filepath.Join(p.root, file), time.Time{}, time.Now()); err != nil {
		p.Fatal(err)
	}
	if p.build(); p.keptFiles(pattern) != before {
		p.Errorf("an edit of %s has rebuilt %s", file, pattern)
	}
	p.wantChange(file)
}

func typeScriptProject(t *testing.T) *project {
	return newProject(t, map[string]string{
		"p/package.json": `{"parley": {"builds": {}}}`,
		"p/handler.ts": `import { word } from "./lib"; import text from "./text.txt"; import { kind } from "twin"; import { aliased } from "alias";
			import * as optional from "optional"; export default () => console.log("own-1", word, text, kind, aliased, optional, ` + "`\n// not/a/file.js\n`)",
		"p/lib/index.ts":  `export const word = "lib-1"; export function named() {}`,
		"p/text.txt":      "text-1",
		"p/tsconfig.json": `{"compilerOptions": {"paths": {"alias": ["./a.ts"]}}}`,
		"p/a.ts":          `export const aliased = "a"`, "p/b.ts": `export const aliased = "b"`,

		"node_modules/twin/package.json": `{"exports": {"node": "./node.js", "default": "./web.js"}}`,
		"node_modules/twin/node.js":      `export const kind = "node-1", ofNode = 1;`,
		"node_modules/twin/other.js":     `export const kind = "other", ofNode = 1;`,
		"node_modules/twin/web.js":       `export const kind = "web", ofWeb = 1;`,
		"node_modules/optional/index.js": `import net from "node:net"; export const load = () => [net, require("absent")];`,
	})
}

func TestEachInputChangesATypeScriptModule(t *testing.T) {
	t.Parallel()
	p := typeScriptProject(t)
	p.settle()
	p.last = p.build()
	p.wantReuse("packages-*", "p/handler.ts", "own-1", "own-22")
	p.wantReuse("packages-*", "p/handler.ts", "// not/a/file.js", "text")
	p.wantReuse("packages-*", "p/text.txt", "text-1", "text-2")
	for _, c := range []struct{ input, file, old, new string }{
		{"a package's file", "node_modules/twin/node.js", "node-1", "node-2"},
		{"a package's exports", "node_modules/twin/package.json", "./node.js", "./other.js"},
		{"a newly installed optional package", "node_modules/absent/index.js", "", `module.exports = "found"`},
		{"a file that hides another", "p/lib.ts", "", `export const word = "nearer"`},
		{"tsconfig.json", "p/tsconfig.json", "./a.ts", "./b.ts"},
		{"a new import", "p/lib.ts", `"nearer"`, `require("node:path").sep`},
		{"builds", "p/package.json", "{}", `{"twin": "browser"}`},
		{"builds again", "p/package.json", `{"twin": "browser"}`, "{}"},
	} {
		p.replace(c.file, c.old, c.new, c.old != "" && strings.HasPrefix(c.file, "node_modules"))
		p.wantChange(c.input)
	}
	p.replace("p/handler.ts", "{ kind }", "{ ofWeb as kind }", false)
	if _, err := Compile(t.Context(), p.dir()); err == nil || !strings.Contains(err.Error(), "only the browser build of twin has") {
		t.Errorf("an import of a name that the kept build lacks: %v", err)
	}
}

// A lock file takes effect through npm ci, which gives every file the same modification time.
func TestALockFileAndTheSDKChangeATypeScriptModule(t *testing.T) {
	t.Parallel()
	p := newProject(t, map[string]string{
		"p/handler.ts": `import word from "locked"; export default () => console.log(word)`, "p/package.json": "{}",
		"1/package/package.json": `{"name": "locked", "version": "1.0.0"}`, "1/package/index.js": `module.exports = "one"`,
		"2/package/package.json": `{"name": "locked", "version": "2.0.0"}`, "2/package/index.js": `module.exports = "two"`,
	})
	run := func(program string, args ...string) {
		t.Helper()
		if err := (tool{program: program, dir: p.dir(), errors: complaintsNPM}).run(t.Context(), args...); err != nil {
			t.Fatal(err)
		}
	}
	for _, version := range []string{"1", "2"} {
		run("tar", "-czf", "../"+version+".tgz", "--mtime=@0", "-C", "../"+version, "package")
		run("npm", "install", "--offline", "--no-audit", "../"+version+".tgz")
		p.wantChange("version " + version)
	}

	toolchain, err := installToolchain(t.Context(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	otherSDK, out := filepath.Join(p.root, "sdk"), filepath.Join(p.root, "out.wasm")
	run("cp", "-r", toolchain, otherSDK)
	run("ln", "-s", filepath.Join(toolchain, "..", "node_modules"), otherSDK)
	p.replace("sdk/sdk/typescript/build/sources.mjs", "Buffer.from(text))", "Buffer.from(text), { level: 0 })", false)
	run("node", filepath.Join(otherSDK, "sdk/typescript/build/build.mjs"), p.dir(), "handler.ts", out, p.cache())
	if code, _ := os.ReadFile(out); !bytes.Contains(code, []byte(`module.exports = "two"`)) {
		t.Error("another SDK has used the compressed sources of this one")
	}
}

func rustProject(t *testing.T) *project {
	files := map[string]string{
		"p/Cargo.toml": "[package]\nname = \"p\"\nversion = \"0.1.0\"\nedition = \"2021\"\n[lib]\ncrate-type = [\"cdylib\"]\n" +
			"[dependencies]\nvendored = \"1\"\nnear = { path = \"../near\" }\n[profile.release]\nstrip = true\n",
		"p/Cargo.lock": "version = 3\n[[package]]\nname = \"p\"\nversion = \"0.1.0\"\ndependencies = [\"vendored\"]\n" +
			"[[package]]\nname = \"vendored\"\nversion = \"1.0.1\"\nsource = \"registry+https://github.com/rust-lang/crates.io-index\"\n",
		"p/.cargo/config.toml": "[source.crates-io]\nreplace-with = \"local\"\n[source.local]\ndirectory = \"../vendor\"\n",
		"p/src/lib.rs":         "mod parley; #[no_mangle] extern \"C\" fn sum() -> i32 { 1000 + parley::N + near::N + vendored::N }",
		"p/src/parley.rs":      "pub const N: i32 = 100;",
		"near/Cargo.toml":      "[package]\nname = \"near\"\nversion = \"0.1.0\"\n", "near/src/lib.rs": "pub const N: i32 = 10;",
	}
	for _, patch := range []string{"1", "2"} {
		files["vendor/"+patch+"/Cargo.toml"] = "[package]\nname = \"vendored\"\nversion = \"1.0." + patch + "\"\n"
		files["vendor/"+patch+"/src/lib.rs"] = "pub const N: i32 = " + patch + ";"
		files["vendor/"+patch+"/.cargo-checksum.json"] = `{"files": {}}`
	}
	return newProject(t, files)
}

func TestEachInputChangesARustModule(t *testing.T) {
	t.Parallel()
	p := rustProject(t)
	p.last = p.build()
	p.wantReuse("libvendored-*.rlib", "p/src/lib.rs", "1000", "2000")
	for _, c := range []struct {
		input, file, old, new string
		keepTime              bool
	}{
		{"the SDK", "p/src/parley.rs", "100", "200", false},
		{"a file with its old time", "near/src/lib.rs", "10", "20", true},
		{"the lock file", "p/Cargo.lock", "1.0.1", "1.0.2", false},
		{"a vendored crate", "vendor/2/src/lib.rs", "= 2", "= 3", false},
		{"the library's name", "p/Cargo.toml", "[lib]", "[lib]\nname = \"q\"\npath = \"src/parley.rs\"", false},
	} {
		p.replace(c.file, c.old, c.new, c.keepTime)
		p.wantChange(c.input)
	}
}

// cargo is told of none of these files.
func TestAFileThatOnlyAMacroOrABuildScriptReadsChangesARustModule(t *testing.T) {
	t.Parallel()
	const script = `fn main() {
		println!("cargo:rerun-if-changed=build.rs");
		println!("cargo:rustc-env=WORD={}", std::fs::read_to_string("FILE").unwrap());
	}`
	p := newProject(t, map[string]string{
		"p/Cargo.toml": "[package]\nname = \"p\"\nversion = \"0.1.0\"\n[lib]\ncrate-type = [\"cdylib\"]\n" +
			"[dependencies]\nread = { path = \"../read\" }\nnear = { path = \"../near\" }\n",
		"p/src/lib.rs": `extern crate read; extern crate near;
			#[no_mangle] pub extern "C" fn n() -> usize { read::number!() + near::WORD.len() + env!("WORD").len() }`,
		"p/build.rs":      strings.Replace(script, "FILE", ".hidden", 1),
		"near/Cargo.toml": "[package]\nname = \"near\"\nversion = \"0.1.0\"\n",
		"near/build.rs":   strings.Replace(script, "FILE", "../near.txt", 1),
		"near/src/lib.rs": `pub const WORD: &str = env!("WORD");`,
		"read/Cargo.toml": "[package]\nname = \"read\"\nversion = \"0.1.0\"\n[lib]\nproc-macro = true\n",
		"read/build.rs":   strings.Replace(script, "FILE", "../read.txt", 1),
		"read/src/lib.rs": `extern crate proc_macro; use proc_macro::TokenStream;
			#[proc_macro] pub fn number(_: TokenStream) -> TokenStream {
				(std::fs::read_to_string("../macro.txt").unwrap() + env!("WORD")).parse().unwrap()
			}`,
		"p/.hidden": "1", "near.txt": "1", "read.txt": "1", "macro.txt": "1",
	})
	p.last = p.build()
	for _, file := range []string{"p/.hidden", "near.txt", "read.txt", "macro.txt"} {
		p.replace(file, "1", "22", true)
		p.wantChange(file)
	}
}

// Each edit keeps the file's size and time.
func TestEachInputChangesAModuleOfTheOtherLanguages(t *testing.T) {
	for language, files := range map[string]map[string]string{
		"C": {
			"p/main.c": "#include \"own.h\"\n#include \"../far.h\"\nint b(void); __attribute__((export_name(\"n\"))) int n(void) { return 111 + OWN + FAR + b(); }",
			"p/b.c":    "int b(void) { return 111; }", "p/own.h": "#define OWN 111", "far.h": "#define FAR 111",
		},
		"Zig": {
			"p/main.zig": `export fn n() i32 { return 111 + @import("b.zig").n + @as(i32, @embedFile("text")[0]); }`,
			"p/b.zig":    "pub const n = 111;", "p/text": "111",
		},
		"AssemblyScript": {
			"p/index.ts":      `import { far } from "../far"; export function n(): i32 { return 111 + far; }`,
			"p/asconfig.json": `{"entries": ["index.ts"], "options": {"initialMemory": 111}}`, "far.ts": "export const far = 111;",
		},
	} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			p := newProject(t, files)
			p.last = p.build()
			for file := range files {
				p.replace(file, "111", "222", true)
				p.wantChange(file)
			}
		})
	}
}

// The cache is Go's own. A clean build starts from a copy of one that has only the standard library.
func TestEachInputChangesAGoModule(t *testing.T) {
	p := newProject(t, map[string]string{
		"p/go.mod":  "module p\ngo 1.24\nrequire far v0.0.0\nreplace far => ../far1\n",
		"p/main.go": "package main\nimport (_ \"embed\"; \"far\")\n//go:embed text\nvar text string\nvar word = \"111\"\nfunc main() { println(text, word, far.Word) }",
		"p/text":    "111", "far1/tagged.go": "//go:build wasip2\n\npackage far\nfunc init() { println() }",
		"far1/go.mod": "module far", "far1/a.go": `package far; const Word = "111"`,
		"far2/go.mod": "module far", "far2/a.go": `package far; const Word = "other"`,
	})
	// Go indexes only files that are some seconds old.
	eachFile(p.root, nil, func(path string, _ fs.FileInfo) { _ = os.Chtimes(path, time.Time{}, time.Now().Add(-time.Hour)) })
	library := t.TempDir()
	t.Setenv("GOCACHE", library)
	if _, err := Compile(t.Context(), folder(t, map[string]string{"main.go": "package main\nimport _ \"embed\"\nfunc main() { println() }"})); err != nil {
		t.Fatal(err)
	}
	buildWith := func(cache string) []byte {
		t.Setenv("GOCACHE", cache)
		return p.build()
	}
	cleanCache := func() string {
		cache := t.TempDir()
		if err := os.CopyFS(cache, os.DirFS(library)); err != nil {
			t.Fatal(err)
		}
		return cache
	}
	kept := cleanCache()
	last := buildWith(kept)
	for _, c := range [][3]string{{"far1/tagged.go", "wasip2", "wasip1"}, {"p/main.go", "111", "222"}, {"p/text", "111", "222"}, {"far1/a.go", "111", "222"}, {"p/go.mod", "far1", "far2"}} {
		p.replace(c[0], c[1], c[2], true)
		cached := buildWith(kept)
		if bytes.Equal(cached, last) || !bytes.Equal(cached, buildWith(cleanCache())) {
			t.Errorf("%s: the module is the same as before, or not that of a clean build", c[0])
		}
		last = cached
	}
}

// A package looks for each of these, and does without until it is there.
func TestAnOptionalImportThatAppearsChangesATypeScriptModule(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ specifier, existing, added string }{
		{"@scope/late", "@scope/other/index.js", "@scope/late/index.js"},
		{"other/late", "other/index.js", "other/late.js"},
		{"./deep/late", "seeker/deep/other.js", "seeker/deep/late.js"},
	} {
		p := newProject(t, map[string]string{
			"p/handler.ts":                   `import load from "seeker"; export default () => load()`,
			"p/node_modules/seeker/index.js": `module.exports = () => require("` + c.specifier + `")`, "p/node_modules/" + c.existing: "",
		})
		p.settle()
		p.last = p.build()
		p.replace("p/node_modules/"+c.added, "", `module.exports = "found"`, false)
		p.wantChange(c.specifier)
	}
}

func TestAWorkspacesPackageGetsTheBuildOfAnInstalledOne(t *testing.T) {
	t.Parallel()
	p := newProject(t, map[string]string{
		"p/package.json": `{"parley": {"builds": {}}}`, "node_modules/@team/.keep": "",
		"p/handler.ts":      `import { kind } from "@team/twin"; export default () => "own-1" + kind`,
		"twin/package.json": `{"exports": {"browser": "./web.js", "node": "./node.js"}}`,
		"twin/node.js":      `export const kind = "node"`, "twin/web.js": `export const kind = "web"`,
	})
	if err := os.Symlink("../../twin", filepath.Join(p.root, "node_modules/@team/twin")); err != nil {
		t.Fatal(err)
	}
	want := func(file, warning string) {
		t.Helper()
		p.settle()
		code, report, err := CompileAndReport(t.Context(), p.dir())
		if err != nil || !bytes.Contains(code, []byte("twin/"+file)) || !strings.Contains(report.Warning, warning) {
			t.Errorf("want %s and the warning %q, got %q and %v", file, warning, report.Warning, err)
		}
	}
	want("node.js", "")
	p.wantReuse("packages-*", "p/handler.ts", "own-1", "own-2")
	p.replace("p/package.json", "{}", `{"@team/twin": "browser"}`, false)
	want("web.js", "")
	p.replace("twin/node.js", "export", `import "node:net"; export`, false)
	p.replace("p/package.json", "browser", "node", false)
	want("node.js", "packages (@team/twin) import Node modules")
	p.replace("p/package.json", `"@team/twin": "node"`, "", false)
	want("web.js", "@team/twin gets its browser build")
}

func TestABadCacheGivesTheRightModule(t *testing.T) {
	for language, create := range map[string]func(*testing.T) *project{"TypeScript": typeScriptProject, "Rust": rustProject} {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			p := create(t)
			p.settle()
			want, cache := p.build(), p.cache()
			check := func(situation string) {
				if got, err := Compile(t.Context(), p.dir()); err != nil || !bytes.Equal(got, want) {
					t.Errorf("%s: another module, or %v", situation, err)
				}
			}
			eachFile(cache, func(name string) bool { return name == "crates.json" }, func(path string, info fs.FileInfo) { _ = os.Truncate(path, info.Size()/2) })
			check("damaged")
			_ = os.RemoveAll(cache)
			var builds sync.WaitGroup
			for range 2 {
				builds.Go(func() { check("two at once") })
			}
			builds.Wait()
		})
	}
}

func TestDamagedBuildToolsAreNamed(t *testing.T) {
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	p := newProject(t, map[string]string{"p/handler.ts": "export default () => {};"})
	toolchain, err := installToolchain(t.Context(), t.TempDir())
	packages := filepath.Dir(toolchain)
	if err != nil || os.RemoveAll(filepath.Join(packages, "node_modules", "acorn")) != nil {
		t.Fatal(err)
	}
	if _, err := Compile(t.Context(), p.dir()); err == nil || !strings.Contains(err.Error(), "delete "+packages+",") {
		t.Errorf("the error does not name the folder %s: %v", packages, err)
	}
}
