//go:build sdks && long

package sdks

import (
	"bytes"
	"compress/gzip"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"parley/host/guest"
	"parley/internal/runner/outbound"
)

// serviceMock answers as the services of testdata/vendors/services do.
func serviceMock() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/form", webMock())
	mux.Handle("/download/", uploadMock())
	mux.HandleFunc("PUT /large/", func(w http.ResponseWriter, r *http.Request) {
		size, _ := io.Copy(io.Discard, r.Body)
		w.Header().Set("ETag", fmt.Sprint(size>>20))
	})
	mux.HandleFunc("/echo", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = w.Write(body)
	})
	mux.HandleFunc("/cookies", func(w http.ResponseWriter, r *http.Request) {
		w.Header()["Set-Cookie"] = []string{"a=1", "b=2"}
		_, _ = io.WriteString(w, r.Header.Get("Cookie"))
	})
	mux.HandleFunc("POST /{$}", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"ShardId": "shard"}`) })
	mux.HandleFunc("POST /api/1/envelope/", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("POST /upload/storage/", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		_, _ = fmt.Fprintf(w, `{"name": "%s %t"}`, r.URL.Query().Get("name"), bytes.Contains(body, []byte("Grüße")))
	})
	mux.HandleFunc("PUT /azure/", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		scheme, _, _ := strings.Cut(r.Header.Get("Authorization"), ":")
		w.Header().Set("ETag", fmt.Sprintf("%x %s %s", body, scheme, r.URL.RawQuery))
		w.WriteHeader(http.StatusCreated)
	})
	mux.HandleFunc("PUT /shop/", func(w http.ResponseWriter, r *http.Request) {
		var size int
		var content string
		_, _ = fmt.Fscanf(r.Body, "%x\n%s", &size, &content) // the first chunk of the encoding aws-chunked
		w.Header().Set("ETag", content+" "+r.Header.Get("X-Amz-Decoded-Content-Length"))
	})
	mux.HandleFunc("GET /shop/hang", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	mux.HandleFunc("POST /slow", func(_ http.ResponseWriter, r *http.Request) { answerLate(r, outbound.DefaultLimits.Time+2*time.Second) })
	mux.HandleFunc("GET /stream/", writeStream)
	mux.HandleFunc("GET /reset", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	packed := func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Encoding", "gzip")
		_ = gzip.NewWriter(w).Close()
	}
	mux.HandleFunc("GET /shop/packed", packed)
	mux.HandleFunc("POST /packed", packed)
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("ETag", "1")
		if strings.HasSuffix(r.URL.Path, "/missing") {
			w.WriteHeader(http.StatusNotFound)
			return
		}
		_, _ = io.WriteString(w, "Grüße")
	})
	return mux
}

// TestTypeScriptServices: clients that are written for node:http give Node's results. Each gets a plugin of its own.
func TestTypeScriptServices(t *testing.T) {
	offline := map[string]string{"METADATA_SERVER_DETECTION": "none", "NO_PROXY": "*"}
	for name, value := range offline {
		t.Setenv(name, value)
	}
	dir, api := withPackages(t, "testdata/vendors/services"), httptest.NewServer(serviceMock())
	t.Cleanup(api.Close)
	cases, err := os.ReadDir(filepath.Join(dir, "cases"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range cases {
		name := strings.TrimSuffix(file.Name(), ".js")
		t.Run(name, func(t *testing.T) {
			lines := strings.Split(string(runNode(t, dir, "expected.js", name, api.URL)), "\n")
			t.Log(lines)
			putFile(t, dir, "handler.js", fmt.Appendf(nil, `import run from "./cases/%s.js";
				export default async (message, unit) => unit.send("own", JSON.stringify(await run(message.text())));`, name))
			r := run(t, loadCallerOf(t, dir, api.URL, guest.Options{Env: offline}), plain("", api.URL))
			wantSent(t, r, lines[len(lines)-1])
			if name == "pino" {
				wantLogged(t, r, lines[0])
			}
		})
	}
	t.Run("web bodies", func(t *testing.T) {
		putFile(t, dir, "handler.js", []byte(`export { default } from "./web.js";`))
		wantSent(t, run(t, loadCallerOf(t, dir, api.URL, guest.Options{}), plain("", api.URL)), "form,stream,first")
	})
	t.Run("alias and a package's File", func(t *testing.T) {
		putFile(t, dir, "handler.js", []byte(`import olderFetch from "older-fetch"; import { File } from "node-fetch";
			export default async (message, unit) => {
				const body = new FormData();
				body.append("file", new File(["content"], "a.txt"));
				unit.send("own", await (await olderFetch(message.text() + "/form", { method: "POST", body })).text());
			};`))
		wantSent(t, run(t, loadCallerOf(t, dir, api.URL, guest.Options{}), plain("", api.URL)), "content")
	})
	t.Run("pinned", func(t *testing.T) {
		putFile(t, dir, "handler.js", []byte(`export { default } from "./pinned.js";`))
		putFile(t, dir, "package.json", []byte(`{"parley": {"builds": {"node-fetch": "browser"}}}`))
		wantSent(t, run(t, loadCallerOf(t, dir, api.URL, guest.Options{}), plain("", api.URL)), "stream,buffer,TypeError")
	})
}

// TestTypeScriptWebBodies: the clients' builds for Node take Blobs, forms and web streams.
func TestTypeScriptWebBodies(t *testing.T) {
	dir := withPackages(t, "testdata/vendors/objects")
	putFile(t, dir, "handler.ts", []byte(`export { default } from "./web.js";`))
	closed := httptest.NewServer(nil)
	closed.Close()
	p, api := loadCaller(t, dir, serviceMock(), guest.Options{
		Limits: guest.Limits{Memory: 64 << 20}, Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(closed.URL)},
	})
	t.Run("refusedForms", func(t *testing.T) {
		wantSent(t, run(t, p, plain("refusedForms", closed.URL)), "ECONNREFUSED,ECONNREFUSED,ECONNREFUSED,ECONNREFUSED")
	})
	t.Run("uncaught", func(t *testing.T) {
		want := regexp.MustCompile(`^AxiosError at web\.js:\d+: .* 404; failed HTTP calls: GET ` + api + ` \(404\)$`)
		if got := run(t, p, plain("uncaught", api)).Settlement.FailText; !want.MatchString(got) {
			t.Errorf("got %q, want %s", got, want)
		}
	})
	for verb, want := range map[string]string{
		"s3": "blob 4,stream 6,Grüße,Grüße,Grüße", "kinesis": "shard", "moreThanMemory": "80,80", "axios": "258,stream,blob", "forms": "a,b,b,c,d",
		"compressed": "first,gzip 1f8b,true,true", "repeatedForms": "a,a,b,caught", "uploadTimeouts": "ECONNABORTED,200",
	} {
		t.Run(verb, func(t *testing.T) { wantSent(t, run(t, p, plain(verb, api)), want) })
	}
}

// TestTypeScriptPinnedClients: a program that chooses the clients' builds for browsers gets the errors of fetch, and can still use Node's streams.
func TestTypeScriptPinnedClients(t *testing.T) {
	dir := withPackages(t, "testdata/vendors/objects")
	putFile(t, dir, "handler.ts", []byte(`export { default } from "./pinned.js";`))
	putFile(t, dir, "package.json", []byte(`{"parley": {"builds":
		{"axios": "browser", "form-data": "browser", "@aws-sdk/client-s3": "browser", "@smithy/core": "browser"}}}`))
	p, api := loadCaller(t, dir, serviceMock(), guest.Options{})
	const transferred = "stream 6,blob 4,Grüße,gzip true"
	for verb, want := range map[string]string{
		"s3": transferred, "fetchHandler": transferred, "dotsInKey": "NotSupportedError", "requestTimeout": "TimeoutError true",
		"axios": "form,[object ArrayBuffer],stream,ERR_NETWORK", "progress": "4,1,6",
	} {
		t.Run(verb, func(t *testing.T) { wantSent(t, run(t, p, plain(verb, api)), want) })
	}
}

// TestTypeScriptBrowserAPIs: a program that chooses a package's build for browsers can use what only that build has.
func TestTypeScriptBrowserAPIs(t *testing.T) {
	dir := withPackages(t, "testdata/vendors/browsers")
	for name, want := range map[string]string{"jimp": "ff0000ff", "mammoth": "<p>Walking on imported air</p>", "pdfkit": "true", "pdfmake": "%PDF-"} {
		t.Run(name, func(t *testing.T) {
			putFile(t, dir, "package.json", fmt.Appendf(nil, `{"type": "module", "parley": {"builds": {%q: "browser"}}}`, name))
			putFile(t, dir, "handler.js", fmt.Appendf(nil, `import run from "./cases/%s.js"; export default async (_, unit) => unit.send("own", String(await run()));`, name))
			p, _ := loadCaller(t, dir, nil, guest.Options{})
			wantSent(t, run(t, p, plain("", "")), want)
		})
	}
}
