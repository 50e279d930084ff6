package httpapi_test

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/server/httpapi"
)

func mac(key, text string) []byte {
	h := hmac.New(sha256.New, []byte(key))
	h.Write([]byte(text))
	return h.Sum(nil)
}

func github(key, id, body string) []string {
	return []string{"X-Hub-Signature-256: sha256=" + hex.EncodeToString(mac(key, body)), "X-GitHub-Delivery: " + id, "X-GitHub-Event: push"}
}

func hooks() httpapi.Options {
	hook := func(name, provider, deduplicate string, secrets ...string) httpapi.Webhook {
		return httpapi.Webhook{Name: name, Queue: "shop", Deduplicate: deduplicate, Signing: httpapi.Signing{Provider: provider, Secrets: secrets}}
	}
	return httpapi.Options{Webhooks: []httpapi.Webhook{
		hook("gh", "github", "", "new", "old"), hook("gh-body", "github", "body", "new"), hook("plain", "hmac", "", "key"), hook("stripe", "stripe", "", "whsec_key"),
		hook("standard", "standard-webhooks", "", "whsec_"+base64.StdEncoding.EncodeToString([]byte("key"))),
	}}
}

func TestGitHubDeliveries(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	anybody := x.as("")
	anybody.want(201, "POST /hooks/gh?from=github", "a", github("new", "d1", "a")...)
	anybody.want(201, "POST /hooks/gh", "b", github("old", "d2", "b")...)
	anybody.want(201, "POST /hooks/gh", "a", github("new", "d1", "a")...)
	anybody.rejects(401, "Unauthenticated", "does not match", "POST /hooks/gh", "a ", github("new", "d3", "a")...)
	anybody.rejects(401, "Unauthenticated", "does not match", "POST /hooks/gh", "a", github("other", "d3", "a")...)
	x.rejects(401, "Unauthenticated", "no signature", "POST /hooks/gh", "a") // a token is no substitute
	anybody.rejects(422, "InvalidValue", "no id", "POST /hooks/gh", "a", github("new", "", "a")...)
	anybody.rejects(404, "WebhookNotFound", "", "POST /hooks/other", "a")
	x.equal("stored", x.bodies("shop"), "a b")
	m := x.want(200, "GET /v1/queues/shop/messages/1", "")
	x.equal("message", m.get("message_id")+m.get("properties"), `d1{"event":"push","webhook":"gh"}`)

	// GitHub does not sign the id, so only the body's hash stops a replay under another one.
	for _, id := range []string{"d4", "d5"} {
		anybody.want(201, "POST /hooks/gh", "c", github("new", id, "c")...)
		anybody.want(201, "POST /hooks/gh-body", "d", github("new", id, "d")...)
	}
	x.equal("stored", x.bodies("shop"), "a b c d c")
}

func TestAPurgedDeliveryCanBeDeliveredAgain(t *testing.T) {
	t.Parallel()
	const (
		purge      = "POST /v1/queues/%s/purge"
		deadLetter = "POST /v1/queues/%s/messages/1/dead-letter"
		purgeDead  = "POST /v1/queues/%s%%2F$DeadLetterQueue/purge"
	)
	const forward = "queues: [{name: in, forward_to: to%s}, {name: to}]"
	const topic, subscription = "topics: [{name: in, requires_duplicate_detection: true, subscriptions: [{name: s%s}]}]", "in%2FSubscriptions%2Fs"
	for name, c := range map[string]struct {
		entities, path string
		hook           httpapi.Webhook
		deletion       []string
	}{
		"a queue":                  {deletion: []string{purge}},
		"by body":                  {hook: httpapi.Webhook{Deduplicate: "body"}, deletion: []string{purge}},
		"one message":              {deletion: []string{"DELETE /v1/queues/%s/messages/1"}},
		"dead letters":             {deletion: []string{deadLetter, purgeDead}},
		"some dead letters":        {deletion: []string{deadLetter, purgeDead + "?text=d1"}},
		"after a resubmit":         {deletion: []string{deadLetter, "POST /v1/queues/%s/deadletters/1/resubmit", purge}},
		"duplicate detection":      {entities: "queues: [{name: in, requires_duplicate_detection: true}]", deletion: []string{deadLetter, purgeDead}},
		"jobs":                     {entities: "queues: [{name: in, jobs: {}}]", deletion: []string{purge}},
		"a subscription":           {entities: fmt.Sprintf(topic, ""), path: subscription, deletion: []string{purge}},
		"a rule's copy":            {entities: fmt.Sprintf(topic, ", rules: [{name: r, sql: '1=1', action: 'SET a = 1'}]"), path: subscription, deletion: []string{purge}},
		"a forward":                {entities: fmt.Sprintf(forward, ""), path: "to", deletion: []string{purge}},
		"one forwarded message":    {entities: fmt.Sprintf(forward, ", requires_duplicate_detection: true"), path: "to", deletion: []string{"DELETE /v1/queues/%s/messages/1"}},
		"a subscription's forward": {entities: fmt.Sprintf(topic, ", forward_to: to") + "\nqueues: [{name: to}]", path: "to", deletion: []string{deadLetter, purgeDead + "?text=d1"}},
		"an early signal": {
			entities: "queues: [{name: in, jobs: {}}]", hook: httpapi.Webhook{Signal: &httpapi.WebhookSignal{Name: "paid", Job: "order"}}, deletion: []string{purge},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c.hook.Name, c.hook.Queue, c.hook.Signing = "gh", "in", httpapi.Signing{Provider: "github", Secrets: []string{"key"}}
			x, path := newRig(t, httpapi.Options{Webhooks: []httpapi.Webhook{c.hook}}), cmp.Or(c.path, "in")
			x.want(200, "POST /v1/apply", "name: hooks\n"+cmp.Or(c.entities, "queues: [{name: in}]"))
			const body = `{"order": "o-1"}`
			deliverTwice := func() {
				for range 2 {
					x.want(201, "POST /hooks/gh", body, github("key", "d1", body)...)
				}
			}
			waiting := func() string { return x.want(200, fmt.Sprintf(purge, path)+"?dry_run=true", "").get("messages") }
			deliverTwice()
			x.equal("at first", waiting(), "1")
			for _, line := range c.deletion {
				x.want(200, fmt.Sprintf(line, path), "")
			}
			x.equal("after the deletion", waiting(), "0")
			deliverTwice()
			x.equal("after the redelivery", waiting(), "1")
			if audit, err := inclient.Store(x.client).Audit(t.Context()); err != nil || len(audit.Differences) > 0 {
				t.Errorf("the audit: %+v, %v", audit, err)
			}
		})
	}
}

func TestAPurgeForgetsOnlyTheDeliveriesThatItDeletes(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	sendAll := func() {
		for _, id := range []string{"handled", "moved", "purged"} {
			x.want(201, "POST /hooks/gh", id, github("new", id, id)...)
		}
		x.do(sendToShop, "of a client", "Idempotency-Key: k")
	}
	sendAll()
	got, err := x.client.Receive(t.Context(), api.ReceiveRequest{Path: "shop", Max: 1})
	must(t, err)
	must(t, x.client.Complete(t.Context(), got[0]))
	x.want(200, "POST /v1/queues/shop/messages/2/dead-letter", "")
	x.want(200, "POST /v1/queues/shop/deadletters/2/resubmit?to=bank", "")
	x.equal("purged", x.want(200, "POST /v1/queues/shop/purge", "").get("messages"), "2")
	sendAll()
	x.equal("stored again", x.bodies("shop"), "purged")
}

func TestADefaultQueueTakesTheLargestDelivery(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{Webhooks: []httpapi.Webhook{{Name: "gh", Queue: "in", Signing: httpapi.Signing{Provider: "github", Secrets: []string{"key"}}}}})
	x.want(200, "POST /v1/apply", "{name: hooks, queues: [{name: in}], webhooks: [{name: gh, provider: github, secret: 'env:S', queue: in}]}")
	body := strings.Repeat("x", httpapi.DefaultMaxBody)
	x.want(201, "POST /hooks/gh", body, github("key", "d1", body)...)
}

func TestATokenHolderCannotSuppressADelivery(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	x.want(201, sendToShop, "a", "Idempotency-Key: webhook/gh/id/d1")
	x.want(201, "POST /hooks/gh", "b", github("new", "d1", "b")...)
	x.equal("stored", x.bodies("shop"), "a b")
}

func TestADeliveryWaitsInAQueueThatIsOff(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	must(t, inclient.Store(x.client).SetStatus(t.Context(), "shop", broker.QueueOff))
	x.rejects(409, "QueueDisabled", "off", sendToShop, "a")
	x.want(201, "POST /hooks/gh", "b", github("new", "d1", "b")...)
	x.want(200, "PUT /v1/queues/shop/status", `{"status":"active"}`)
	x.equal("received", x.want(200, "POST /v1/queues/shop/receive?max=9", "").column("body"), "b")
}

func TestSignedTimestampsMustBeRecent(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	const body = `{"id":"evt_1","type":"invoice.paid"}`
	for age, status := range map[time.Duration]int{0: 201, 4 * time.Minute: 201, 6 * time.Minute: 401, -6 * time.Minute: 401} {
		at := fmt.Sprint(time.Now().Add(-age).Unix())
		x.want(status, "POST /hooks/stripe", body, "Stripe-Signature: t="+at+",v1=00,v1="+hex.EncodeToString(mac("whsec_key", at+"."+body)))
		signature := "webhook-signature: v1a,AAAA v1," + base64.StdEncoding.EncodeToString(mac("key", "msg_1."+at+"."+body))
		x.want(status, "POST /hooks/standard", body, "webhook-id: msg_1", "webhook-timestamp: "+at, signature)
		x.want(401, "POST /hooks/standard", body, "webhook-id: msg_2", "webhook-timestamp: "+at, signature)
	}
	x.equal("stored", x.want(200, "GET /v1/queues/shop/messages?where=event%3D'invoice.paid'", "").column("message_id"), "evt_1 msg_1")
}

func TestGenericHMACTakesHexAndBase64(t *testing.T) {
	t.Parallel()
	x := newRig(t, hooks())
	for _, signature := range []string{hex.EncodeToString(mac("key", "a")), "sha256=" + hex.EncodeToString(mac("key", "a")), base64.StdEncoding.EncodeToString(mac("key", "a"))} {
		x.want(201, "POST /hooks/plain", "a", "X-Signature: "+signature)
		x.want(401, "POST /hooks/plain", "a", "X-Signature: "+signature[:len(signature)-4])
	}
	x.equal("stored, without ids to deduplicate by", x.bodies("shop"), "a a a")
}

func TestAnUnusableSecretIsRejectedAndNotRepeated(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	for provider, secret := range map[string]string{"standard-webhooks": "not base64!", "github": ""} {
		_, err := httpapi.New(httpapi.Options{Admin: x.admin, Webhooks: []httpapi.Webhook{{Name: "w", Signing: httpapi.Signing{Provider: provider, Secrets: []string{secret}}}}})
		if err == nil || strings.Contains(err.Error(), "base64!") {
			t.Errorf("%s: got %v", provider, err)
		}
	}
}

func TestCloudEvents(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const post, structured, batch = "POST /v1/queues/shop/cloudevents", "Content-Type: application/cloudevents+json; charset=utf-8", "Content-Type: application/cloudevents-batch+json"
	event := func(id, more string) string {
		return `{"specversion":"1.0","source":"/a b","type":"t","id":"` + id + `"` + more + `}`
	}
	x.want(201, post, "one", "ce-specversion: 1.0", "ce-source: /a%20b", "ce-type: t", "ce-id: 1", "ce-subject: s", "Content-Type: text/plain")
	x.equal("the same event in another mode", x.want(201, post, event("1", ""), structured).get("replayed"), "true")
	x.want(201, post, event("2", `,"data":{"a":1},"size":7,"absent":null`), structured)
	x.want(201, post, "["+event("3", `,"datacontenttype":"text/plain","data":"three"`)+","+event("4", `,"data_base64":"Zm91cg=="`)+"]", batch)
	x.equal("an empty batch", x.want(201, post, "[]", batch).get("receipts"), "[]")
	x.rejects(422, "InvalidValue", "event 1: the event needs the attribute id", post, "["+event("5", "")+","+event("", "")+"]", batch)
	x.rejects(422, "InvalidValue", "ce-specversion", post, "plain")
	x.rejects(422, "InvalidValue", "lower-case", post, event("6", `,"Bad":"x"`), structured)
	x.rejects(422, "InvalidValue", "time", post, event("6", `,"time":"today"`), structured)
	x.rejects(415, "UnsupportedMediaType", "JSON", post, "x", "Content-Type: application/cloudevents+avro")
	x.equal("bodies", x.bodies("shop"), `one {"a":1} three four`)
	m := x.want(200, "GET /v1/queues/shop/messages/2", "")
	x.equal("message", m.get("content_type")+m.get("properties"), `application/json{"ce_id":"2","ce_size":7,"ce_source":"/a b","ce_specversion":"1.0","ce_type":"t","event":"t"}`)
}

func TestACloudEventIsStoredOnceInAnyBatch(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	send := func(path string, ids ...string) *response {
		for i, id := range ids {
			ids[i] = `{"specversion":"1.0","source":"s","type":"t","id":"` + id + `","data":` + id + `}`
		}
		return x.want(201, "POST /v1/"+path+"/cloudevents", "["+strings.Join(ids, ",")+"]", "Content-Type: application/cloudevents-batch+json")
	}
	for path, queue := range map[string]string{"queues/shop": "shop", "topics/shop-news": "shop-news%2FSubscriptions%2Fall"} {
		send(path, "1")
		first, second := send(path, "1", "2", "3"), send(path, "4", "3", "4", "5")
		x.equal("replayed", first.get("replayed")+second.get("replayed"), "falsefalse")
		x.equal("repeats", first.get("receipts", 0, "duplicate")+second.get("receipts", 1, "duplicate")+second.get("receipts", 2, "duplicate"), "truetruetrue")
		again := send(path, "4", "3", "4", "5")
		x.equal("the same batch", again.get("replayed")+again.get("receipts"), "true"+second.get("receipts"))
		x.equal("alone", send(path, "5").get("receipts", 0), second.get("receipts", 3))
		x.equal("stored", x.bodies(queue), "1 2 3 4 5")
	}
}

func TestAWebhookCanSetTheMessageType(t *testing.T) {
	t.Parallel()
	opt := hooks()
	opt.Webhooks[0].TypeFromEvent, opt.Webhooks[1].Type = true, "delivery"
	x := newRig(t, opt)
	x.want(201, "POST /hooks/gh", "a", github("new", "d1", "a")...)
	x.want(201, "POST /hooks/gh-body", "b", github("new", "d2", "b")...)
	x.rejects(422, "InvalidValue", "names no event", "POST /hooks/gh", "c", github("new", "d3", "c")[:2]...)
	x.want(201, sendCloudEvent+"?type_from_event=true", "d", cloudEvent("1")...)
	x.equal("types", x.want(200, "GET /v1/queues/shop/messages", "").column("message_type"), "push delivery t")
}

func TestATopicAnswersWebhooksAndSends(t *testing.T) {
	t.Parallel()
	opt := hooks()
	opt.Webhooks[0].Queue = "front"
	x := newRig(t, opt)
	x.want(200, "POST /v1/apply", `topics: [{name: front, max_message_size: 2MiB, subscriptions: [{name: s, max_size: 2MiB, rules: [{name: r, sql: "event = 'push'"}]}]}]`)
	x.equal("unrouted", x.want(201, "POST /v1/topics/front/messages", "a").get("unrouted"), "true")
	large := strings.Repeat("x", 3<<19)
	x.want(201, "POST /hooks/gh", large, github("new", "copied", large)...)
	x.rejects(429, "QuotaExceeded", "front/Subscriptions/s is full", "POST /v1/topics/front/messages", large, "Idempotency-Key: k", `Parley-Properties: {"event":"push"}`)
	x.want(201, "POST /hooks/gh", large, github("new", "waits", large)...)
	x.rejects(429, "QuotaExceeded", "", "POST /hooks/gh", "a", github("new", "rejected", "a")...)
}
