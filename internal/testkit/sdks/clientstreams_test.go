//go:build sdks && long

package sdks

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"strings"
	"sync/atomic"
	"testing"

	"parley/host/guest"
	"parley/internal/runner/outbound"
)

// writeObject answers as the key says. A key that ends in -checked has a checksum, which only the large object matches.
func writeObject(large []byte) http.HandlerFunc {
	checksum := sha256.Sum256(large)
	return func(w http.ResponseWriter, r *http.Request) {
		kind, isChecked := strings.CutSuffix(r.PathValue("key"), "-checked")
		if isChecked {
			w.Header().Set("X-Amz-Checksum-Sha256", base64.StdEncoding.EncodeToString(checksum[:]))
		}
		switch kind {
		case "large":
			w.Header().Set("Content-Length", fmt.Sprint(len(large)))
			_, _ = w.Write(large)
		case "corrupt":
			_, _ = io.WriteString(w, "other bytes")
		case "marked":
			_, _ = io.WriteString(w, "\ufeffa")
		case "gzip":
			w.Header().Set("Content-Encoding", "gzip")
			var compressed bytes.Buffer
			compressor := gzip.NewWriter(&compressed)
			_, _ = compressor.Write(large)
			_ = compressor.Close()
			w.Header().Set("Content-Length", fmt.Sprint(compressed.Len()))
			_, _ = compressed.WriteTo(w)
		case "cut":
			w.Header().Set("Content-Length", "100")
		case "stalled":
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done()
		}
	}
}

func redirectAfterBody(to string, status int) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		http.Redirect(w, r, to, status)
	}
}

func clientStreamsMock() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/", serviceMock())
	mux.Handle("GET /streams/{key}", writeObject(make([]byte, 8<<20)))
	mux.Handle("/moved", redirectAfterBody("/form", http.StatusTemporaryRedirect))
	mux.Handle("/done", redirectAfterBody("/streams/marked", http.StatusSeeOther))
	mux.Handle("/done-early", http.RedirectHandler("/streams/marked", http.StatusSeeOther))
	for _, method := range []string{http.MethodPost, http.MethodPut} {
		mux.HandleFunc(method+" /streams/rejected", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
	}
	mux.HandleFunc("POST /length", func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		_, _ = fmt.Fprint(w, r.ContentLength)
	})
	mux.HandleFunc("POST /type", func(w http.ResponseWriter, r *http.Request) {
		_, _ = fmt.Fprintf(w, "%s %d", r.Header.Get("Content-Type"), r.ContentLength)
	})
	mux.HandleFunc("POST /reset", func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	var wasBusy atomic.Bool
	mux.HandleFunc("PUT /streams/{key}", func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("ETag", string(body))
		if r.PathValue("key") == "busy-once" && !wasBusy.Swap(true) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	return mux
}

// TestTypeScriptClientStreams: whoever reads or uploads a stream that fails gets its error. On Node many of these hang or crash.
func TestTypeScriptClientStreams(t *testing.T) {
	script, err := os.ReadFile("testdata/vendors/objects/streams.js")
	if err != nil {
		t.Fatal(err)
	}
	for _, packages := range []string{"objects", "older"} {
		t.Run(packages, func(t *testing.T) {
			dir := withPackages(t, "testdata/vendors/"+packages)
			putFile(t, dir, "handler.ts", script)
			// The host must not close a stalled call in the plugin's place.
			limits := guest.Limits{HTTP: outbound.Limits{Time: ampleTime}}
			p, api := loadCaller(t, dir, clientStreamsMock(), guest.Options{Limits: limits})
			for verb, want := range map[string]string{
				"readTwice": "true,true,true,true,true,true,true", "readSlowly": "true,8", "retriedBlob": "blob", "generators": "abc,abc", "forms": "a,a", "responsesAsJson": "200,404",
				"formValues": "x,1,hi", "nodeFetchResponses": "blob,1,invalid", "nodeFetchConstructors": "true,true,true,true,true", "nodeRequestViaFetch": "a",
				"formsSentAgain": "aa,true,aa,true,aa,true,aa,true,aa,true", "formsRedirected": "2,2,2,2", "formAsBuffer": "ab",
				"nodeRequests":   "2,a",
				"axiosBodies":    "longer,b",
				"byteOrderMarks": "a,a", "localResponses": "1,2,3", "errorAsJson": "{}",
				"formParts": "0,blob,blob,marked,blob", "uploadOptions": "1,true,/form,4",
				"rejectedUploads": "closed", "uploadsInConstantMemory": "80,80,80,80,true", "uploadsRedirected": "2000000,3,true,true,1",
				"stalledSources": "true,true,true,true,true", "s3WaitsForServer": "false,4", "s3FlowingStream": "true", "decompressedInForm": "true",
				"watchedSources": "aa,aa,aa,aa,aa,aa,aa,aa,aa", "sharedSources": "ab,true,ab,true,ab,true,ab,true", "reusedBuffer": "a,true", "formPipedTwice": "true",
				"relayedLengths": "8888888888,8", "legacyStream": "old,true,a,a", "fileLengths": "2,2,2,2,2", "sharedGenerator": "abc,true", "pausedSources": "aaaaaaaaaaaa",
				"skippedHeaders": "aaaaaaaaaa", "uploadHeaders": "a/b 1,c/d 1,application/octet-stream 1,a/b 1,c/d 1,application/octet-stream 1",
				"retriedConfigs": "true,true", "nodeFetchBodyUsed": "true", "abortedResult": "too slow,1", "partlyReadSources": "rejected",
			} {
				t.Run(verb, func(t *testing.T) { wantSent(t, run(t, p, plain(verb, api)), want) })
			}
			for _, source := range []string{"axiosAborted", "axiosLimited", "s3Aborted", "s3TimedOut", "nodeFetchAborted"} {
				t.Run("abandon "+source, func(t *testing.T) { wantSent(t, run(t, p, plain("abandon/"+source, api)), "closed") })
			}
			const cut = "the response was cut short"
			for source, want := range map[string]string{
				"fetch": cut, "s3": cut, "s3Checked": cut, "s3ViaFetch": cut, "axios": cut, "nodeFetch": cut,
				"s3Aborted": "aborted", "s3TimedOut": "too slow", "axiosAborted": "canceled", "axiosLimited": "canceled", "nodeFetchAborted": "aborted",
				"s3Corrupt": "Checksum mismatch", "generator": "no more rows", "destroyed": "Premature close",
			} {
				t.Run(source, func(t *testing.T) { wantEachReaderToCatch(t, p, api, source, want) })
			}
		})
	}
}

func wantEachReaderToCatch(t *testing.T, p *guest.Plugin, api, source, want string) {
	t.Helper()
	for _, reader := range []string{"s3", "s3Unchecked", "s3ViaFetch", "axios", "axiosWithAgent", "axiosForm", "axiosFormViaHttp", "nodeFetch", "nodeRequest", "upload", "whole"} {
		for _, when := range []string{"early", "late"} {
			settlement := run(t, p, plain(path.Join("relay", source, reader, when), api)).Settlement
			if len(settlement.Effects) == 0 {
				t.Fatalf("%s, %s: the attempt failed: %s", reader, when, settlement.FailText)
			}
			if got := string(settlement.Effects[0].Message.Body); !strings.Contains(got, want) {
				t.Errorf("%s, %s: caught %q, want %q", reader, when, got, want)
			}
		}
	}
}
