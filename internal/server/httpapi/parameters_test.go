package httpapi_test

import (
	"cmp"
	"crypto/rand"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"parley/internal/server/httpapi"
	"parley/internal/testkit/tier"
)

// probes has a value for each parameter that changes the result on the fixture of observe. A key is NAME, or OPERATION.NAME.
var probes = map[string]string{
	"Parley-Delay": "1h", "Parley-Scheduled-Time": "2100-01-01T00:00:00Z", "Parley-Ttl": "1h", "Parley-Properties": `{"probe":1}`,
	"traceparent": "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "tracestate": "probe=1", "baggage": "probe=1",
	"limit": "1", "cursor": "OTk5OTk5", "where": "n = 1", "param": "n:=2", "since": "2100-01-01T00:00:00Z", "until": "2000-01-01T00:00:00Z",
	"dry_run": "true", "max": "2", "next_session": "true", "sequence_number": "7", "queue": "bank", "state": "ER", "type": "purged",
	"Prefer": "reply", "type_from_event": "true", "force": "true", "prune": "true", "from": "//not/There", "call.to": "//shop/Web", "call.contract": "none", "access_token": "parley_wrong",
	"listEvents.cursor": "OTk5OTk5OTk5OTk5OS0w", "listQueues.cursor": "fg", "listTopics.cursor": "fg", "listSchedules.cursor": "fg",
	"listSessions.cursor": "fg", "listDefinitions.cursor": "fg", "getTrace.queue": "shop-small",
	"resubmit.to": "extra", "version": "abcd", "wait": "6m", // past the limit: no test waits for a duration
}

// prerequisites is what a request needs besides, for a parameter to matter.
var prerequisites = map[string]string{
	"param": "where=n+%3D+@n", "tracestate": "traceparent: " + probes["traceparent"], "deleteQueue.dry_run": "force=true",
}

// unprobed are the parameters whose effect needs a running plugin, a clock or a stream.
var unprobed = regexp.MustCompile(`^(deployPlugin|rollBackPlugin|promotePlugin|replay|listPlugins|listHosts|streamEvents)\.|ResubmitJob\.rate$|^resumeResubmitJob\.wait$` +
	`|^startBulk|\.in_bodies$` + // TestSearchAndBulkActions has them
	`|^(startJob|listJobs|getJob|waitForJob|streamJob|cancelJob|signalJob|startAndSignalJob|retryJob|supplyStepResult)\.` + // they need a job queue; queuejobs_test.go has them
	`|^(searchJobs|previewBulkJobs|planRerun|rerunJob|forgetJob)\.` + // jobsearch_test.go has them
	`|^(receiveTasks|listHistories)\.` + // tasks_test.go has them
	`|^(listArchive|getTranscript)\.` + // archive_test.go has them
	`|JobOutput\.` + // joboutput_test.go has them
	`|\.Parley-Idempotency-Window$|^receive\.one_per_group$` + // workers_test.go has them
	`|^cancelMessage\.Idempotency-Key$` + // cancel_test.go has it
	`|\.message_id$` + // TestEveryRouteWithANumberChecksTheID has it
	`|^listWorkers\.` + // TestWorkersAreListedWithTheirQueues has them
	`|^(getPlugin|listPluginLogs|streamPluginLogs)\.` + // pluginactivity_test.go has them
	`|^(setPluginValues|deletePlugin|listUsage)\.` + // templates_test.go has them
	`|^getTrace\.sequence_number$` + // it needs a long queue
	`|^testRules\.(Parley-(Message-Type|Delay|Scheduled-Time)|trace|baggage)`) // the verdict is that of a real send, whose rules do not see these

const probedEntities = `{name: probed, queues: [{name: extra}], topics: [{name: shop-rules, subscriptions: [{name: s, rules: [{name: r, action: "SET seen = 1", sql: "
  sys.MessageId = 'x' OR sys.SessionId = 'x' OR sys.CorrelationId = 'x' OR sys.Subject = 'x' OR sys.To = 'x' OR sys.ReplyTo = 'x' OR
  sys.ReplyToSessionId = 'x' OR sys.PartitionKey = 'x' OR sys.TimeToLive IS NULL"}]}]}]}`

var probedQueues = []string{"shop", "shop-news%2FSubscriptions%2Fall", "shop-stock"}

// volatile matches what differs between two runs of one request.
var volatile = regexp.MustCompile(`\d{4}-\d\d-\d\dT[\d:.]+Z|[0-9a-f-]{36}|"(message_id|ce_id|id|job|client|parley.uid|next_cursor)":"[^"]*"|sequence_number":\d+|"\w*(_ms|seconds)":[\d.]+`)

// probeFixture is a namespace with a little of everything.
type probeFixture struct {
	*rig
	handle string
}

func newProbeFixture(t *testing.T) probeFixture {
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", probedEntities)
	x.want(201, "POST /v1/queues/shop/batch", `{"messages":[{"properties":{"n":1}},{"properties":{"n":2}},{"body":"first","message_id":"p1"},
		{"session_id":"a","properties":{"n":2}},{"session_id":"b"}]}`)
	x.want(200, "POST /v1/queues/shop/messages/1/dead-letter", "")
	x.want(200, "POST /v1/queues/shop/messages/2/dead-letter", "")
	x.want(201, "POST /v1/queues/extra/messages", "")
	x.want(200, "POST /v1/queues/extra/receive", "")
	x.want(201, "POST /v1/dialogs", completions["beginDialog"].body)
	return probeFixture{x, x.want(201, "POST /v1/dialogs", completions["beginDialog"].body).get("conversation_handle")}
}

// observe sends a request twice, and returns the answers and the messages that it may have stored. Each of parameters is "name=value" for the
// query, or "Name: value".
func (f probeFixture) observe(op *specOperation, parameters ...string) (seen string, status int) {
	queue, body, query, headers := "shop", "", url.Values{}, []string{}
	switch {
	case op.ID == "testRules":
		queue = "shop-rules%2FSubscriptions%2Fs"
	case op.ID == "purge":
		queue = "shop%2F$DeadLetterQueue"
	case op.ID == "deleteQueue":
		queue = "extra"
	case op.ID == "call":
		query = url.Values{"from": {"//shop/Web"}, "to": {"//shop/Stock"}, "wait": {"1ms"}}
	case op.ID == "setTimer":
		body = `{"after":"1h"}`
	case op.ID == "plan", op.ID == "apply":
		body = `{name: probed, queues: [{name: extra}]}`
	case strings.HasPrefix(op.ID, "sendBatch"):
		body = `{"messages":[{}]}`
	case strings.HasPrefix(op.ID, "sendCloudEvents"):
		headers = []string{"ce-specversion: 1.0", "ce-source: s", "ce-type: t"}
	}
	for _, p := range slices.DeleteFunc(parameters, func(p string) bool { return p == "" }) {
		if more, _ := url.ParseQuery(p); strings.Contains(p, ": ") {
			headers = append(headers, p)
		} else {
			for name := range more {
				query.Set(name, more.Get(name))
			}
		}
	}
	x := f.rig
	if query.Has("access_token") {
		x = x.as("")
	}
	line := strings.NewReplacer("{queue}", queue, "{topic}", "shop-news", "{handle}", f.handle, "{kind}", "service", "{id}", "p1", "{sequence_number}", "1").Replace(op.line)
	for range 2 {
		r := x.do(line+"?"+query.Encode(), body, append(headers, "ce-id: "+rand.Text())...)
		seen, status = seen+r.text, cmp.Or(status, r.StatusCode)
	}
	for _, queue := range probedQueues {
		seen += f.do("GET /v1/queues/"+queue+"/messages", "").text
	}
	return volatile.ReplaceAllString(strings.NewReplacer(f.client.Namespace(), "", `"probe"`, "probe").Replace(seen), ""), status
}

func TestEveryParameterHasAnEffect(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	shared, forSends := newProbeFixture(t), newProbeFixture(t)
	for _, op := range parseSpec(t, []byte(shared.want(200, "GET /openapi.json", "").text)).operations() {
		observe := func(parameters ...string) (string, int) {
			if strings.HasPrefix(op.line, "GET") || op.ID == "testRules" {
				return shared.observe(op, parameters...)
			}
			if strings.HasPrefix(op.ID, "send") || op.ID == "call" {
				for _, queue := range probedQueues {
					forSends.want(200, "POST /v1/queues/"+queue+"/purge", "")
				}
				return forSends.observe(op, parameters...)
			}
			var seen string
			var status int
			t.Run(op.ID, func(t *testing.T) { seen, status = newProbeFixture(t).observe(op, parameters...) })
			return seen, status
		}
		baselines := map[string]string{}
		for _, p := range op.Parameters {
			name := op.ID + "." + p.Name
			if p.In == "path" || unprobed.MatchString(name) {
				continue
			}
			besides := cmp.Or(prerequisites[name], prerequisites[p.Name])
			if _, known := baselines[besides]; !known {
				baselines[besides], _ = observe(besides)
				if again, _ := observe(besides); again != baselines[besides] {
					t.Errorf("%s differs by itself:\n%s\n%s", op.ID, again, baselines[besides])
				}
			}
			value := cmp.Or(probes[name], probes[p.Name], "probe")
			if p.Name == "Idempotency-Key" {
				value = op.ID
			}
			parameter := p.Name + "=" + url.QueryEscape(value)
			if p.In == "header" {
				parameter = p.Name + ": " + value
			}
			if seen, status := observe(besides, parameter); seen == baselines[besides] {
				t.Errorf("%s has no effect with %q; if that value cannot have one, add another to probes: %.500s", name, value, seen)
			} else if p.In == "header" && status == 422 && !strings.Contains(seen, "NotInContract") {
				t.Errorf("%s is rejected: %.300s", name, seen)
			}
		}
	}
}

func TestInputThatWouldBeIgnoredIsRejected(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	n := x.deadLetter("shop", "kept", "Bad")
	dialog := "POST /v1/dialogs/" + x.want(201, "POST /v1/dialogs", completions["beginDialog"].body).get("conversation_handle") + "/messages"
	for _, header := range []string{"Parley-Delay: 1h", "Parley-Scheduled-Time: 2100-01-01T00:00:00Z", "Parley-TTL: 1h", "Parley-Session-Id: s"} {
		x.rejects(422, "InvalidValue", "does not apply", dialog, "", header)
		x.rejects(422, "InvalidValue", "does not apply", "POST /v1/calls"+completions["call"].query, "", header)
		x.rejects(422, "InvalidValue", "does not apply", "POST /v1/queues/shop/deadletters/"+n+"/resubmit", "", header)
	}
	const purge = "POST /v1/queues/shop/deadletters/purge"
	x.rejects(422, "InvalidValue", "takes no body", purge, `{"dry_run":true}`)
	x.rejects(422, "InvalidValue", "%25", purge+"?where=a+LIKE+'x%'", "")
	x.rejects(422, "InvalidValue", "repeated", purge+"?dry_run=false&dry_run=true", "")
	x.rejects(422, "InvalidValue", "empty", purge+"?group=", "")
	x.rejects(422, "InvalidValue", "UTF-8", "POST /v1/queues/shop/receive?session=M%FCller", "")
	x.rejects(422, "InvalidValue", "queue", "GET /v1/traces/m?sequence_number=1", "")
	x.rejects(422, "InvalidValue", "one JSON object", "POST /v1/queues/shop/batch", `{"messages":[{"body":"a"}],"messages":[{"body":"b"}]}`)
	for _, body := range []string{`{"body":"M` + "\xfc" + `ller"}`, `{"body":"\ud800"}`, `{"body":"a","body":"b"}`} {
		x.rejects(400, "InvalidValue", "not valid JSON", "POST /v1/queues/shop/deadletters/"+n+"/edit", body)
	}
	x.equal("dead letters", x.want(200, "GET /v1/queues/shop/deadletters", "{}").column("body"), "kept")
	x.equal("sent", x.bodies("shop-stock"), "")
}
