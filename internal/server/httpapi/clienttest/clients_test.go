// Package clienttest runs clients that others wrote against the HTTP API. It is a module of its own, so that Parley does not depend on them.
// Run it with make test-api.
package clienttest

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"testing"

	cloudevents "github.com/cloudevents/sdk-go/v2"
	cehttp "github.com/cloudevents/sdk-go/v2/protocol/http"

	"parley/api"
	"parley/internal/testkit/apitest"
	"parley/internal/testkit/redistest"
)

func TestMain(m *testing.M) { redistest.Main(m) }

const (
	hookSecret = "HOOK_SECRET=whsec_dGVzdHMgb25seSwgbmV2ZXIgZGVwbG95ZWQh"
	config     = `
host: {api: {listen: "127.0.0.1:0"}}
queues: [{name: github}, {name: stripe}, {name: standard}, {name: events-js}, {name: events-go}, {name: stream}]
webhooks:
  - {name: github, provider: github, secret: "env:HOOK_SECRET", queue: github, deduplicate: body}
  - {name: stripe, provider: stripe, secret: "env:HOOK_SECRET", queue: stripe}
  - {name: standard, provider: standard-webhooks, secret: "env:HOOK_SECRET", queue: standard}`
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// TestNodeClients lints the OpenAPI document, generates a TypeScript client from it, and runs the tests in the folder test.
func TestNodeClients(t *testing.T) {
	namespace := apitest.NewNamespace(t, redistest.Shared(t).URL(), redistest.Namespace(t), hookSecret)
	h, other := namespace.Serve(config), namespace.Serve(config)
	var document json.RawMessage
	h.Want(200, &document, "GET /openapi.json", "")
	must(t, os.RemoveAll("build"))
	must(t, os.Mkdir("build", 0o755))
	must(t, os.WriteFile("build/openapi.json", document, 0o644))
	for _, script := range []string{"lint-spec", "generate", "check", "test"} {
		cmd := exec.CommandContext(t.Context(), "npm", "run", "--silent", script)
		cmd.Env = append(os.Environ(), hookSecret, "API_URL="+h.URL, "API_OTHER_URL="+other.URL, "API_TOKEN="+namespace.Token,
			"REDOCLY_TELEMETRY=off", "REDOCLY_SUPPRESS_UPDATE_NOTICE=true", "NPM_CONFIG_UPDATE_NOTIFIER=false")
		out, err := cmd.CombinedOutput()
		if t.Logf("npm run %s\n%s", script, out); err != nil {
			t.Errorf("npm run %s: %v", script, err)
		}
	}
}

func TestTheCloudEventsSDKForGo(t *testing.T) {
	namespace := apitest.NewNamespace(t, redistest.Shared(t).URL(), redistest.Namespace(t), hookSecret)
	h := namespace.Serve(config)
	sink, bearer := h.URL+"/v1/queues/events-go/cloudevents", "Bearer "+namespace.Token
	var want []string
	events := func(mode string) (all []cloudevents.Event) {
		for i, data := range []struct {
			contentType string
			value       any
			body        string
		}{{"application/json", map[string]int{"total": 7}, `{"total":7}`}, {"text/plain", "för", "för"}, {"application/octet-stream", []byte{0xff, 0}, "\xff\x00"}} {
			e := cloudevents.NewEvent()
			e.SetID(fmt.Sprint(mode, i))
			e.SetSource("/shop")
			e.SetType("order.paid")
			e.SetSubject("order 7")
			e.SetExtension("tenant", "north")
			must(t, e.SetData(data.contentType, data.value))
			all, want = append(all, e), append(want, fmt.Sprint(e.ID(), " order.paid north order 7 ", data.contentType, " ", data.body))
		}
		return all
	}

	client, err := cloudevents.NewClientHTTP(cehttp.WithTarget(sink), cehttp.WithHeader("Authorization", bearer))
	must(t, err)
	for mode, ctx := range map[string]context.Context{"binary": cloudevents.WithEncodingBinary(t.Context()), "structured": cloudevents.WithEncodingStructured(t.Context())} {
		for _, e := range slices.Repeat(events(mode), 2) { // the repeats are dropped
			if result := client.Send(ctx, e); !cloudevents.IsACK(result) {
				t.Fatalf("%s: %v", e.ID(), result)
			}
		}
	}
	req, err := cloudevents.NewHTTPRequestFromEvents(t.Context(), sink, events("batch"))
	must(t, err)
	req.Header.Set("Authorization", bearer)
	resp, err := http.DefaultClient.Do(req)
	must(t, err)
	defer resp.Body.Close()

	var page struct {
		Items []struct {
			Properties map[string]string
			Body       []byte `json:"body_base64"`
			Text       string `json:"body"`
			api.StandardProperties
		}
	}
	h.Want(200, &page, "GET /v1/queues/events-go/messages", "")
	var got []string
	for _, m := range page.Items {
		got = append(got, fmt.Sprintf("%s %s %s %s %s %s", m.Properties["ce_id"], m.Properties["event"], m.Properties["ce_tenant"], m.Subject, m.ContentType, m.Body))
	}
	if !slices.Equal(got, want) {
		t.Errorf("the batch got %s; stored %q, want %q", resp.Status, got, want)
	}
}
