package parley_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"strconv"
	"time"

	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"

	"parley"
	"parley/admin"
	"parley/sdk/flow"
)

var (
	ctx   = context.Background()
	quiet = slog.New(slog.DiscardHandler)
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

// next waits for a message on a queue, and consumes it.
func next(c *parley.Client, queue string) *parley.Delivery {
	for d, err := range c.Messages(ctx, queue) {
		check(err)
		check(d.Complete(ctx))
		return d
	}
	return nil
}

// A handler consumes a message and sends another in one transaction.
func Example() {
	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()

	s := parley.NewServer(c, parley.ServerOptions{Config: "queues: [{name: greetings}]", Logger: quiet})
	s.HandleFunc("names", func(_ context.Context, m *parley.Message) error {
		return m.Send("greetings", parley.Outgoing{Body: fmt.Appendf(nil, "Hello, %s", m.Body)})
	})
	check(s.Start(ctx))
	defer s.Shutdown(ctx)

	must(c.Send(ctx, "names", parley.Outgoing{Body: []byte("Ada")}))
	fmt.Println(string(next(c, "greetings").Body))
	// Output: Hello, Ada
}

func ExampleOpen() {
	// An embedded broker stands in for Redis here.
	redis := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer redis.Close()
	check(admin.New(redis).CreateQueue(ctx, "emails"))

	c, err := parley.Open(ctx, parley.Options{URL: redis.Options().URL})
	check(err)
	defer c.Close()
	receipt, err := c.SendJSON(ctx, "emails", map[string]string{"to": "ada@example.com"})
	fmt.Println(receipt.SequenceNumber, err)
	// Output: 1 <nil>
}

// Tests need no Redis, and can move the broker's clock.
func ExampleOpenEmbedded() {
	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()
	check(admin.New(c).CreateQueue(ctx, "reminders"))

	must(c.Send(ctx, "reminders", parley.Outgoing{Body: []byte("a day later"), Delay: 24 * time.Hour}))
	c.Broker().SetClockAhead(24 * time.Hour)
	fmt.Println(string(next(c, "reminders").Body))
	// Output: a day later
}

// Run blocks until its context ends. A real program passes one from signal.NotifyContext.
func ExampleServer_Run() {
	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()
	check(admin.New(c).CreateQueue(ctx, "emails"))
	must(c.SendJSON(ctx, "emails", map[string]string{"to": "ada@example.com"}))

	ctx, stop := context.WithCancel(ctx)
	defer stop()
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet})
	s.HandleFunc("emails", func(_ context.Context, m *parley.Message) error {
		defer stop()
		var email struct{ To string }
		err := m.JSON(&email)
		fmt.Println("mail to", email.To)
		return err
	}, parley.Concurrency(16), parley.Timeout(time.Minute))
	fmt.Println(s.Run(ctx))
	// Output:
	// mail to ada@example.com
	// <nil>
}

// counter keeps a count in the state of each session.
type counter struct{ out string }

func (h counter) Handle(_ context.Context, m *parley.Message) error {
	stored, _, err := m.Get("count")
	if err != nil {
		return err
	}
	n, _ := strconv.Atoi(string(stored))
	count := []byte(strconv.Itoa(n + 1))
	return errors.Join(m.Put("count", count), m.Send(h.out, parley.Outgoing{Body: count}))
}

// Messages of one session are handled in order and share transactional state.
func ExampleServer_Handle() {
	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()
	s := parley.NewServer(c, parley.ServerOptions{Config: "queues: [{name: counts}]", Logger: quiet})
	s.Handle("visits", counter{out: "counts"})
	check(s.Start(ctx))
	defer s.Shutdown(ctx)

	for _, user := range []string{"ada", "ada", "bob"} {
		must(c.Send(ctx, "visits", parley.Outgoing{SessionID: user}))
		fmt.Println(user, string(next(c, "counts").Body))
	}
	// Output:
	// ada 1
	// ada 2
	// bob 1
}

// Spans go to the program's own provider, and a handler's context carries the attempt's span.
func ExampleNewServer() {
	spans := tracetest.NewSpanRecorder()
	provider := sdktrace.NewTracerProvider(sdktrace.WithSpanProcessor(spans))

	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet, TracerProvider: provider})
	handled := make(chan struct{})
	s.HandleFunc("orders", func(ctx context.Context, _ *parley.Message) error {
		defer close(handled)
		_, span := provider.Tracer("shop").Start(ctx, "charge card")
		span.End()
		return nil
	})
	check(s.Start(ctx))

	request, span := provider.Tracer("shop").Start(ctx, "POST /orders")
	must(s.Client().Send(request, "orders", parley.Outgoing{}))
	span.End()
	<-handled
	check(s.Shutdown(ctx))

	for _, ended := range spans.Ended() {
		if ended.SpanContext().TraceID() == span.SpanContext().TraceID() {
			fmt.Println(ended.Name())
		}
	}
	// Unordered output:
	// POST /orders
	// send orders
	// process orders
	// charge card
}

func ExampleDeadLetter() {
	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet})
	s.HandleFunc("orders", func(_ context.Context, m *parley.Message) error {
		var order struct{ ID int }
		if err := m.JSON(&order); err != nil {
			return parley.DeadLetter("Malformed", err.Error()) // a retry would not help
		}
		return nil
	})
	reasons := make(chan string, 1)
	s.HandleFunc("orders/$DeadLetterQueue", func(_ context.Context, m *parley.Message) error {
		reasons <- m.Dead.Reason + ": " + m.Dead.Description
		return nil
	})
	check(s.Start(ctx))
	defer s.Shutdown(ctx)

	must(c.Send(ctx, "orders", parley.Outgoing{Body: []byte("{")}))
	fmt.Println(<-reasons)
	// Output: Malformed: unexpected end of JSON input
}

// A postponed attempt does not count as a failure; one that returns RetryAfter does.
func ExamplePostpone() {
	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()
	s := parley.NewServer(c, parley.ServerOptions{Logger: quiet})
	failures := make(chan int, 1)
	s.HandleFunc("orders", func(_ context.Context, m *parley.Message) error {
		switch m.Attempt {
		case 1, 2:
			return parley.Postpone(time.Millisecond)
		case 3:
			return parley.RetryAfter(errors.New("conflict"), time.Millisecond)
		}
		failures <- m.DeliveryCount
		return nil
	})
	check(s.Start(ctx))
	defer s.Shutdown(ctx)

	must(c.Send(ctx, "orders", parley.Outgoing{}))
	fmt.Println("failures before attempt 4:", <-failures)
	// Output: failures before attempt 4: 1
}

// A body that does not decode never reaches the handler.
func ExampleHandleJSON() {
	type Email struct{ To string }
	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()
	s := parley.NewServer(c, parley.ServerOptions{Config: "queues: [{name: sent}]", Logger: quiet})
	parley.HandleJSON(s, "emails", func(_ context.Context, m *parley.Message, e Email) error {
		return m.Send("sent", parley.Outgoing{Body: []byte(e.To)})
	})
	check(s.Start(ctx))
	defer s.Shutdown(ctx)

	must(c.SendJSON(ctx, "emails", Email{To: "ada@example.com"}))
	must(c.Send(ctx, "emails", parley.Outgoing{Body: []byte("{")}))
	fmt.Println(string(next(c, "sent").Body))
	fmt.Println(next(c, "emails/$DeadLetterQueue").Reason)
	// Output:
	// ada@example.com
	// MalformedJSON
}

// Send with options, and receive in a loop.
func ExampleDelivery() {
	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()
	check(admin.New(c).CreateQueue(ctx, "orders"))
	must(c.SendJSONWith(ctx, "orders", map[string]int{"total": 7}, parley.Outgoing{MessageID: "order-1", SessionID: "ada", Delay: time.Millisecond}))

	for d, err := range c.Messages(ctx, "orders") {
		check(err)
		fmt.Println(d.MessageID, d.SessionID, d.ContentType, string(d.Body))
		check(d.Complete(ctx))
		fmt.Println(errors.Is(d.Complete(ctx), parley.ErrLockLost))
		break // otherwise the loop waits for the next message
	}
	// Output:
	// order-1 ada application/json {"total":7}
	// true
}

// A job has a status and a result, and can be awaited from any process.
func Example_jobs() {
	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()
	s := parley.NewServer(c, parley.ServerOptions{Config: "queues: [{name: squares, jobs: {}}]", Logger: quiet})
	parley.HandleJSON(s, "squares", func(_ context.Context, m *parley.Message, n int) error {
		return m.SetResult([]byte(strconv.Itoa(n * n)))
	})
	check(s.Start(ctx))
	defer s.Shutdown(ctx)

	job := must(c.StartJob(ctx, "squares", parley.Outgoing{MessageID: "seven", Body: []byte("7")}))
	job = must(c.WaitJob(ctx, job.JobRef))
	var square int
	check(job.DecodeResult(&square))
	fmt.Println(job.ID, job.Status, square)
	// Output: seven completed 49
}

// A test moves the clock once the workflow waits.
func ExampleWorkflow() {
	c := must(parley.OpenEmbedded(ctx, parley.Options{}))
	defer c.Close()
	s := parley.NewServer(c, parley.ServerOptions{Config: "queues: [{name: trials, jobs: {}}]", Logger: quiet})
	s.Handle("trials", parley.Workflow(func(w *flow.Workflow, _ any) (string, error) {
		w.Sleep("trial", 72*time.Hour)
		return "ended", nil
	}))
	check(s.Start(ctx))
	defer s.Shutdown(ctx)

	job := must(c.StartJob(ctx, "trials", parley.Outgoing{}))
	for state, err := range c.WatchJob(ctx, job.JobRef) {
		if check(err); state.Status == "waiting" {
			c.Broker().SetClockAhead(72 * time.Hour)
		}
		job = state
	}
	fmt.Println(job.Status, string(job.Result))
	// Output: completed "ended"
}
