package httpapi_test

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/server/httpapi"
	"parley/internal/testkit/redistest"
)

// Each parameter of a change is in one of these lists, as NAME or OPERATION.NAME. They are written independently of the routes.
var (
	selectingParameters = strings.Fields(`queue group since until reason message_type version text in_bodies where param status id_prefix search action
		uid message_id to from plugin sha256 contract session next_session one_per_group conversation sequence_number sequence
		all prune force dry_run allow canary shadow trial_timeout replace_input rate type_from_event
		startJob.Parley-Message-Id Parley-Delay Parley-Debounce Parley-Scheduled-Time Parley-Ttl Idempotency-Key`)
	otherParameters = strings.Fields(`wait max prefetch parallel source commit note step access_token lock_token
		Parley-Message-Id Parley-Session-Id Parley-Message-Type Parley-Priority Parley-Properties Parley-Correlation-Id Parley-Subject Parley-To Parley-Reply-To
		Parley-Reply-To-Session-Id Parley-Partition-Key Parley-Idempotency-Window Parley-Signature traceparent tracestate baggage Prefer`)
)

var pathParameter = regexp.MustCompile(`\{\w+\}`)

func TestNoBlankOrRepeatedValueChangesAnything(t *testing.T) {
	t.Parallel()
	x := newProbeFixture(t)
	x.want(200, "POST /v1/apply", "{name: jobs, queues: [{name: shop-jobs, jobs: {}}, {name: worker}]}")
	x.want(201, "POST /v1/queues/shop-jobs/jobs", "", "Parley-Message-Id: j")
	rdb := redistest.Shared(t).Client(t)
	dump := func() string { return redistest.Dump(t, rdb, "{"+x.client.Namespace()+"/*") }
	for _, key := range rdb.Keys(t.Context(), "{"+x.client.Namespace()+"/*").Val() { // so that none expires during a slow run
		must(t, rdb.Persist(t.Context(), key).Err())
	}
	before := dump()
	for _, op := range parseSpec(t, []byte(x.want(200, "GET /openapi.json", "").text)).operations() {
		if strings.HasPrefix(op.line, "GET") || strings.Contains(op.line, "/hooks/") {
			continue
		}
		queue := "shop"
		if strings.Contains(op.line, "/jobs") {
			queue = "shop-jobs"
		}
		names := strings.NewReplacer("{queue}", queue, "{topic}", "shop-news", "{sequence_number}", "1", "{handle}", x.handle)
		fill := func(line string) string { return pathParameter.ReplaceAllString(names.Replace(line), "j") }
		for _, p := range op.Parameters {
			switch selects := slices.Contains(selectingParameters, p.Name) || slices.Contains(selectingParameters, op.ID+"."+p.Name); {
			case p.In == "path":
				x.want(422, fill(strings.Replace(op.line, "{"+p.Name+"}", "%20", 1)), "")
				for _, lost := range []string{"", ".", ".."} {
					x.rejects(404, "RouteNotFound", "", fill(strings.Replace(op.line, "{"+p.Name+"}", lost, 1)), "")
				}
			case !selects && !slices.Contains(otherParameters, p.Name):
				t.Errorf("%s: say whether %s selects", op.ID, p.Name)
			case selects && p.In == "query":
				for _, blank := range []string{"", " \t"} {
					x.rejects(422, "InvalidValue", p.Name+" is empty", fill(op.line)+"?"+p.Name+"="+url.QueryEscape(blank), "")
				}
				want := p.Name + " is repeated"
				second := "2"
				if op.ID == "receive" && slices.Contains([]string{"sequence_number", "message_id"}, p.Name) || p.Name == "param" || op.ID == "repair" { // lists
					want, second = p.Name+" is empty", ""
				}
				x.rejects(422, "InvalidValue", want, fill(op.line)+"?"+p.Name+"=1&"+p.Name+"="+second, "")
			case selects && op.ID != "testRules": // that one changes nothing
				body, headers := headerProbe(op.ID)
				x.rejects(422, "InvalidValue", p.Name, fill(op.line), body, append(headers, p.Name+": ")...)
				x.rejects(422, "InvalidValue", p.Name, fill(op.line), body, append(headers, p.Name+": 1h", p.Name+": 2h")...)
			}
		}
		if after := dump(); after != before {
			t.Errorf("%s has changed Redis", op.ID)
			before = after
		}
	}
}

// headerProbe returns what a request needs for its headers to be read.
func headerProbe(operation string) (body string, headers []string) {
	switch {
	case strings.HasPrefix(operation, "sendBatch"):
		return `{"messages":[{}]}`, nil
	case strings.HasPrefix(operation, "sendCloudEvents"):
		return "", []string{"ce-specversion: 1.0", "ce-source: s", "ce-type: t", "ce-id: 1"}
	case operation == "startAndSignalJob":
		return `{}`, nil
	}
	return "", nil
}

func TestHarmlessBlanksStillWork(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(201, "POST //v1/queues/shop/messages", "", "Parley-Message-Id: ", "Parley-Session-Id: ") // after a base URL with a slash
	x.want(200, "GET /v1/queues/shop/deadletters?group=&until=%20", "")
	x.equal("received", x.want(200, "POST /v1/queues/shop/receive?wait=&max=", "").column("sequence_number"), "1")
}

func TestADocumentThatDefinesNothingPrunesNothing(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", "{name: own, queues: [{name: kept}]}")
	x.rejects(422, "InvalidValue", "defines no entities", "POST /v1/apply?prune=true", "{name: own, storage_format: 4}")
	x.rejects(422, "InvalidValue", "queues is blank", "POST /v1/apply?prune=true", "name: own\nqueues:\ntopics: []")
	warnings := x.want(200, "POST /v1/plan", "{name: own, queues: [{name: kept, retention: on}]}").get("warnings")
	if !strings.Contains(warnings, "keeps nothing") {
		t.Errorf("the warnings are %s", warnings)
	}
	x.want(200, "GET /v1/queues/kept", "")
}

func TestAHandleWorksInCapitals(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	handle := x.want(201, "POST /v1/dialogs", completions["beginDialog"].body).get("conversation_handle")
	x.want(201, "POST /v1/dialogs/"+strings.ToUpper(handle)+"/messages", "x")
	query := "?conversation=" + strings.ToUpper(x.want(200, "GET /v1/queues/shop-stock/messages", "").column("conversation_handle"))
	x.equal("peeked", x.want(200, "GET /v1/queues/shop-stock/messages"+query, "").column("body"), "x")
	x.equal("received", x.want(200, "POST /v1/queues/shop-stock/receive"+query, "").column("body"), "x")
}
