package test

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"parley"
	"parley/api"
	"parley/broker"
	"parley/internal/hidden/inclient"
)

// stubbornHandler ignores cancellations, and runs until it is let go.
type stubbornHandler struct{ started, letGo chan struct{} }

func newStubbornHandler() stubbornHandler {
	return stubbornHandler{make(chan struct{}), make(chan struct{})}
}

func (h stubbornHandler) run() {
	close(h.started)
	<-h.letGo
}

// cancelWhileItRuns wants the job to stay running for longer than its lock lasts, and to be cancelled once the handler has returned.
func (h stubbornHandler) cancelWhileItRuns(t *testing.T, c *parley.Client) {
	ref := must(c.StartJob(t.Context(), "in", api.Outgoing{MessageID: "a"})).JobRef
	<-h.started
	must(inclient.Store(c).CancelJob(t.Context(), "in", "a", ""))
	ctx, stop := context.WithTimeout(t.Context(), 5*time.Second)
	defer stop()
	if job, err := c.WaitJob(ctx, ref); err == nil {
		t.Errorf("while its handler runs, the job is %s", job.Status)
	}
	if again := must(c.StartJob(t.Context(), "in", api.Outgoing{MessageID: "a", Delay: time.Hour})); !again.Duplicate {
		t.Error("a second job got the id")
	}
	close(h.letGo)
	if job := must(c.WaitJob(t.Context(), ref)); job.Status != broker.JobCancelled {
		t.Errorf("after its handler has returned, the job is %s", job.Status)
	}
}

func startServer(t *testing.T, s *parley.Server) {
	check(s.Start(t.Context()))
	t.Cleanup(func() { check(s.Shutdown(context.Background())) })
}

const shortLockedJobs = "queues: [{name: in, jobs: {}, lock_duration: 3s, max_delivery_count: 1}]\n"

func TestACancelledJobKeepsItsIDUntilTheHandlerReturns(t *testing.T) {
	t.Parallel()
	for name, serve := range map[string]func(*testing.T, *parley.Client, stubbornHandler){
		"native": func(t *testing.T, c *parley.Client, h stubbornHandler) {
			s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: shortLockedJobs})
			s.HandleFunc("in", func(context.Context, *parley.Message) error { h.run(); return nil })
			startServer(t, s)
		},
		"push": func(t *testing.T, c *parley.Client, h stubbornHandler) {
			destination := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { h.run() }))
			t.Cleanup(destination.Close)
			plugin := fmt.Sprintf("plugins: [{name: p, queue: in, push: {url: %q}}]", destination.URL)
			startServer(t, parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: shortLockedJobs + plugin}))
		},
		"Messages": func(t *testing.T, c *parley.Client, h stubbornHandler) {
			startServer(t, parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: shortLockedJobs}))
			go func() {
				for d, err := range c.Messages(t.Context(), "in") {
					check(err)
					h.run()
					_ = d.Complete(t.Context())
					break
				}
			}()
		},
		"RenewWithProgress": func(t *testing.T, c *parley.Client, h stubbornHandler) {
			startServer(t, parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: shortLockedJobs}))
			go func() {
				token := must(c.Receive(t.Context(), api.ReceiveRequest{Path: "in", Wait: time.Minute}))[0].LockToken
				close(h.started)
				for {
					select {
					case <-h.letGo:
						return
					case <-time.After(100 * time.Millisecond):
						_, _ = c.RenewWithProgress(t.Context(), "in", token, []byte("1"))
					}
				}
			}()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, h := openOwnRedis(t), newStubbornHandler()
			serve(t, c, h)
			h.cancelWhileItRuns(t, c)
		})
	}
}

func TestACancelledNativeJobEndsAtItsTimeout(t *testing.T) {
	t.Parallel()
	c, h := openOwnRedis(t), newStubbornHandler()
	defer close(h.letGo)
	await := runJobs(t, c, "", func(context.Context, *parley.Message) error { h.run(); return nil }, parley.Timeout(2*time.Second))
	must(c.StartJob(t.Context(), "in", api.Outgoing{MessageID: "a"}))
	<-h.started
	must(inclient.Store(c).CancelJob(t.Context(), "in", "a", ""))
	if job := await("a", func(broker.Job) bool { return false }); job.Status != broker.JobCancelled || len(job.Attempts) > 0 {
		t.Errorf("got %+v", job)
	}
}

func TestAShutdownDoesNotWaitOutACancelledJob(t *testing.T) {
	t.Parallel()
	c, h, interrupted := openOwnRedis(t), newStubbornHandler(), make(chan struct{})
	defer close(h.letGo)
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, Config: shortLockedJobs + "host: {drain: 1ms}"})
	s.HandleFunc("in", func(ctx context.Context, _ *parley.Message) error {
		context.AfterFunc(ctx, func() { close(interrupted) })
		h.run()
		return nil
	}, parley.Timeout(time.Hour))
	check(s.Start(t.Context()))
	ref := must(c.StartJob(t.Context(), "in", api.Outgoing{MessageID: "a"})).JobRef
	<-h.started
	must(inclient.Store(c).CancelJob(t.Context(), "in", "a", ""))
	<-interrupted
	_ = s.Shutdown(t.Context()) // it may report the drain's timeout
	if job := must(c.Job(t.Context(), ref)); job.Status != broker.JobCancelled {
		t.Errorf("the job is %s", job.Status)
	}
}
