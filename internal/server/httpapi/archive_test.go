package httpapi_test

import (
	"testing"

	"parley/internal/server/httpapi"
)

func TestTheArchiveIsListedAndReadInPages(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", `{name: audit, queues: [{name: desk, retention: on, archive: on}], services: [{name: Desk, queue: desk}]}`)
	var handle string
	for range 2 {
		handle = x.want(201, "POST /v1/dialogs", `{"from":"Desk","to":"//shop/Stock"}`).get("conversation_handle")
		x.want(201, "POST /v1/dialogs/"+handle+"/messages", "one")
		x.want(201, "POST /v1/dialogs/"+handle+"/messages", "two")
		x.want(200, "POST /v1/dialogs/"+handle+"/end", `{"error_code":5,"description":"<größe>"}`)
	}
	const archive = "GET /v1/queues/desk/archive"
	first := x.want(200, archive+"?limit=1", "")
	x.equal("the error", first.get("items", 0, "error_description"), "<größe>")
	for query, want := range map[string]string{
		"service=Desk&since=1h": "5 5", "cursor=" + first.get("next_cursor"): "5", "service=Other": "", "until=1h": "", "since=2100-01-01T00:00:00Z": "",
	} {
		x.equal(query, x.want(200, archive+"?"+query, "").column("error_code"), want)
	}
	first = x.want(200, archive+"/"+handle+"?limit=1", "")
	second := x.want(200, archive+"/"+handle+"?cursor="+first.get("next_cursor"), "")
	x.equal("the pages", first.get("retained_messages", 0, "body")+" "+second.get("retained_messages", 0, "body"), "one two")
	x.rejects(422, "InvalidValue", "cursor", archive+"/"+handle+"?cursor=x", "")
	x.rejects(422, "InvalidValue", "range is empty", archive+"?since=1h&until=2h", "")
	x.want(404, "GET /v1/queues/shop/archive/"+handle, "")
}
