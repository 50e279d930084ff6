package httpapi_test

import (
	"strings"
	"testing"

	"parley/api"
	"parley/internal/model"
	"parley/internal/server/httpapi"
)

func TestJobOutputIsStreamedAndResumed(t *testing.T) {
	t.Parallel()
	x := newJobRig(t, httpapi.Options{})
	anna, ben := x.as(x.newToken("anna", api.RoleSend)), x.as(x.newToken("ben", api.RoleSend))
	const output = "GET" + reportJobs + "/a/output"
	uid := anna.startJob("a").get("uid")
	start := anna.want(200, output+"?wait=1ms", "").get("position")
	live, lock := anna.followJob("/a/output/stream"), x.lockJob()
	x.rejects(422, "InvalidValue", "sequence", lock+"output", "x")
	x.rejects(413, "JobDataSizeExceeded", "split it", lock+"output?sequence=1", strings.Repeat("x", model.MaxJobOutputChunk+1))
	x.equal("truncated", x.want(200, lock+"output?sequence=1", "one\n\n").get("is_truncated"), "false")
	live.next()
	seen, first := live.next()
	x.equal("first chunk", first.get("text"), "one\n\n")
	x.want(200, lock+"output?sequence=2", "two")
	x.want(200, lock+"result", "")

	ben.startJob("a")
	resumed := anna.followJob("/a/output/stream?after="+start, "Last-Event-ID: "+seen)
	_, second := resumed.next()
	lastID, last := resumed.next()
	x.equal("resumed", second.get("text")+" "+last.get("status"), "two completed")
	anna.want(204, output+"/stream", "", "Last-Event-ID: "+lastID)
	x.equal("by uid", anna.want(200, output+"?uid="+uid, "").column("type"), "attempt chunk chunk end")
	ben.rejects(404, "JobNotFound", "of its own", output+"?after="+start, "")
	ben.rejects(404, "JobNotFound", "of its own", output+"/stream?after="+start, "")
	x.rejects(422, "InvalidValue", "no position", output+"?after=3", "")
}
