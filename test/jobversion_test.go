package test

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
	"parley/internal/model"
	"parley/internal/model/convert"
)

var goodVersion, badVersion = strings.Repeat("600d", 16), strings.Repeat("bad0", 16)

// endByVersions has two versions end jobs in each way, all in one turn. A job's id says what happens to it.
func (d jobDesk) endByVersions() {
	ids := []string{"bad-1", "good-1", "bad-2", "bad-3", "unknown", "good-rejects", "bad-rejects", "bad-throws", "bad-is-refused"}
	for _, id := range ids {
		d.start(parley.Outgoing{MessageID: id})
	}
	reader := must(inclient.Store(d.client).OpenReader(d.ctx, "in", model.ReaderOptions{Slots: len(ids), Limit: len(ids)}))
	defer func() { check(reader.Close(d.ctx)) }()
	var turn model.TurnRequest
	for slot := range ids {
		turn.Free = append(turn.Free, slot)
	}
	turn.Empty, turn.Top = len(ids), 1
	units := must(reader.Turn(d.ctx, turn)).Units
	d.equal("delivered", len(units), len(ids))
	turn = model.TurnRequest{Top: 1}
	for _, unit := range units {
		version, what, _ := strings.Cut(unit.Messages[0].MessageID, "-")
		s := model.Settlement{Unit: unit}
		if version != "unknown" {
			s.Ran = &model.Ran{Digest: map[string]string{"good": goodVersion, "bad": badVersion}[version]}
		}
		switch what {
		case "rejects":
			s.Effects = []model.Effect{{Kind: model.EffectDeadLetter, Reason: "Declined"}}
		case "throws":
			s.Verdict, s.FailReason = model.VerdictRollback, model.ReasonHandlerError
		case "is-refused":
			s.Effects = []model.Effect{{Kind: model.EffectEnd, Conversation: "00000000-0000-4000-8000-000000000000"}}
		}
		turn.Settle = append(turn.Settle, s)
	}
	must(reader.Turn(d.ctx, turn))
}

func (d jobDesk) checkVersions(store string) {
	d.Helper()
	const bad = "[bad-is-refused bad-throws bad-rejects bad-3 bad-2 bad-1]"
	for prefix, want := range map[string]string{"bad0": bad, badVersion: bad, goodVersion[:12]: "[good-rejects good-1]", "bad1": "[]"} {
		ids, incomplete := d.search(d.ctx, api.JobFilter{Version: prefix})
		d.equal(store+": "+prefix, ids, want)
		d.equal(store+": skipped", incomplete, "skipped 1 finished job without a version, which workers and older hosts do not record")
	}
	for id, want := range map[string]string{"bad-1": badVersion[:12], "good-rejects": goodVersion[:12], "unknown": ""} {
		job := must(d.admin.Job(d.ctx, api.JobRef{Queue: "in", ID: id}))
		d.equal(store+": the version of "+id, job.EndedBy, want)
		d.equal(store+": the pin of "+id, job.Version, "")
	}
}

func TestJobsAndDeadLettersAreFoundByVersion(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}, max_delivery_count: 1}]")
	d.endByVersions()
	d.checkVersions("Redis")
	_, err := d.admin.SearchJobs(d.ctx, api.JobSearchRequest{Filter: api.JobFilter{Version: "1.2.3"}})
	d.equal("a release number is rejected", errors.Is(err, broker.ErrInvalid), true)

	filter := api.DeadLetterFilter{Version: "bad0"}
	d.equal("dead letters", must(d.admin.SearchDeadLetters(d.ctx, api.DeadLetterSearchRequest{Filter: filter})).Matched, 3)
	d.equal("a stored resubmit", must(d.admin.PlanResubmit(d.ctx, convert.DeadLetterPath("in"), filter)).Stored.Choice, `{"version":"bad0"}`)
	rerun := api.BulkJobsRequest{Action: api.JobsRerun, Filter: api.JobFilter{Version: "bad0"}}
	d.equal("a stored bulk action", string(must(json.Marshal(rerun.Filter))), `{"version":"bad0"}`)
	for want, req := range map[int64]api.BulkRequest{3: {Jobs: &rerun}, 1: {Filter: api.DeadLetterFilter{Version: "600d"}}} {
		_, run, err := d.admin.StartBulkAction(d.ctx, req)
		check(err)
		d.equal("done in bulk", run(d.ctx).Done, want)
	}
	d.equal("the version of a job that is retried", must(d.admin.Job(d.ctx, api.JobRef{Queue: "in", ID: "good-rejects"})).EndedBy, "")
}

func TestAJobIsFoundByTheVersionThatFailedAnAttempt(t *testing.T) {
	d := newJobDesk(t, "[{name: in, jobs: {}, retry: {initial: 0s}}]")
	d.start(parley.Outgoing{MessageID: "tried"})
	reader := must(inclient.Store(d.client).OpenReader(d.ctx, "in", model.ReaderOptions{Slots: 1, Limit: 1}))
	defer func() { check(reader.Close(d.ctx)) }()
	canary := model.Settlement{Verdict: model.VerdictRollback, FailReason: model.ReasonHandlerError, Trial: true, Ran: &model.Ran{Digest: badVersion}}
	for _, s := range []model.Settlement{canary, {Ran: &model.Ran{Digest: goodVersion}}} {
		s.Unit = must(reader.Turn(d.ctx, model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1})).Units[0]
		must(reader.Turn(d.ctx, model.TurnRequest{Top: 1, Settle: []model.Settlement{s}}))
		ids, _ := d.search(d.ctx, api.JobFilter{Version: "bad0"})
		d.equal("found", ids, "[tried]")
	}
	preview := must(d.admin.PreviewBulkJobs(d.ctx, "in", api.BulkJobsRequest{Action: api.JobsRerun, Filter: api.JobFilter{Version: "bad0"}}))
	d.equal("matched and eligible", []int64{preview.Matched, preview.Eligible}, "[1 0]")
}
