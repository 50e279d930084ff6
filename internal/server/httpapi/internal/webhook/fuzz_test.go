package webhook

import (
	"net/http"
	"testing"
	"time"
)

func TestAKnownGitHubSignature(t *testing.T) {
	v, err := New(Options{Provider: "github", Secrets: []string{"It's a Secret to Everybody"}})
	if err != nil {
		t.Fatal(err)
	}
	header := http.Header{"X-Hub-Signature-256": {"sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"}}
	if _, err := v.Verify(header, []byte("Hello, World!"), time.Time{}); err != nil {
		t.Error(err)
	}
}

func FuzzNothingVerifiesWithoutTheSecret(f *testing.F) {
	f.Add("t=0,v1=,v1=00", "0", "{}")
	f.Add("v1, v1,AAAA", "0", "")
	f.Add("sha256=", "", "a")
	f.Fuzz(func(t *testing.T, signature, timestamp, body string) {
		header := http.Header{"Webhook-Timestamp": {timestamp}}
		for _, name := range []string{"X-Hub-Signature-256", "Stripe-Signature", "Webhook-Signature", "X-Signature"} {
			header.Set(name, signature)
		}
		for _, provider := range []string{"github", "stripe", "standard-webhooks", "hmac"} {
			v, err := New(Options{Provider: provider, Secrets: []string{"c2VjcmV0"}})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := v.Verify(header, []byte(body), time.Unix(0, 0)); err == nil {
				t.Errorf("%s accepts the signature %q", provider, signature)
			}
		}
	})
}
