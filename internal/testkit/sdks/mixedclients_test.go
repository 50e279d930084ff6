//go:build sdks && long

package sdks

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"parley/host/guest"
)

// describeInETag tells how a request arrived, in a header that the AWS SDK returns.
func describeInETag(w http.ResponseWriter, r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	seen := fmt.Sprintf("%s %d %.4s %s", r.Method, r.ContentLength, r.Header.Get("Authorization"), r.URL.Query().Get("signed"))
	for _, name := range []string{"X-Amz-Security-Token", "X-Note", "Cache-Control"} {
		seen += " " + r.Header.Get(name)
	}
	w.Header().Set("ETag", strings.Join(strings.Fields(seen), " "))
}

// serveHalves sends each half of /halves when /next-half is called.
func serveHalves(mux *http.ServeMux) {
	next := make(chan struct{}, 2)
	mux.HandleFunc("/next-half", func(http.ResponseWriter, *http.Request) { next <- struct{}{} })
	mux.HandleFunc("/halves", func(w http.ResponseWriter, r *http.Request) {
		for range 2 {
			_ = http.NewResponseController(w).Flush()
			select {
			case <-next:
				_, _ = io.WriteString(w, "half")
			case <-r.Context().Done():
			}
		}
	})
}

// TestTypeScriptMixedClients: programs that were written for the clients' builds for browsers, which 0.7 used, work with their Node builds.
func TestTypeScriptMixedClients(t *testing.T) {
	script, err := os.ReadFile("testdata/vendors/objects/mixed.js")
	if err != nil {
		t.Fatal(err)
	}
	elsewhere := httptest.NewServer(http.HandlerFunc(describeInETag))
	t.Cleanup(elsewhere.Close)
	options := guest.Options{Capabilities: []guest.Capability{guest.ToHTTP + guest.Capability(elsewhere.URL)}}
	mux := http.NewServeMux()
	mux.Handle("/", clientStreamsMock())
	mux.HandleFunc("/b/a", describeInETag)
	mux.HandleFunc("/b/204", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	mux.HandleFunc("/b/411", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusLengthRequired) })
	serveHalves(mux)
	mux.Handle("/b/303", redirectAfterBody("/b/a", http.StatusSeeOther))
	mux.Handle("/b/307", redirectAfterBody("/b/a", http.StatusTemporaryRedirect))
	mux.Handle("/b/307-early", http.RedirectHandler("/b/a", http.StatusTemporaryRedirect))
	mux.Handle("/b/loop", redirectAfterBody("/b/loop", http.StatusFound))
	mux.Handle("/b/elsewhere", redirectAfterBody(elsewhere.URL+"/?signed=a%2Bb", http.StatusFound))

	for _, packages := range []string{"objects", "older"} {
		t.Run(packages, func(t *testing.T) {
			dir := withPackages(t, "testdata/vendors/"+packages)
			putFile(t, dir, "handler.ts", script)
			p, api := loadCaller(t, dir, mux, options)
			for verb, want := range map[string]string{
				"optionsOfFetch":  "PUT 1 note,PUT 1 AWS4 token no-cache,307",
				"redirected":      "GET 0 AWS4 token,GET 0 a+b,PUT 2 AWS4 token",
				"notRedirected":   "303,307,302",
				"unknownLength":   "PUT 2 AWS4 token,PUT 2 AWS4 token",
				"downloads":       "true,true,true",
				"requests":        "POST 3 note,PUT 3 note",
				"instances":       "true,true,true",
				"polyfilled":      "POST 3 note,POST 2 note,GET 0,PUT 2,true,1,2,3",
				"released":        "8,8,8,8,8,8,8,8",
				"checksummed":     "200",
				"hints":           "redirect (302,ContentLength,none",
				"cookies":         "a=1+b=2",
				"webStreamInForm": "abc",
				"statics":         "302,error",
				"abortedClone":    "AbortError",

				"watchedAfterRelease": "8,halfhalf",
				"alternatingReaders":  "true",
				"ownBodies":           "own,true",
				"spentInRequest":      "already been read",
				"rewrapped":           "204,204,204,204,TypeError,TypeError",
				"lateOptionsOfHttp2":  "PUT 1 AWS4 token no-cache",
				"watchedWhileLocked":  "false",
				"longStreams":         "PUT 3000000 AWS4 token,307",
				"copiesOfLargeChunk":  "0",
				"largeChunks":         "8 large,8 large,8 large,8 large,8 small,8 small,8 small",
				"emptyRest":           "PUT 0 AWS4 token",
				"drainedRest":         "0",
				"constructedReader":   "3,true,true",
				"optionsOfRequest":    "no-store,include,cors,false,GET 0 no-cache,GET 0 max-age=0",
				"lateOptionsOfFetch":  "PUT 1 AWS4 token no-cache,307",
				"redirectedStreams":   "PUT 2 AWS4 token,PUT 2 AWS4 token,PUT 48 AWS4 token",
			} {
				t.Run(verb, func(t *testing.T) { wantSent(t, run(t, p, plain(verb, api)), want) })
			}
			putFile(t, dir, "package.json", []byte(`{"parley": {"builds": {"axios": "browser", "node-fetch": "browser"}}}`))
			p, api = loadCaller(t, dir, mux, options)
			wantSent(t, run(t, p, plain("pinned", api)), "application/x-www-form-urlencoded 1,true,mine")
		})
	}
}
