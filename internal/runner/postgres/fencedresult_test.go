package postgres

import (
	"testing"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

func TestAChildThatCommitsBehindTheFenceTellsItsParentItsResult(t *testing.T) {
	tier.Slow(t)
	r := newFencedRig(t, "{name: kids, jobs: {}}")
	parent := r.start("a", "")
	r.requestChild(model.ChildStart, 1)
	r.queue = "kids"
	running := r.receive(1).claim()
	r.loseWrites(r.redis.Written(t)) // a restart that loses nothing
	running.commit(model.Effect{Kind: model.EffectJobResult, Queue: "kids", Value: []byte("42")}).settle()
	r.queue = "work"
	r.recover()
	var mail []model.JobMail
	redistest.Eventually(t, "the child's outcome", func() bool {
		r.messages("work")
		mail = must(r.b.ReadJournal(t.Context(), "work", parent.UID, 0, true)).Mail
		return len(mail) > 0
	})
	if mail[0].Kind != string(broker.JobCompleted) || string(mail[0].Data) != "42" {
		t.Errorf("the parent hears %s with %q", mail[0].Kind, mail[0].Data)
	}
	if child := must(r.b.Job(t.Context(), "kids", "kid", "")); string(child.Result) != "42" {
		t.Errorf("the child has the result %q", child.Result)
	}
}
