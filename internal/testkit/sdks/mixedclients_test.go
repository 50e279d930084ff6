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
	for _, name := range []string{"X-Amz-Security-Token", "X-Note"} {
		seen += " " + r.Header.Get(name)
	}
	w.Header().Set("ETag", strings.Join(strings.Fields(seen), " "))
}

// TestTypeScriptMixedClients: the clients take the web's bodies, and the AWS SDK follows a redirect where that is safe.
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
				"redirected":      "GET 0 AWS4 token,GET 0 a+b,PUT 2 AWS4 token",
				"notRedirected":   "303,307,302",
				"unknownLength":   "PUT 2 AWS4 token,PUT 2 AWS4 token",
				"requests":        "POST 3 note,PUT 3 note",
				"polyfilled":      "POST 3 note,POST 2 note,GET 0,PUT 2",
				"hints":           "redirect (302,ContentLength,none",
				"webStreamInForm": "abc",

				"spentInRequest":     "already been read",
				"longStreams":        "PUT 3000000 AWS4 token,307",
				"copiesOfLargeChunk": "0",
				"largeChunks":        "8 large,8 large,8 large,8 large,8 small,8 small,8 small",
				"redirectedStreams":  "PUT 2 AWS4 token,PUT 2 AWS4 token,PUT 48 AWS4 token",
			} {
				t.Run(verb, func(t *testing.T) { wantSent(t, run(t, p, plain(verb, api)), want) })
			}
			putFile(t, dir, "package.json", []byte(`{"parley": {"builds": {"axios": "browser", "node-fetch": "browser"}}}`))
			p, api = loadCaller(t, dir, mux, options)
			wantSent(t, run(t, p, plain("pinned", api)), "application/x-www-form-urlencoded 1,true,POST 3 note,mine")
		})
	}
}
