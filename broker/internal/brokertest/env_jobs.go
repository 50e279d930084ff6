package brokertest

import (
	"fmt"
	"time"

	"parley/broker"
	"parley/internal/model"
)

const jobQueue = "jobs"

// jobs adds helpers for job queues to an env.
type jobs struct {
	part
	model.Jobs
}

// jobs defines jobQueue, whose failures back off for a minute and are dead-lettered the second time.
func (e *env) jobs(changes ...func(*broker.QueueSettings)) jobs {
	e.t.Helper()
	q := broker.DefaultQueue(jobQueue, false)
	q.Jobs, q.OnDeadLetter, q.MaxDelivery, q.Retry.Initial = broker.DefaultJobs(), "park", 2, time.Minute
	for _, change := range changes {
		change(&q)
	}
	e.apply(broker.Definitions{Queues: []broker.QueueSettings{q}})
	return jobs{part{e.base, e}, e.h.Peer.(model.Jobs)}
}

func (js jobs) send(opt broker.SendOptions, m broker.Outgoing) model.Receipt {
	js.t.Helper()
	sent, err := js.h.Broker.(model.OptionSender).SendWith(js.ctx, jobQueue, opt, m)
	if err != nil {
		js.t.Fatalf("start job %s: %v", m.MessageID, err)
	}
	return sent.Receipts[0]
}

func (js jobs) start(id string, delay time.Duration) model.Receipt {
	js.t.Helper()
	m := message(id)
	m.Delay = delay
	return js.send(broker.SendOptions{}, m)
}

func (js jobs) debounce(id, body string, period time.Duration) broker.Job {
	js.t.Helper()
	return js.must(js.StartedJob(js.ctx, jobQueue, js.send(broker.SendOptions{}, broker.Outgoing{MessageID: id, Body: []byte(body), Debounce: period})))
}

func (js jobs) must(job broker.Job, err error) broker.Job {
	js.t.Helper()
	if err != nil {
		js.t.Fatal(err)
	}
	return job
}

// is checks the status of the id's current job, and returns the job.
func (js jobs) is(id string, want broker.JobStatus) broker.Job {
	js.t.Helper()
	job := js.must(js.Job(js.ctx, jobQueue, id, ""))
	js.equal("status of job "+id, job.Status, want)
	return job
}

func (js jobs) gone(id string) {
	js.t.Helper()
	_, err := js.Job(js.ctx, jobQueue, id, "")
	js.wantErr("job "+id, err, broker.ErrUnknownJob)
}

func (js jobs) cancel(id string) broker.Job {
	js.t.Helper()
	return js.must(js.CancelJob(js.ctx, jobQueue, id, ""))
}

// list pages through the jobs with a status, and returns their ids.
func (js jobs) list(status broker.JobStatus, pageSize int) (ids []string) {
	js.t.Helper()
	for cursor := ""; ; {
		page, err := js.ListJobs(js.ctx, jobQueue, status, cursor, pageSize)
		if err != nil || len(page.Jobs) > pageSize {
			js.t.Fatalf("list %q: %d jobs, %v", status, len(page.Jobs), err)
		}
		for _, job := range page.Jobs {
			ids = append(ids, job.ID)
		}
		if cursor = page.Next; cursor == "" {
			return ids
		}
	}
}

// empty checks that no message is left, and that the queue is consistent.
func (js jobs) empty() {
	js.t.Helper()
	js.equal("messages", fmt.Sprintf("%+v", js.env.queue(jobQueue).Counts), fmt.Sprintf("%+v", broker.Counts{}))
	js.env.audit(jobQueue)
}

// inboxWorker opens a reader whose attempts commit in a database first.
func (js jobs) inboxWorker() *worker {
	js.t.Helper()
	return js.env.openWith(js.h.Broker, jobQueue, model.ReaderOptions{Slots: 1, Limit: 100, Inbox: true})
}

func result(text string) model.Effect {
	return model.Effect{Kind: model.EffectJobResult, Queue: jobQueue, Value: []byte(text)}
}
