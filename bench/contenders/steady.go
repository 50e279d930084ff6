package contenders

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hibiken/asynq"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/errgroup"

	"parley/bench/measure"
	"parley/broker"
	"parley/host"
	"parley/internal/model"
)

// Names of the workloads that measure latency while producers run.
const (
	ParleySteady    = "parley-steady-2000"
	AsynqSteady     = "asynq-steady-2000"
	JetStreamSteady = "jetstream-steady-2000"
)

const (
	steadyRate = 2_000 // messages per second
	// steadyShare of the usual 100,000 messages lasts two seconds at steadyRate.
	steadyShare = 0.04
	// steadyWarmUp is the share of messages at the start whose latency is ignored.
	steadyWarmUp = 0.1
)

// steadyQueue is a contender's queue with a consumer.
type steadyQueue interface {
	// start runs the consumer, which passes each body to done at its commit.
	start(ctx context.Context, done func(body []byte)) error
	send(ctx context.Context, body []byte) error
	Close() error
}

// Steady returns the workloads with producers running.
func Steady(messages int, guests *Guests, nats NATS) []measure.Workload {
	work := func(name, until string, open func(context.Context, string, *steady) (measure.Side, error)) measure.Workload {
		return measure.Workload{
			Name: name, Kind: measure.Latency, Count: share(messages, steadyShare),
			Does: fmt.Sprintf("%d confirmed single sends per second from %d goroutines, whatever the consumer does; from the send until %s", steadyRate, asynqSenders, until),
			Open: func(ctx context.Context, addr string) (measure.Side, error) {
				return open(ctx, addr, &steady{})
			},
		}
	}
	openParley := func(ctx context.Context, addr string, s *steady) (measure.Side, error) {
		p, runner, err := openWith(ctx, addr, guests, guestNoop)
		if err != nil {
			return nil, err
		}
		p.activate(parleySource, runner, host.DefaultMaxReaders)
		s.steadyQueue = parleySteady{p}
		return s, nil
	}
	openAsynq := func(_ context.Context, addr string, s *steady) (measure.Side, error) {
		s.steadyQueue = asynqSteady{newAsynqDrain(addr, asynqConcurrency)}
		return s, nil
	}
	openNATS := func(ctx context.Context, _ string, s *steady) (measure.Side, error) {
		j, err := openJetStream(ctx, nats, jetstreamPrefetch)
		s.steadyQueue = jetstreamSteady{j}
		return struct {
			*steady
			measure.Backend
		}{s, j}, err
	}
	return []measure.Workload{
		work(ParleySteady, "Redis has confirmed the commit", openParley),
		work(AsynqSteady, fmt.Sprintf("the handler returns, which is before asynq marks the task done; it polls an empty queue every %s", asynqPoll), openAsynq),
		work(JetStreamSteady, "the server has confirmed the ack (DoubleAck)", openNATS),
	}
}

// steady offers messages at a fixed rate. A message's clock starts when it is offered, not when a sender is free,
// so a stall counts against every message that it delays.
type steady struct {
	steadyQueue
	epoch   time.Time
	count   *measure.Count
	samples []time.Duration // by message
}

// Prepare starts the consumer.
func (s *steady) Prepare(ctx context.Context, n int) error {
	s.epoch, s.count, s.samples = time.Now(), measure.NewCount(n), make([]time.Duration, n)
	return s.start(ctx, func(body []byte) {
		number, offered := binary.BigEndian.Uint64(body), time.Duration(binary.BigEndian.Uint64(body[8:]))
		s.samples[number] = time.Since(s.epoch) - offered
		s.count.Add(1)
	})
}

// Run ends with the last commit.
func (s *steady) Run(ctx context.Context) error {
	bodies := make(chan []byte, len(s.samples))
	senders, sending := errgroup.WithContext(ctx)
	for range asynqSenders {
		senders.Go(func() error {
			for body := range bodies {
				if err := s.send(sending, body); err != nil {
					return err
				}
			}
			return nil
		})
	}
	s.offer(sending, bodies)
	if err := senders.Wait(); err != nil {
		return err
	}
	return s.count.Wait(ctx)
}

// offer makes each body when it is due, with its number and the time in its first bytes.
func (s *steady) offer(ctx context.Context, bodies chan<- []byte) {
	defer close(bodies)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	start, template := time.Now(), measure.Body()
	for number := 0; number < len(s.samples) && ctx.Err() == nil; <-tick.C {
		for due := min(int(time.Since(start).Seconds()*steadyRate), len(s.samples)); number < due; number++ {
			body := []byte(template)
			binary.BigEndian.PutUint64(body, uint64(number))
			binary.BigEndian.PutUint64(body[8:], uint64(time.Since(s.epoch)))
			bodies <- body
		}
	}
}

// Verify implements measure.Side.
func (s *steady) Verify(context.Context) error {
	for number, latency := range s.samples {
		if latency <= 0 {
			return fmt.Errorf("message %d was never committed", number)
		}
	}
	return s.count.Check()
}

// Samples implements measure.Sampler.
func (s *steady) Samples() []time.Duration {
	return s.samples[int(steadyWarmUp*float64(len(s.samples))):]
}

type parleySteady struct{ *parley }

func (p parleySteady) start(ctx context.Context, done func([]byte)) error {
	p.observe = commitObserver(done)
	return errors.Join(p.define(ctx, false, parleySource), p.parley.start())
}

func (p parleySteady) send(ctx context.Context, body []byte) error {
	_, err := p.broker.Send(ctx, parleySource, broker.Outgoing{Body: body})
	return err
}

// commitObserver is a host.Observer that is called with the body of each committed message.
type commitObserver func(body []byte)

// Attempt implements host.Observer.
func (o commitObserver) Attempt(a *host.Attempt) host.AttemptSpan {
	return commitSpan{o, a.Unit.Messages[0].Body}
}

// Died implements host.Observer.
func (commitObserver) Died(*model.DeadAttempt) {}

// LeaseLost implements host.Observer.
func (commitObserver) LeaseLost(string, string, int) {}

type commitSpan struct {
	done commitObserver
	body []byte
}

// Traceparent implements host.AttemptSpan.
func (commitSpan) Traceparent() string { return "" }

// Ran implements host.AttemptSpan.
func (commitSpan) Ran(*host.Result) {}

// Settled implements host.AttemptSpan.
func (s commitSpan) Settled(settled host.Settled) {
	if settled.Consequence == model.Committed {
		s.done(s.body)
	}
}

type asynqSteady struct{ *asynqDrain }

func (a asynqSteady) start(_ context.Context, done func([]byte)) error {
	return a.server.Start(asynq.HandlerFunc(func(_ context.Context, task *asynq.Task) error {
		done(task.Payload())
		return nil
	}))
}

func (a asynqSteady) send(ctx context.Context, body []byte) error {
	_, err := a.client.EnqueueContext(ctx, asynq.NewTask(asynqType, body))
	return err
}

type jetstreamSteady struct{ *jetStream }

// start confirms acks concurrently, so that no message waits for the confirmation of another.
func (j jetstreamSteady) start(ctx context.Context, done func([]byte)) error {
	ctx = context.WithoutCancel(ctx)
	return j.consume(func(m jetstream.Msg) {
		go func() {
			if m.DoubleAck(ctx) == nil {
				done(m.Data())
			}
		}()
	})
}

func (j jetstreamSteady) send(ctx context.Context, body []byte) error {
	_, err := j.client.Publish(ctx, jetstreamSubject, body)
	return err
}
