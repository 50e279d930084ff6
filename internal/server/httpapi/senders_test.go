package httpapi_test

import (
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/internal/server/httpapi"
)

func TestSvixHeaderNames(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	const body = `{"type":"user.created"}`
	at := fmt.Sprint(time.Now().Unix())
	signature := "svix-signature: v1," + base64.StdEncoding.EncodeToString(mac("key", "msg_1."+at+"."+body))
	m := x.lastMessage(x.want(201, "POST /hooks/standard", body, "svix-id: msg_1", "svix-timestamp: "+at, signature))
	x.equal("message", m.get("message_id")+" "+m.get("properties", "event"), "msg_1 user.created")
	x.rejects(401, "Unauthenticated", "svix-signature", "POST /hooks/standard", body, "svix-id: msg_2", "svix-timestamp: "+at, signature)
}

func TestCommonSpellingsOfAnHMAC(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	sum := mac("key", "a")
	for _, signature := range []string{
		"v1=00,v1=" + hex.EncodeToString(sum), "hmac-sha256=" + strings.ToUpper(hex.EncodeToString(sum)), base64.RawURLEncoding.EncodeToString(sum),
		"sha256=" + base64.StdEncoding.EncodeToString(sum),
	} {
		x.want(201, "POST /hooks/plain", "a", "X-Signature: "+signature)
		x.want(401, "POST /hooks/plain", "b", "X-Signature: "+signature)
	}
}

// recorder keeps a Handler's log and its count of rejected deliveries.
type recorder struct {
	mu       sync.Mutex
	log      strings.Builder
	rejected map[string]int
}

func record(opt httpapi.Options) (httpapi.Options, *recorder) {
	r := &recorder{rejected: map[string]int{}}
	opt.Logger, opt.Observer = slog.New(slog.NewTextHandler(r, nil)), r
	return opt, r
}

func (r *recorder) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Write(line)
}

func (r *recorder) ObserveRequest(*http.Request, string) func(int) { return func(int) {} }

func (r *recorder) ObserveRejectedWebhook(webhook, reason string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rejected[webhook+" "+reason]++
}

func (r *recorder) read() (log, rejected string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.String(), fmt.Sprint(r.rejected)
}

func TestRejectedDeliveriesAreCountedAndLogged(t *testing.T) {
	t.Parallel()
	opt, seen := record(hooks())
	opt.Limits.MaxBody = 4 << 10
	x := newRig(t, opt)
	for i := range 20 {
		x.want(401, "POST /hooks/gh", "a", github("wrong", "d1", "a")...)
		x.want(404, fmt.Sprint("POST /hooks/guess", i), "a")
	}
	x.want(404, "POST /hooks/gh/", "a")
	x.want(401, "POST /hooks/gh", "a")
	x.want(401, "POST /hooks/stripe", "a", "Stripe-Signature: t=1,v1="+hex.EncodeToString(mac("whsec_key", "1.a")))
	x.want(413, "POST /hooks/gh", strings.Repeat("a", 5<<10))
	x.want(201, "POST /hooks/gh", "a", github("new", "d1", "a")...)
	x.want(200, "PUT /v1/queues/shop/status", `{"status":"disabled"}`)
	x.want(409, "POST /hooks/gh", "a", github("new", "d2", "a")...)
	x.want(409, "POST /hooks/gh", "a", github("new", "d3", "a")...)
	log, rejected := seen.read()
	x.equal("counts", rejected, "map[ RouteNotFound:1  WebhookNotFound:20 gh BodyTooLarge:1 gh QueueDisabled:2 gh SignatureMismatch:20 gh SignatureMissing:1 stripe TimestampOutOfRange:1]")
	for _, want := range []string{"webhook=gh reason=SignatureMismatch", "check the webhook's secret", "path=/hooks/guess0", "reason=BodyTooLarge", "delivery=d2", "delivery=d3"} {
		if !strings.Contains(log, want) {
			t.Errorf("the log lacks %q:\n%s", want, log)
		}
	}
	if lines := strings.Count(log, "\n"); lines > 20 {
		t.Errorf("%d lines for 47 rejections:\n%s", lines, log)
	}
}

func TestASecretWithStrayCharactersIsAWarning(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	for secret, want := range map[string]string{"s3cret ": "whitespace", "\ts3cret": "whitespace", `"s3cret"`: "quotes", "s3 cret": ""} {
		opt, seen := record(httpapi.Options{Admin: x.admin, Webhooks: []httpapi.Webhook{{Name: "w", Signing: httpapi.Signing{Provider: "github", Secrets: []string{secret}}}}})
		_, err := httpapi.New(opt)
		must(t, err)
		if log, _ := seen.read(); !strings.Contains(log, want) || strings.Contains(log, "s3cret") || want == "" && log != "" {
			t.Errorf("%q: got %q, want a warning about %q", secret, log, want)
		}
	}
}

func TestAWebhookKeepsHeadersAndAnswersItsStatus(t *testing.T) {
	t.Parallel()
	for _, status := range []int{200, 202, 204} {
		opt := hooks()
		opt.Webhooks[0].Status, opt.Webhooks[0].KeepHeaders = status, []string{"X-Shop-Domain", "x-tag", "X-Absent"}
		x := newRig(t, opt)
		for range 2 {
			x.want(status, "POST /hooks/gh", "a", append(github("new", "d1", "a"), "x-shop-domain: m\xfcller.example", "X-Tag: a", "X-Tag: b", "X-Other: c")...)
		}
		x.equal("properties", x.want(200, "GET /v1/queues/shop/messages", "").column("properties"),
			`{"X-Shop-Domain":"müller.example","event":"push","webhook":"gh","x-tag":"a, b"}`)
	}
}
