package push

import (
	"crypto/hmac"
	"crypto/sha256"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"parley/broker"
	"parley/host/guest"
	"parley/internal/model"
	"parley/internal/runner/outbound"
)

const master = "0123456789abcdef0123456789abcdef"

func messageURLOptions(t *testing.T, grant string) Options {
	g, err := outbound.ParseGrant(grant)
	if err != nil {
		t.Fatal(err)
	}
	return Options{
		URLProperty: "url", Grants: []outbound.Grant{g}, SigningSecrets: []string{"NEW", "OLD"}, Client: outbound.NewClient(outbound.Options{}), Timeout: time.Minute,
		Secrets: guest.NewSecrets(map[string]string{"NEW": signingSecret(master), "OLD": signingSecret("old " + master), "SHORT": signingSecret("guessable")}),
	}
}

func messageTo(url string) broker.Message {
	return broker.Message{Body: []byte("{}"), Properties: map[string]string{"url": url, "tenant": "a"}}
}

func TestEachURLIsSignedWithItsOwnKey(t *testing.T) {
	t.Parallel()
	var got *http.Request
	var body []byte
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		got = r
		body, _ = io.ReadAll(r.Body)
	}))
	defer server.Close()
	p, err := New(messageURLOptions(t, server.URL))
	if err != nil {
		t.Fatal(err)
	}
	url := strings.Replace(server.URL, "http://", "HTTP://ada:p%40ss@", 1) + "/a|b%2Fc/${NEW}?name=x y#v2"
	if res := p.Run(t.Context(), invocation(messageTo(" "+url+"\n"))); res.Settlement.Verdict != model.VerdictCommit {
		t.Fatalf("got %+v", res)
	}
	if _, password, _ := got.BasicAuth(); got.RequestURI != "/a%7Cb%2Fc/$%7BNEW%7D?name=x%20y" || password != "p@ss" {
		t.Errorf("got %s with %v", got.RequestURI, got.Header)
	}
	own, _ := p.SigningKeys(url)
	others, _ := p.SigningKeys(url + "1")
	documented := hmac.New(sha256.New, []byte(master))
	documented.Write([]byte(url))
	if len(own) != 2 || own[0] != signingSecret(string(documented.Sum(nil))) {
		t.Fatalf("the keys are %q", own)
	}
	for key, valid := range map[string]bool{own[0]: true, own[1]: true, others[0]: false, signingSecret(master): false} {
		verifier, _ := standardwebhooks.NewWebhook(key)
		if err := verifier.Verify(body, got.Header); (err == nil) != valid {
			t.Errorf("verified with %s: %v", key, err)
		}
	}
}

func TestAMessagesURLGetsNoInternalMetadata(t *testing.T) {
	t.Parallel()
	var names []string
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { names = slices.Sorted(maps.Keys(r.Header)) }))
	defer server.Close()
	p, err := New(messageURLOptions(t, server.URL))
	if err != nil {
		t.Fatal(err)
	}
	m := messageTo(server.URL)
	m.MessageID, m.Type, m.SessionID, m.Conversation = "1", "paid", "account-7", "c"
	p.Run(t.Context(), invocation(m))
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(name, "Parley-") })
	if want := []string{"Parley-Attempt", "Parley-Message-Id", "Parley-Message-Type"}; !slices.Equal(names, want) {
		t.Errorf("got the headers %q, want %q", names, want)
	}
}

func TestAURLThatCannotWorkIsDeadLetteredAtOnce(t *testing.T) {
	t.Parallel()
	options := messageURLOptions(t, "https://*")
	options.Client = nil // nothing is dialled
	p, err := New(options)
	if err != nil {
		t.Fatal(err)
	}
	for url, want := range map[string]string{
		"":                       "InvalidDestination: the message has no property url",
		"a.test/sesame":          "InvalidDestination: property url: invalid request: the URL must begin with https://",
		"file:///sesame":         "InvalidDestination",
		"https:///sesame":        "InvalidDestination",
		"https://a.test:0":       "InvalidDestination",
		"https://a.test/sesame%": "InvalidDestination",
		"https://a.test/\r\nA:b": "InvalidDestination",
		"https://a.test/" + strings.Repeat("sesame", maxURL): "InvalidDestination: property url: the URL has",
		"http://u:sesame@a.test/sesame":                      "CapabilityDenied: the URL is not https",
	} {
		res := p.Run(t.Context(), invocation(messageTo(url)))
		s := res.Settlement
		if got := s.Reason + ": " + s.Description; s.Verdict != model.VerdictDeadLetter || res.Fault != nil || !strings.HasPrefix(got, want) || strings.Contains(got, "sesame") {
			t.Errorf("%.40q: got %q, verdict %d, fault %v", url, got, s.Verdict, res.Fault)
		}
		if _, err := p.SigningKeys(url); err == nil {
			t.Errorf("%.40q has a signing key", url)
		}
	}
}

func TestAnInternationalDomainName(t *testing.T) {
	t.Parallel()
	req, err := requestTo("https://b%C3%BCcher:x@Bücher.test:8443/Bücher.test", nil)
	if want := "https://b%C3%BCcher:x@xn--bcher-kva.test:8443/B%C3%BCcher.test"; err != nil || req.URL.String() != want {
		t.Errorf("got %v, %v; want %s", req, err, want)
	}
}

func TestNewRejectsWhatWouldLeakToCustomers(t *testing.T) {
	t.Parallel()
	for want, change := range map[string]func(*Options){
		"X-Key would give its secret":         func(o *Options) { o.Headers = map[string]string{"x-key": "${NEW}"} },
		"Authorization would give its secret": func(o *Options) { o.Headers = map[string]string{"authorization": "Bearer abc"} },
		"SHORT has 9 bytes":                   func(o *Options) { o.SigningSecrets = []string{"SHORT"} },
		"needs Grants":                        func(o *Options) { o.Grants = nil },
	} {
		options := messageURLOptions(t, "https://*")
		change(&options)
		if _, err := New(options); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func TestConflictsOpenNoBreaker(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusConflict) }))
	defer server.Close()
	p, _ := New(messageURLOptions(t, server.URL))
	for _, uid := range strings.Split("abcdefgh", "") {
		m := messageTo(server.URL)
		m.StoredUID = uid
		if res := p.Run(t.Context(), invocation(m)); res.Settlement.Verdict != model.VerdictPostpone || res.CircuitOpen {
			t.Fatalf("got %+v", res)
		}
	}
}

func TestADefaultPortIsNotInTheHostHeader(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{"https://a.test:443/x": "a.test", "https://[2001:db8::443]:443": "[2001:db8::443]", "http://a.test:443": "a.test:443"} {
		if req, err := requestTo(url, nil); err != nil || req.URL.Host != want {
			t.Errorf("%s: got %v, %v", url, req, err)
		}
	}
}
