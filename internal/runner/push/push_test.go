package push

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strconv"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"parley/broker"
	"parley/host"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

const token = "sk_live_1234567890"

func signingSecret(key string) string {
	return "whsec_" + base64.StdEncoding.EncodeToString([]byte(key))
}

func pusher(t *testing.T, handle http.HandlerFunc) (*Pusher, *guest.Secrets) {
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	secrets := guest.NewSecrets(map[string]string{"TOKEN": token, "OLD": signingSecret("the old key"), "NEW": signingSecret("the new key")})
	p, err := New(Options{
		URL: server.URL + "/hooks/${TOKEN}", Headers: map[string]string{"authorization": "Bearer ${TOKEN}"}, SigningSecrets: []string{"OLD", "NEW"},
		Secrets: secrets, Client: outbound.NewClient(outbound.Options{NoBreaker: true}), Timeout: time.Minute,
	})
	if err != nil {
		t.Fatal(err)
	}
	return p, secrets
}

func invocation(m broker.Message) *host.Invocation {
	return &host.Invocation{Namespace: "shop", Queue: "notify", Attempt: 2, Unit: &model.Unit{Messages: []broker.Message{m}}}
}

func TestARequestIsSignedAndDescribesItsMessage(t *testing.T) {
	var header http.Header
	var body []byte
	p, _ := pusher(t, func(_ http.ResponseWriter, r *http.Request) {
		header = r.Header
		header.Set("Path", r.URL.Path)
		body, _ = io.ReadAll(r.Body)
	})
	const hostile = "a\r\nX-Injected: é"
	m := broker.Message{StoredUID: "uid", MessageID: hostile, SessionID: "s 1", Body: []byte(`{"n": 1}`), Properties: map[string]string{hostile: "&=", "parley.hops": "1"}}
	m.ContentType = hostile
	if res := p.Run(t.Context(), invocation(m)); res.Settlement.Verdict != model.VerdictCommit || len(res.Calls) != 1 {
		t.Fatalf("got %+v", res)
	}
	for key, valid := range map[string]bool{"the old key": true, "the new key": true, "another key": false} {
		verifier, _ := standardwebhooks.NewWebhook(signingSecret(key))
		if err := verifier.Verify(body, header); (err == nil) != valid {
			t.Errorf("verified with %s: %v", key, err)
		}
	}
	key := model.IdempotencyKey("shop", "uid", "parley.push")
	for name, want := range map[string]string{
		"Idempotency-Key": key, "Webhook-Id": key, "Authorization": "Bearer " + token, "Content-Type": "application/json", "X-Injected": "", "Path": "/hooks/" + token,
		"Parley-Message-Id": url.PathEscape(hostile), "Parley-Session-Id": "s%201", "Parley-Attempt": "2", "Parley-Properties": url.QueryEscape(hostile) + "=%26%3D",
	} {
		if got := header.Get(name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}

func TestASecretIsEscapedOnlyAsAParametersValue(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, r.RequestURI)
	}))
	defer server.Close()
	const escaped = "a%2Bb%26c%3Dd%23e+%2541%2F"
	secrets := guest.NewSecrets(map[string]string{"KEY": "a+b&c=d#e %41/", "PATH": "T0/B=1/x%2F", "QUERY": "sv=1&sig=a%2Bb", "BOTH": "hook?v=1"})
	for template, want := range map[string]string{
		"/?key=${KEY}&n=1":          "/?key=" + escaped + "&n=1",
		"/?n=1&key=x${KEY}${KEY}":   "/?n=1&key=x" + escaped + escaped,
		"/a=${PATH}?${QUERY}":       "/a=T0/B=1/x%2F?sv=1&sig=a%2Bb",
		"/?n=1&${QUERY}&key=${KEY}": "/?n=1&sv=1&sig=a%2Bb&key=" + escaped,
		"/${BOTH}&key=${KEY}":       "/hook?v=1&key=" + escaped,
	} {
		p, err := New(Options{URL: server.URL + template, Secrets: secrets, Client: outbound.NewClient(outbound.Options{NoBreaker: true})})
		if err != nil {
			t.Fatal(err)
		}
		if req, err := p.newRequest(nil); err != nil || req.URL.RequestURI() != want {
			t.Errorf("%s: got %v, %v; want %s", template, req, err, want)
		}
		if said := fmt.Sprintf("%+v", p.Run(t.Context(), invocation(broker.Message{})).Settlement); strings.Contains(said, escaped) || !strings.Contains(said, "***") {
			t.Errorf("%s: the echoed secret is not redacted: %s", template, said)
		}
	}
}

func TestTheStatusDecides(t *testing.T) {
	p, _ := pusher(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		status, _ := strconv.Atoi(string(body))
		w.Header().Set("Retry-After", "60")
		w.Header().Set("Location", "/elsewhere")
		w.WriteHeader(status)
		_, _ = io.WriteString(w, "bad "+r.Header.Get("Authorization")+strings.Repeat(" ", 985)+token+strings.Repeat("x", 1<<20))
	})
	for status, want := range map[int]model.Verdict{
		200: model.VerdictCommit, 204: model.VerdictCommit, 302: model.VerdictRollback, 400: model.VerdictRollback, 500: model.VerdictRollback,
		429: model.VerdictPostpone, 503: model.VerdictPostpone,
	} {
		s := p.Run(t.Context(), invocation(broker.Message{Body: []byte(strconv.Itoa(status))})).Settlement
		if s.Verdict != want || (s.Pause >= time.Minute) != (want == model.VerdictPostpone) {
			t.Errorf("%d: got %+v", status, s)
		}
		start := "POST " + p.origin.String() + ": " + outbound.StatusLine(status)
		if want != model.VerdictCommit && (!strings.HasPrefix(s.FailText, start) || !strings.Contains(s.FailText, ": bad Bearer ***") || strings.Contains(s.FailText, "sk_l") || len(s.FailText) > 1200) {
			t.Errorf("%d: the error is %q", status, s.FailText)
		}
	}
}

func TestShutdownAndABrokenSecretCountNothing(t *testing.T) {
	ctx, shutDown := context.WithCancel(t.Context())
	p, secrets := pusher(t, func(_ http.ResponseWriter, r *http.Request) {
		shutDown()
		<-r.Context().Done()
	})
	if res := p.Run(ctx, invocation(broker.Message{})); res.Settlement.Verdict != model.VerdictRelease || res.Fault != nil {
		t.Errorf("at shutdown: %+v", res)
	}
	secrets.Replace(map[string]string{"TOKEN": token, "OLD": "not base64!"})
	res := p.Run(t.Context(), invocation(broker.Message{}))
	if res.Settlement.Verdict != model.VerdictRelease || !errors.Is(res.Fault, model.ErrNotStarted) || !strings.Contains(res.Fault.Error(), "OLD must be base64") {
		t.Errorf("with a broken secret: %+v", res)
	}
}

func TestNewRejectsWhatCouldNeverBeSent(t *testing.T) {
	for want, o := range map[string]Options{
		"https:// or http://":      {URL: "example.com/hook"},
		"there is no secret TOKEN": {URL: "https://a.test", Headers: map[string]string{"A": "${TOKEN}"}},
		"there is no secret KEY":   {URL: "https://a.test", SigningSecrets: []string{"KEY"}},
		"line break":               {URL: "https://a.test", Headers: map[string]string{"A": "b\nc"}},
	} {
		if _, err := New(o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
