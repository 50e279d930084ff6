package postgres

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/redistest"
	"parley/internal/testkit/tier"
)

// newEvictingRig has the queue work keep one finished job.
func newEvictingRig(t *testing.T) *rig {
	r := newFencedRig(t, "{name: parents, jobs: {}}")
	r.apply("queues: [{name: work, jobs: {max_finished: 1}}]")
	return r
}

// runJobAndAnother commits the job that waits, and then one that pushes it out of the queue's finished jobs.
func (r *rig) runJobAndAnother() {
	r.runJob().settle()
	r.start("evicts it", "two")
	r.runJob().settle()
}

func (r *rig) awaitEviction(id string) {
	redistest.Eventually(r, "the eviction of "+id, func() bool {
		r.messages("work")
		_, err := r.b.Job(r.Context(), "work", id, "")
		return errors.Is(err, broker.ErrUnknownJob)
	})
}

// startKid has the next workflow of the queue parents start a child, always with the same uid.
func (r *rig) startKid(page model.JournalCommit) {
	page.Page, page.Pages, page.Digest = []byte("start"), 1, "v1"
	r.commitOn("parents", model.Effect{Kind: model.EffectJournal, Journal: &page}, model.Effect{
		Kind: model.EffectChild, From: "parents", Queue: "work", Text: model.ChildStart, UID: "0123456789abcdef",
		Message: broker.Outgoing{MessageID: "kid", Body: []byte("one")},
	})
}

func (r *rig) startKidOfNewParent() {
	must(r.b.Send(r.Context(), "parents", broker.Outgoing{}))
	r.startKid(model.JournalCommit{Outcome: broker.JobCompleted})
}

func TestAStartThatComesAgainIsDroppedAfterItsJobWasEvicted(t *testing.T) {
	tier.Slow(t)
	r := newEvictingRig(t)
	r.send("", "upstream")
	written := r.redis.Written(t)
	start := model.Effect{Kind: model.EffectSendTo, Queue: "work", Message: broker.Outgoing{MessageID: "a", Body: []byte("one")}}
	r.commitWithoutDatabase(start)
	r.runJobAndAnother()
	r.loseWrites(written)
	r.recover()
	r.awaitEviction("a")
	r.commitWithoutDatabase(start)
	r.wantNoMessage()
}

func TestAChildThatIsStartedAgainAfterItsEvictionGivesNoEmptyResult(t *testing.T) {
	tier.Slow(t)
	r := newEvictingRig(t)
	parent := must(r.b.StartedJob(t.Context(), "parents", must(r.b.Send(t.Context(), "parents", broker.Outgoing{MessageID: "parent"}))[0]))
	written := r.redis.Written(t)
	r.startKid(model.JournalCommit{Children: true})
	r.runJobAndAnother()
	r.loseWrites(written)
	r.recover()
	r.awaitEviction("kid")
	r.startKid(model.JournalCommit{Children: true})
	r.messages("work")
	r.wantNoMessage()
	mail := must(r.b.ReadJournal(t.Context(), "parents", parent.UID, 0, true)).Mail
	if len(mail) != 1 || mail[0].Kind != string(broker.JobFailed) || !strings.Contains(string(mail[0].Data), "the child has ended") {
		t.Errorf("the parent was told %+v", mail)
	}
}

// The sender's node may be restored long after Redis has forgotten the start.
func TestAJobWhoseMessageAnEarlierJobHasCommittedIsParked(t *testing.T) {
	tier.Slow(t)
	starts := map[string]func(*rig){
		"a child": (*rig).startKidOfNewParent,
		"a plain job": func(r *rig) {
			r.send("", "upstream")
			r.commitWithoutDatabase(model.Effect{
				Kind: model.EffectSendTo, Queue: "work", UID: "0123456789abcdef", Message: broker.Outgoing{MessageID: "kid", Body: []byte("one")},
			})
		},
	}
	beforeTheClaim := map[string]func(*rig){
		"at once":              func(*rig) {},
		"after a host's crash": func(r *rig) { r.receive(1).claim().die() },
		"after Redis's restart": func(r *rig) {
			r.loseWrites(r.redis.Written(r))
			r.recover()
		},
	}
	for kind, start := range starts {
		for when, happen := range beforeTheClaim {
			t.Run(kind+" "+when, func(t *testing.T) {
				r := newEvictingRig(t)
				r.noteOlderRelease(time.Now().Add(-time.Hour).UnixMilli())
				start(r)
				r.runJobAndAnother()
				r.awaitEviction("kid")
				start(r)
				happen(r)
				r.wantReceiptLost("kid")
				r.wantLogged("one two")
			})
		}
	}
}

func TestARepeatedChildIsParkedBesideAnOlderRelease(t *testing.T) {
	tier.Slow(t)
	r := newEvictingRig(t)
	r.startKidOfNewParent()
	r.runJobAndAnother()
	r.awaitEviction("kid")
	r.actAsOlderRelease()
	r.startKidOfNewParent()
	r.wantReceiptLost("kid")
}

// The receipt cannot resubmit the job, so a later delivery has to end it.
func TestAJobThatGotItsReceiptAsADeadLetterCompletesAfterARetry(t *testing.T) {
	tier.Slow(t)
	for name, hasWorkflows := range map[string]bool{"plain jobs": false, "beside workflows": true} {
		t.Run(name, func(t *testing.T) {
			r := newJobRig(t, "")
			if hasWorkflows {
				r.start("workflow", "")
				r.step("step", broker.JobCompleted).settle()
			}
			r.start("a", "one")
			r.receive(1).claim().end(model.Settlement{Verdict: model.VerdictDeadLetter, Reason: "Bad"}).settle()
			written := r.redis.Written(t)
			must(r.b.RetryJob(t.Context(), "work", "a", ""))
			r.runJob().settle()
			r.recoverFrom(written, func() { r.check(r.b.SetStatus(t.Context(), "work", broker.QueueSendDisabled)) })
			r.check(r.b.SetStatus(t.Context(), "work", broker.QueueActive))
			must(r.b.RetryJob(t.Context(), "work", "a", ""))
			r.receive(1).claim().wantSkipped(model.VerdictCommit).settle()
			r.wantJob("a", "", "completed one")
		})
	}
}
