package server

import (
	"context"
	"strings"
	"testing"

	"parley/internal/runner/native"
)

func TestStartUpChecksKnowTheTopicsOfTheConfigFile(t *testing.T) {
	t.Parallel()
	path, _ := secretFile(t)
	const topic = "topics: [{name: events, subscriptions: [{name: all}]}]\n"
	webhook := func(queue string) string {
		return topic + "webhooks: [{name: h, provider: hmac, secret: 'file:" + path + "', queue: " + queue + "}]"
	}
	if s, err := openEmbedded(t, webhook("events")); err != nil || deliverSigned(t, s, validSecret) != 201 {
		t.Errorf("a webhook for a topic: %v", err)
	}
	if _, err := openEmbedded(t, webhook("evnts")); err == nil || !strings.Contains(err.Error(), "did you mean") {
		t.Errorf("a misspelt topic: %v", err)
	}
	ignore := native.HandlerFunc(func(context.Context, *native.Message) error { return nil })
	if _, err := openEmbedded(t, topic, Handler{Queue: "events", Handler: ignore}); err == nil || !strings.Contains(err.Error(), "events/Subscriptions/NAME") {
		t.Errorf("a handler on a topic: %v", err)
	}
}
