package client_test

import (
	"context"
	"fmt"
	"log"

	"parley/api"
	"parley/broker"
	"parley/client"
	"parley/internal/hidden/inclient"
)

// embeddedJobs opens an in-memory broker with the job queue "reports".
func embeddedJobs(ctx context.Context) *client.Client {
	c, err := client.OpenEmbedded(ctx, client.Options{})
	if err != nil {
		log.Fatal(err)
	}
	reports := broker.DefaultQueue("reports", false)
	reports.Jobs, reports.OnDeadLetter = broker.DefaultJobs(), "park"
	if _, err = inclient.Store(c).Apply(ctx, broker.Definitions{Queues: []broker.QueueSettings{reports}}, false); err != nil {
		log.Fatal(err)
	}
	return c
}

func ExampleClient_StartJob() {
	ctx := context.Background()
	c := embeddedJobs(ctx)
	defer c.Close()
	go func() { // a worker, usually in another process
		for d, err := range c.Messages(ctx, "reports") {
			if err == nil {
				_ = d.CompleteWithResult(ctx, []byte(`{"rows": 42}`))
			}
		}
	}()

	job, err := c.StartJob(ctx, "reports", api.Outgoing{MessageID: "q3", Body: []byte("sales")})
	if err != nil {
		log.Fatal(err)
	}
	if job, err = c.WaitJob(ctx, job.JobRef); err != nil {
		log.Fatal(err)
	}
	var report struct{ Rows int }
	err = job.DecodeResult(&report)
	fmt.Println(job.Status, report.Rows, err)
	// Output: completed 42 <nil>
}

func ExampleClient_WatchJob() {
	ctx := context.Background()
	c := embeddedJobs(ctx)
	defer c.Close()
	go func() {
		for d, err := range c.Messages(ctx, "reports") {
			if err == nil {
				_ = d.Progress([]byte("50"))
				<-d.Context().Done() // stands for work that takes this context
				_ = d.Abandon(ctx, context.Cause(d.Context()).Error())
			}
		}
	}()

	started, err := c.StartJob(ctx, "reports", api.Outgoing{})
	if err != nil {
		log.Fatal(err)
	}
	for job, err := range c.WatchJob(ctx, started.JobRef) {
		if err != nil {
			log.Fatal(err)
		}
		if job.Progress != nil {
			fmt.Printf("%s at %s%%\n", job.Status, job.Progress)
			break
		}
	}
	job, err := c.CancelJob(ctx, started.JobRef)
	fmt.Println(job.Status, err)
	// Output:
	// running at 50%
	// cancelled <nil>
}

func ExampleClient_Jobs() {
	ctx := context.Background()
	c := embeddedJobs(ctx)
	defer c.Close()
	for _, id := range []string{"q1", "q2", "q1"} {
		if _, err := c.StartJob(ctx, "reports", api.Outgoing{MessageID: id}); err != nil {
			log.Fatal(err)
		}
	}

	page, err := c.Jobs(ctx, api.JobsRequest{Queue: "reports", Status: broker.JobQueued})
	if err != nil {
		log.Fatal(err)
	}
	for _, job := range page.Jobs {
		fmt.Println(job.ID, job.Status)
	}
	// Output:
	// q2 queued
	// q1 queued
}
