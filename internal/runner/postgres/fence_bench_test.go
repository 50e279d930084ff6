package postgres

import (
	"fmt"
	"testing"
	"time"

	"parley/broker"
	"parley/internal/model"
	"parley/internal/testkit/pgtest"
	"parley/internal/testkit/redistest"
)

// BenchmarkFence measures from Redis's first answer until the fence lifts, after it has lost 10,000 jobs whole. The target is 5 s.
func BenchmarkFence(b *testing.B) {
	const lost = 10_000
	r := newRigOn(b, pgtest.Shared(b))
	r.apply("queues: [{name: work, jobs: {}}]")
	r.queue, r.db.opt.Horizon = "work", time.Hour
	r.register()
	written := r.redis.Written(b)
	reader := must(r.b.OpenReader(b.Context(), "work", model.ReaderOptions{Slots: 1, Limit: 1, Lease: time.Minute, Inbox: true}))
	next := model.TurnRequest{Free: []int{0}, Empty: 1, Top: 1}
	for i := range lost {
		must(r.b.Send(b.Context(), "work", broker.Outgoing{MessageID: fmt.Sprint("job-", i), Body: []byte("order")}))
		d := &delivery{rig: r, reader: reader, unit: must(reader.Turn(b.Context(), next)).Units[0]}
		next.Settle = []model.Settlement{d.claim().commit(model.Effect{Kind: model.EffectJobResult, Queue: "work", Value: []byte("done")}).result.Settlement}
	}
	var fenced time.Duration
	for b.Loop() {
		r.loseWrites(written)
		began, stop := time.Now(), r.run()
		redistest.Eventually(b, "the fence to lift", func() bool { return second(r.b.Job(b.Context(), "work", "job-0", "")) == nil })
		fenced += time.Since(began)
		stop()
		r.wantJob(fmt.Sprint("job-", lost-1), "", "completed done")
	}
	b.Log(r.redis.Client(b).Info(b.Context(), "cpu").Val()) // of the last round
	b.ReportMetric(fenced.Seconds()/float64(b.N), "s/fence")
}
