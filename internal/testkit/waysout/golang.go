package waysout

import (
	"archive/zip"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"sync/atomic"
	"testing"
)

const (
	privateModule = "example.com/private"
	privateSource = "package private\n\nconst Text = `" + Marker + "`\n"
	// otherToolchain does not exist. A script on PATH has its name.
	otherToolchain = "go1.999.0"
)

// privateSums is the go.sum for what the proxy of GoEnvironment serves.
const privateSums = `example.com/private v1.0.0 h1:0MQGxWpUibuc5RcSXPZL4aq9h4U9S1WJMBiQCkG+/qE=
example.com/private v1.0.0/go.mod h1:o55OgQNukcHNSOMMTXnezyQmLs+VBEN14RzYRfWJXSc=
example.com/private v1.1.0 h1:h6UZANft7PmMOf1bpiJ+5EWkgqFCxHrba63vI/1csr8=
example.com/private v1.1.0/go.mod h1:o55OgQNukcHNSOMMTXnezyQmLs+VBEN14RzYRfWJXSc=
`

// GoEnvironment returns the variables that Go's ways look for, and a count of the requests to the module proxy that they name. The proxy has a
// private module, and the module cache has its version 1.0.0. No toolchain can be downloaded.
func GoEnvironment(t *testing.T) (variables map[string]string, requests *atomic.Int64) {
	requests = new(atomic.Int64)
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		servePrivateModule(w, path.Base(r.URL.Path))
	}))
	t.Cleanup(proxy.Close)
	own := t.TempDir()
	write(t, own, texts{
		"bin/" + otherToolchain: "#!/bin/sh\ntouch ../ran\necho " + Marker + " >&2\nexit 1\n",
		// The copy is made below temp, so this module lies above that.
		"go.mod": "module example.com/above\n\ngo 1.27\n", "above/above.go": privateSource, "temp/.keep": "",
	})
	variables = texts{
		"GOPROXY": proxy.URL, "GOSUMDB": "off", "GOMODCACHE": filepath.Join(own, "modules"), "GOTOOLCHAIN": "path",
		"PATH": filepath.Join(own, "bin") + string(filepath.ListSeparator) + os.Getenv("PATH"), "TMPDIR": filepath.Join(own, "temp"),
	}
	runGo := func(args ...string) {
		cmd := exec.Command("go", args...)
		cmd.Dir, cmd.Env = own, os.Environ()
		for name, value := range variables {
			cmd.Env = append(cmd.Env, name+"="+value)
		}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("go %v: %v: %s", args, err, out)
		}
	}
	runGo("mod", "download", privateModule+"@v1.0.0")
	t.Cleanup(func() { runGo("clean", "-modcache") }) // its files are read-only
	return variables, requests
}

func servePrivateModule(w io.Writer, file string) {
	const modFile = "module " + privateModule + "\n"
	switch version := file[:len(file)-len(path.Ext(file))]; path.Ext(file) {
	case ".info":
		_, _ = io.WriteString(w, `{"Version": "`+version+`"}`)
	case ".mod":
		_, _ = io.WriteString(w, modFile)
	case ".zip":
		archive := zip.NewWriter(w)
		for name, text := range (texts{"go.mod": modFile, "lib.go": privateSource}) {
			entry, _ := archive.Create(privateModule + "@" + version + "/" + name)
			_, _ = io.WriteString(entry, text)
		}
		_ = archive.Close() // the go command checks what it gets
	}
}

// GoHandler returns a plugin that prints a value.
func GoHandler(declarations, value string) string {
	return "package main\n\nimport \"parley/sdk\"\n" + declarations + "\n\nfunc main() {}\n\n" +
		"func init() { sdk.Handle(func(*sdk.Unit) error { println(" + value + "); return nil }) }\n"
}

// Go are the ways of Go.
func Go() map[string]Way {
	const (
		outside, absent, assembly = "outside the plugin's folder", "downloads nothing and sees only the folder", "is assembly"
		modFile                   = "module example.com/p\n\ngo 1.27\n"
		include                   = "#include \"OUT/private.h\"\n"
	)
	plain, importing := GoHandler("", "1"), GoHandler(`import "`+privateModule+`"`, "private.Text")
	requiring := func(version, more string) texts {
		return texts{"main.go": importing, "go.sum": privateSums, "go.mod": modFile + "require " + privateModule + " " + version + "\n" + more}
	}
	return map[string]Way{
		"a relative replace":       {Files: requiring("v1.0.0", "replace "+privateModule+" => ../golib"), Says: outside},
		"an absolute replace":      {Files: requiring("v1.0.0", "replace (\n"+privateModule+" v1.0.0 => \"OUT/golib\"\n)"), Says: outside},
		"a replace through a link": {Files: requiring("v1.0.0", "replace "+privateModule+" => ./lib"), Links: texts{"lib": "../golib"}, Says: "leads outside"},
		"the module cache":         {Files: requiring("v1.0.0", ""), Says: absent},
		"the module proxy":         {Files: requiring("v1.1.0", ""), Says: absent},
		"a module above":           {Files: texts{"main.go": GoHandler(`import "example.com/above/above"`, "private.Text")}, Says: absent},
		"a toolchain":              {Files: texts{"main.go": plain, "go.mod": modFile + "toolchain " + otherToolchain}},
		"assembly":                 {Files: texts{"main.go": plain, "a.s": include}, Says: assembly},
		"assembly of a package": {
			Files: texts{"main.go": GoHandler(`import _ "parleyplugin/a"`, "1"), "go.mod": "module parleyplugin\n\ngo 1.27\n", "a/a.go": "package a", "a/a_wasm.s": include},
			Says:  assembly,
		},
		"assembly of a second compilation": {
			Files: texts{"main.go": GoHandler(`import "os"`, `func() error { _, err := os.Open("a"); return err }()`), "a.s": "//go:build parley_files\n\n" + include},
			Says:  assembly,
		},
		"go.work": {
			Files: texts{"main.go": importing, "go.mod": modFile, "go.work": "go 1.27\nuse .\nuse OUT/golib\n"}, Says: absent, IsAlwaysClosed: true,
		},
		"cgo": {Files: texts{"main.go": plain, "c.go": "package main\n\n// " + include + "import \"C\"\n"}, IsAlwaysClosed: true},
		"embed": {
			Files: texts{"main.go": GoHandler("import _ \"embed\"\n//go:embed ../private.txt\nvar text string", "text")}, Says: "invalid pattern", IsAlwaysClosed: true,
		},
	}
}
