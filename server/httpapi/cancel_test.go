package httpapi_test

import (
	"testing"

	"parley/api"
	"parley/server/httpapi"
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
