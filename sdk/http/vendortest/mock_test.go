//go:build long

package vendortest

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	accessKeyID = "AKIDEXAMPLE"
	openAIKey   = "sk-example-key"
)

// startMock serves the part of each vendor's API that the plugins use.
func startMock(t *testing.T) *httptest.Server {
	mux := http.NewServeMux()
	answer := func(pattern, contentType string, body func(*http.Request) string) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", contentType)
			w.Header().Set("X-Elastic-Product", "Elasticsearch")
			_, _ = io.WriteString(w, body(r))
		})
	}
	const jsonType, textType = "application/json", "text/plain"
	answer("POST /echo", jsonType, bodyOf)
	answer("POST /orders/_doc", jsonType, bodyOf)
	answer("GET /{$}", jsonType, func(*http.Request) string { return `{"version": {"number": "7.17.0"}}` })
	answer("POST /workbook", textType, countRows)
	answer("GET /page", "text/html", func(*http.Request) string { return `<p><a href="/next">Next</a>` })
	answer("GET /authorization", textType, func(r *http.Request) string { return r.Header.Get("Authorization") })
	answer("POST /chat.postMessage", jsonType, func(r *http.Request) string {
		return fmt.Sprintf(`{"ok": true, "channel": %q}`, r.FormValue("channel"))
	})
	answer("POST /token", jsonType, func(r *http.Request) string {
		client, _, _ := r.BasicAuth()
		return fmt.Sprintf(`{"access_token": "of-%s", "token_type": "bearer"}`, client)
	})
	answer("POST /v3/mail/send", textType, func(r *http.Request) string {
		var mail struct{ Subject string }
		_ = json.NewDecoder(r.Body).Decode(&mail)
		return mail.Subject
	})
	var events, tries atomic.Int64
	answer("POST /api/1/envelope/", jsonType, func(r *http.Request) string {
		if strings.Contains(bodyOf(r), "out of stock") {
			events.Add(1)
		}
		return "{}"
	})
	answer("GET /sentry-events", textType, func(*http.Request) string { return fmt.Sprint(events.Load(), " event") })
	mux.HandleFunc("GET /flaky", func(w http.ResponseWriter, _ *http.Request) {
		if tries.Add(1) == 1 {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
		_, _ = fmt.Fprint(w, "try ", tries.Load())
	})
	mux.HandleFunc("POST /chat/completions", streamCompletion)
	mux.Handle("/bucket/", &bucket{})
	server := httptest.NewTLSServer(mux)
	t.Cleanup(server.Close)
	return server
}

func bodyOf(r *http.Request) string {
	body, _ := io.ReadAll(r.Body)
	return string(body)
}

func countRows(r *http.Request) string {
	workbook, err := zip.NewReader(strings.NewReader(bodyOf(r)), r.ContentLength)
	if err != nil {
		return err.Error()
	}
	sheet, err := fs.ReadFile(workbook, "xl/worksheets/sheet1.xml")
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(bytes.Count(sheet, []byte("</row>")))
}

// streamCompletion sends 16,000 tokens, in more than 4 MiB.
func streamCompletion(w http.ResponseWriter, r *http.Request) {
	const event = `data: {"id":"chatcmpl-00000000000000000000000000000","object":"chat.completion.chunk","created":1700000000,"model":"gpt-4o-2024-08-06",` +
		`"service_tier":"default","system_fingerprint":"fp_0000000000","choices":[{"index":0,"delta":{"content":"word "},"logprobs":null,"finish_reason":null}]}`
	if r.Header.Get("Authorization") != "Bearer "+openAIKey {
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	for range 16_000 {
		_, _ = io.WriteString(w, event+"\n\n")
		w.(http.Flusher).Flush()
	}
	_, _ = io.WriteString(w, "data: [DONE]\n\n")
}

// bucket stores objects as S3 does. It checks the key's id, but not the signature.
type bucket struct{ objects sync.Map }

func (b *bucket) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	object, exists := b.objects.Load(r.URL.Path)
	switch {
	case !strings.Contains(r.Header.Get("Authorization"), "Credential="+accessKeyID+"/"):
		w.WriteHeader(http.StatusForbidden)
	case r.Method == http.MethodPut:
		if r.Header.Get("Content-Encoding") == "aws-chunked" {
			r.Body = io.NopCloser(httputil.NewChunkedReader(r.Body))
		}
		b.objects.Store(r.URL.Path, bodyOf(r))
	case exists:
		http.ServeContent(w, r, "", time.Now(), strings.NewReader(object.(string)))
	default:
		http.NotFound(w, r)
	}
}
