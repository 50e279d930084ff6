package httpapi_test

import (
	"testing"

	"parley/api"
	"parley/internal/server/httpapi"
)

func TestASenderCancelsOnlyItsOwnScheduledMessages(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	x.want(200, "POST /v1/apply", "{name: jobs, queues: [{name: shop-jobs, jobs: {}}]}")
	ada, bob := x.as(x.newToken("ada", api.RoleSend)), x.as(x.newToken("bob", api.RoleSend))
	for _, queue := range []string{"shop", "shop-news", "shop-jobs"} {
		schedule := func(who *rig, header string) string {
			messages := "POST /v1/queues/" + queue + "/messages"
			return messages + "/" + who.want(201, messages, "a", header).get("sequence_number") + "/cancel"
		}
		delayed, timed, ofManager := schedule(ada, "Parley-Delay: 1h"), schedule(ada, "Parley-Scheduled-Time: 2100-01-01T00:00:00Z"), schedule(x, "Parley-Delay: 1h")
		bob.rejects(404, "MessageNotFound", "by this token", delayed, "")
		ada.rejects(404, "MessageNotFound", "by this token", ofManager, "")
		x.equal("properties", x.want(200, "GET"+delayed[4:len(delayed)-len("/cancel")], "").get("properties"), "{}")
		for range 2 {
			ada.want(200, delayed, "", "Idempotency-Key: k")
		}
		bob.want(404, delayed, "", "Idempotency-Key: k")
		ada.want(404, delayed, "")
		ada.want(200, timed, "", "Idempotency-Key: k")
		ada.want(404, timed, "")
		x.want(200, schedule(ada, "Parley-Delay: 1h"), "")
		x.want(200, ofManager, "")
	}
}

func TestEveryRouteWithANumberChecksTheID(t *testing.T) {
	t.Parallel()
	x := newRig(t, httpapi.Options{})
	const queue = " /v1/queues/shop"
	send := func(headers ...string) string {
		return x.want(201, "POST"+queue+"/messages", "a", append(headers, "Parley-Message-Id: a,b c")...).get("sequence_number")
	}
	dead := func() string {
		seq := send()
		x.want(200, "POST"+queue+"/messages/"+seq+"/dead-letter", "")
		return queue + "/deadletters/" + seq
	}
	deferred := send()
	x.want(200, "POST"+queue+"/locks/"+x.want(200, "POST"+queue+"/receive", "").get("items", 0, "lock_token")+"/defer", "")
	x.rejects(404, "MessageNotFound", "another message", "POST"+dead()+"/replay?plugin=p&message_id=lost", "")
	for request, body := range map[string]string{
		"POST" + queue + "/receive?sequence_number=" + deferred + "&":         "",
		"GET" + queue + "/messages/" + send() + "?":                           "",
		"DELETE" + queue + "/messages/" + send() + "?":                        "",
		"DELETE" + queue + "/messages/" + send("Parley-Delay: 1h") + "?":      "",
		"POST" + queue + "/messages/" + send("Parley-Delay: 1h") + "/cancel?": "",
		"POST" + queue + "/messages/" + send() + "/dead-letter?":              "",
		"POST" + queue + "/messages/" + send() + "/edit?":                     `{"body":"b"}`,
		"GET" + dead() + "?":           "",
		"DELETE" + dead() + "?":        "",
		"POST" + dead() + "/resubmit?": "",
		"POST" + dead() + "/edit?":     `{"body":"b"}`,
	} {
		x.rejects(404, "MessageNotFound", "another message", request+"message_id=lost", body)
		x.want(200, request+"message_id=a%2Cb+c", body)
	}
}
