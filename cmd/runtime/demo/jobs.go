package demo

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"parley/api"
	"parley/broker"
	"parley/host"
	"parley/host/native"
)

// reports is the job queue, and the native handler on it.
const reports = "reports"

func reportQueue() broker.QueueSettings {
	q := broker.DefaultQueue(reports, false)
	q.Jobs, q.OnDeadLetter = broker.DefaultJobs(), "park"
	return q
}

func reportPlugin() (host.PluginConfig, error) {
	runner, err := native.New(native.HandlerFunc(renderReport), native.Options{Name: reports})
	return host.PluginConfig{Name: reports, Queue: reports, Runner: runner}, err
}

// renderReport takes 10 ms for each of the pages that the body asks for.
func renderReport(ctx context.Context, m *native.Message) error {
	pages, err := strconv.Atoi(string(m.Body))
	if err != nil {
		return err
	}
	for page := 1; page <= pages; page++ {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(10 * time.Millisecond):
		}
		if err := m.Progress(fmt.Appendf(nil, `{"done":%d,"total":%d}`, page, pages)); err != nil {
			return err
		}
	}
	return m.SetResult(fmt.Appendf(nil, `{"pages":%d}`, pages))
}

// jobs awaits the result of a short job, and cancels a long one once it has reported progress.
func (d *demo) jobs(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	short, err := d.client.StartJob(ctx, reports, api.Outgoing{MessageID: "weekly", Body: []byte("3")})
	if err != nil {
		return err
	}
	if short, err = d.client.WaitJob(ctx, short.JobRef); err != nil {
		return err
	}
	long, err := d.client.StartJob(ctx, reports, api.Outgoing{MessageID: "yearly", Body: []byte("5000")})
	if err != nil {
		return err
	}
	err = d.until(ctx, "the progress of a job", func() (reported bool, err error) {
		long, err = d.client.Job(ctx, long.JobRef)
		return long.Progress != nil, err
	})
	if err != nil {
		return err
	}
	if _, err := d.client.CancelJob(ctx, long.JobRef); err != nil {
		return err
	}
	ended, err := d.client.WaitJob(ctx, long.JobRef)
	if err != nil {
		return err
	}
	d.head("9. On a job queue, each message has a status, progress and a result:")
	d.say("   job %s was awaited: %s, with the result %s", short.ID, short.Status, short.Result)
	d.say("   job %s was %s at %s, and is now %s, with %d failed attempts", long.ID, long.Status, long.Progress, ended.Status, len(ended.AttemptHistory))
	d.check("the result of the short job", string(short.Result), `{"pages":3}`)
	d.check("the last progress of the short job", string(short.Progress), `{"done":3,"total":3}`)
	d.check("the status of the long job", ended.Status, broker.JobCancelled)
	d.check("failed attempts of the long job", len(ended.AttemptHistory), 0)
	return nil
}
