package httpapi_test

import (
	"strings"
	"testing"

	"parley/api"
	"parley/internal/server/httpapi"
)

func TestSchedulesAtRunTime(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const one = " /v1/schedules/tenant%2F17"
	const report = `{"cron":"0 9 * * 1","time_zone":"Europe/Stockholm","queue":"shop","body":"weekly",
		"properties":{"id":9007199254740993,"on":true,"at":"2030-01-01T00:00:00Z"},"property_types":{"at":"time"}}`
	created := x.want(201, "PUT"+one, report)
	for _, again := range []*response{x.want(200, "PUT"+one, report), x.want(200, "GET"+one, "")} {
		x.equal("the same schedule", again.text, created.text)
	}
	if !strings.Contains(created.text, `"id":9007199254740993`) || created.get("name") != "tenant/17" || created.get("property_types", "at") != "time" {
		t.Errorf("got %s", created.text)
	}
	if names := x.want(200, "GET /v1/events?type=definition_altered", "").column("name"); strings.Count(names, "tenant/17") != 1 {
		t.Errorf("one change has the events %s", names)
	}
	x.want(200, "POST"+one+"/pause", "")
	x.equal("paused", x.want(200, "PUT"+one, `{"cron":"@daily","queue":"bank"}`).get("paused"), "true")
	x.rejects(422, "InvalidValue", "EventBridge", "PUT"+one, `{"cron":"0 12 * * ? *","queue":"bank"}`)
	skipping := x.want(200, "PUT"+one, `{"cron":"0 12 * * *","queue":"bank","overlap":"skip"}`)
	if skipping.get("overlap") != "skip" || skipping.get("missed_runs") != "0" {
		t.Errorf("got %s", skipping.text)
	}
	first := x.want(200, "GET /v1/schedules?limit=2", "")
	second := x.want(200, "GET /v1/schedules?limit=1&cursor="+first.get("next_cursor"), "")
	x.equal("pages", first.column("name")+" "+second.column("name"), "interest nightly tenant/17")
	x.equal("of one queue", x.want(200, "GET /v1/schedules?queue=bank", "").column("name"), "interest tenant/17")

	x.rejects(409, "ScheduleNameTaken", "config file", "PUT /v1/schedules/nightly", report)
	x.rejects(409, "ScheduleNameTaken", "config file", "DELETE /v1/schedules/nightly", "")
	x.rejects(409, "ScheduleNameTaken", "run time", "POST /v1/apply", `schedules: [{name: tenant/17, cron: "@daily", queue: shop}]`)
	for more, code := range map[string]string{
		`"time_zone":"Local"`: "InvalidValue", `"overlap":"no"`: "InvalidValue", `"properties":{"a":{}}`: "InvalidValue", `"property_types":{"a":"time"}`: "InvalidValue",
		`"properties":{"parley.planned":"1"}`: "ReservedProperty",
	} {
		x.rejects(422, code, "", "PUT"+one, `{"cron":"@daily","queue":"shop",`+more+`}`)
	}
	if r := x.do("PUT"+one, `{"cron":"@daily","queue":"shop","timezone":"UTC"}`); r.StatusCode != 422 {
		t.Errorf("an unknown field: %s", r.text)
	}
	x.rejects(413, "MessageSizeExceeded", "", "PUT"+one, `{"cron":"@daily","queue":"shop","body":"`+strings.Repeat("x", 17<<10)+`"}`)
	x.want(200, "DELETE"+one, "")
	x.rejects(404, "MessagingEntityNotFound", "", "DELETE"+one, "")
}

func TestAScopeCoversBothQueuesOfASchedule(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	to := func(queue string) string { return `{"cron":"@daily","queue":"` + queue + `"}` }
	shop := x.as(x.newToken("shop", api.RoleManage, "shop*"))
	x.want(201, "PUT /v1/schedules/foreign", to("bank"))
	shop.want(201, "PUT /v1/schedules/own", to("shop-inside"))
	for _, request := range [][2]string{
		{"PUT /v1/schedules/own", to("shop-outside")},
		{"PUT /v1/schedules/own", to("shop-leak")},
		{"PUT /v1/schedules/foreign", to("shop")},
		{"DELETE /v1/schedules/foreign"},
		{"GET /v1/schedules/foreign"},
		{"POST /v1/schedules/foreign/pause"},
		{"DELETE /v1/schedules/foreig"},
	} {
		if r := shop.rejects(403, "Forbidden", "", request[0], request[1]); strings.Contains(r.text, "bank") {
			t.Errorf("%s names the queue: %s", request[0], r.text)
		}
	}
	shop.rejects(403, "Forbidden", "", "PUT /v1/schedules/own", to("bank"))
	shop.rejects(403, "Forbidden", "", "GET /v1/schedules?queue=bank", "")
	x.equal("in scope", shop.want(200, "GET /v1/schedules", "").column("name"), "nightly own")
	x.equal("unchanged", x.want(200, "GET /v1/schedules/foreign", "").get("queue"), "bank")
	shop.want(200, "DELETE /v1/schedules/own", "")
}
