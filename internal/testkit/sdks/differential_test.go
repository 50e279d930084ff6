//go:build sdks

package sdks

import (
	"compress/flate"
	"compress/gzip"
	"compress/zlib"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/host/guest"
)

// differentialMock serves the cases of testdata/differential/cases/fetch.txt. It has no ServeMux, which would resolve dot segments itself.
func differentialMock(w http.ResponseWriter, r *http.Request) {
	kind, argument, _ := strings.Cut(r.URL.Path[1:], "/")
	status, _ := strconv.Atoi(argument)
	switch kind {
	case "redirect":
		http.Redirect(w, r, "/echo#fragment", status)
	case "status":
		w.Header()["Set-Cookie"] = []string{"a=1; Expires=Thu, 01 Jan 2032 00:00:00 GMT", "b=2"}
		w.Header().Set("X-Utf8", "é")
		w.Header().Set("X-Latin1", "\xe9")
		w.WriteHeader(status)
	case "encoded":
		writeEncoded(w, argument)
	default:
		body, _ := io.ReadAll(r.Body)
		echo := map[string]string{"method": r.Method, "target": r.RequestURI, "body": string(body)}
		for _, name := range []string{"Accept", "Content-Type", "Cache-Control", "Pragma", "Referer", "Cookie", "X-Test"} {
			echo[name] = fmt.Sprintf("%+q", r.Header[name])
		}
		w.Header().Set("Content-Type", "Application/JSON; Charset=UTF-8")
		_ = json.NewEncoder(w).Encode(echo)
	}
}

func writeEncoded(w http.ResponseWriter, encoding string) {
	w.Header().Set("Content-Encoding", strings.TrimPrefix(encoding, "raw-"))
	var compressor io.WriteCloser
	switch encoding {
	case "gzip", "x-gzip":
		compressor = gzip.NewWriter(w)
	case "deflate":
		compressor = zlib.NewWriter(w)
	case "raw-deflate":
		compressor, _ = flate.NewWriter(w, flate.BestSpeed)
	case "br":
		_, _ = io.WriteString(w, "\x0b\x02\x80plain\x03") // one uncompressed block
		return
	default:
		_, _ = io.WriteString(w, "plain")
		return
	}
	_, _ = io.WriteString(compressor, "plain")
	_ = compressor.Close()
}

// differentialCase is a script with its result on Node. If it is optional, a plugin may throw a NotSupportedError instead.
type differentialCase struct {
	Source, Want string
	Optional     bool
}

func TestTypeScriptGivesNodesAnswers(t *testing.T) {
	t.Parallel()
	compareWithNode(t, "testdata/differential")
}

// compareWithNode runs the cases of testdata/differential, or of a copy of it, on Node and in a plugin.
func compareWithNode(t *testing.T, dir string) {
	limits := guest.Limits{Time: 2 * time.Minute}
	p, api := loadCaller(t, dir, http.HandlerFunc(differentialMock), guest.Options{Limits: limits})
	node := exec.CommandContext(t.Context(), "node", "--no-warnings", filepath.Join(dir, "expected.js"), api)
	node.Env, node.Stderr = append(os.Environ(), "TZ=UTC", "LC_ALL=en_US.UTF-8"), os.Stderr
	output, err := node.Output()
	if err != nil {
		t.Fatal(err)
	}
	var groups map[string][]differentialCase
	if err := json.Unmarshal(output, &groups); err != nil || len(groups) == 0 {
		t.Fatalf("Node printed no cases: %v", err)
	}
	evaluate := func(t *testing.T, sources ...string) (results []string) {
		t.Helper()
		body, _ := json.Marshal(map[string]any{"api": api, "sources": sources})
		s := run(t, p, plain("", string(body))).Settlement
		if len(s.Effects) != 1 || json.Unmarshal(s.Effects[0].Message.Body, &results) != nil {
			t.Fatalf("the attempt that began with %s failed: %s", sources[0], s.FailText)
		}
		return results
	}
	for name, cases := range groups {
		t.Run(name, func(t *testing.T) {
			for chunk := range slices.Chunk(cases, 10) { // an attempt may make only so many calls
				var sources []string
				for _, c := range chunk {
					sources = append(sources, c.Source)
				}
				for i, got := range evaluate(t, sources...) {
					if c := chunk[i]; got != c.Want && (!c.Optional || got != "throws NotSupportedError") {
						t.Errorf("%s\nplugin: %s\nNode:   %s", c.Source, got, c.Want)
					}
				}
			}
		})
	}
	t.Run("a percent sign that begins no escape is escaped", func(t *testing.T) { // Node sends it as it is, which Go's server rejects
		if got := evaluate(t, `echo({}, "/100%/%41?%").then((r) => r.target)`)[0]; got != `"/100%25/%41?%"` {
			t.Errorf("the server got %s", got)
		}
	})
}
